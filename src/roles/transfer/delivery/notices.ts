import type { Metrics } from '../../../base/ports.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import type { Notice, ReadState } from '../../../protocol/packets/layouts.ts'
import { packet, priorities } from '../../../protocol/packets/packet.ts'
import type { ClientLinks } from '../connections/client-links.ts'
import type { Connection } from '../connections/connection.ts'
import type { ConnectionTable } from '../connections/connection-table.ts'

/** A part of the answer to a PING for one share of the sessions. */
interface SharePart {
  readonly share: number
  readonly begins: boolean
  readonly ends: boolean
}

/**
 * Forwards notices to clients. They are not stored and not repeated. Changed read states that a
 * device has missed come with the answer to its PING.
 */
export class Notices {
  readonly #links: ClientLinks
  readonly #metrics: Metrics

  constructor(links: ClientLinks, metrics: Metrics) {
    this.#links = links
    this.#metrics = metrics
  }

  forward({ items }: PayloadOf<'NOTIFY'>, connections: ConnectionTable): void {
    for (const { connIds, notice } of items) {
      for (const connId of connIds) {
        if (connections.get(connId)?.phase === 'open') this.#send(connId, notice)
      }
    }
  }

  /**
   * One part of the answer to a PING. When a pass over all shares is complete, the device has all
   * read states up to the lowest index of their parts.
   *
   * @param index up to which the part has all changed read states.
   */
  synced(connection: Connection, part: SharePart, reads: ReadState[], index: number): void {
    const sent = reads.length === 0 || this.#send(connection.connId, { reads, signals: [] })
    const known = sent ? index : 0
    const { passIndex } = connection
    const isFirst = part.begins && isPowerOfTwo(part.share)
    connection.passIndex = isFirst ? known : Math.min(passIndex, known)
    if (part.ends && isPowerOfTwo(part.share + 1)) {
      connection.readsIndex = Math.max(connection.readsIndex, connection.passIndex)
    }
  }

  #send(connId: number, notice: Notice): boolean {
    const priority = notice.reads.length > 0 ? priorities.normal : priorities.low
    const sent = this.#links.send(connId, packet('NOTICE', notice, { priority }))
    this.#metrics.count(sent ? 'transfer_notices_total' : 'transfer_notices_dropped_total')
    return sent
  }
}

/** A pass begins with a share whose number is a power of two, and ends before the next power. */
const isPowerOfTwo = (value: number): boolean => value > 0 && (value & (value - 1)) === 0

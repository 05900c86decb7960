import type { Metrics } from '@ringset/base'
import type { ClientLinks } from '@ringset/protocol'
import { type Notice, type PayloadOf, packet, priorities } from '@ringset/protocol/packets'
import type { ConnectionTable } from '../connections/connection-table.ts'

/**
 * Forwards notices to clients. They are not stored and not retried. Changed read states that a
 * device has missed come with the response to its PING.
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

  #send(connId: number, notice: Notice): void {
    const priority = notice.reads.length > 0 ? priorities.normal : priorities.low
    const sent = this.#links.send(connId, packet('NOTICE', notice, { priority }))
    this.#metrics.count(sent ? 'transfer_notices_total' : 'transfer_notices_dropped_total')
  }
}

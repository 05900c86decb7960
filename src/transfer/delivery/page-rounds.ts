import type { Metrics } from '@ringset/base'
import type { Packet, Page } from '@ringset/protocol/packets'
import type { Connection } from '../connections/connection.ts'
import type { FanOut, FanOutSource, Write } from './fan-out.ts'
import { type Pushes, pageBytes, pushSizeBytes } from './pushes.ts'

/** A page for more connections than this is written in rounds. */
const directConnectionsMax = 32
/** Maximum size of all active and queued pages, including their connection lists. */
const roundsBytesMax = 32 * 1024 * 1024
const bytesPerReceiver = 8

interface WaitingPage {
  readonly page: Page
  readonly receivers: readonly Connection[]
  readonly sizeBytes: number
}

/** One packet being sent to some connections. */
interface Broadcast {
  readonly push: Packet<'PUSH'>
  readonly receivers: readonly Connection[]
  next: number
}

interface RoundPorts {
  readonly pushes: Pushes
  readonly fanOut: FanOut
  readonly metrics: Metrics
  /** Called when a page is written to a connection, or dropped because the connection is slow. */
  onPushed(connection: Connection, page: Page): void
}

/** Pushes the pages of large groups in rounds, so that other traffic can be sent in between. */
export class PageRounds {
  readonly #ports: RoundPorts
  readonly #sessions = new Map<string, SessionRounds>()
  #sizeBytes = 0

  constructor(ports: RoundPorts) {
    this.#ports = ports
  }

  /**
   * Queues a page, or returns false if the caller should push it immediately. A page for only a few
   * connections is queued only if its session has other pages waiting, because clients would
   * mistake reordering for loss.
   * @param isHidden true if the receivers are not displaying the group. Such pages never delay
   *   other pages.
   */
  add(page: Page, receivers: readonly Connection[], isHidden: boolean): boolean {
    const session = isHidden ? `${page.session}\n` : page.session
    let rounds = this.#sessions.get(session)
    if (rounds === undefined && receivers.length <= directConnectionsMax) return false
    const sizeBytes = pageBytes(page) + receivers.length * bytesPerReceiver
    if (this.#sizeBytes + sizeBytes > roundsBytesMax) {
      this.#ports.metrics.count('transfer_pushes_dropped_total', receivers.length)
      return true
    }
    rounds ??= new SessionRounds(this.#ports, (freedBytes, isIdle) => {
      this.#sizeBytes -= freedBytes
      if (isIdle) this.#sessions.delete(session)
    })
    this.#sessions.set(session, rounds)
    this.#sizeBytes += sizeBytes
    rounds.waiting.push({ page, receivers, sizeBytes })
    this.#ports.fanOut.add(rounds)
    return true
  }
}

type OnRoundEnd = (freedBytes: number, isIdle: boolean) => void

class SessionRounds implements FanOutSource {
  /** The pages of the next round. */
  waiting: WaitingPage[] = []
  readonly #ports: RoundPorts
  readonly #onRoundEnd: OnRoundEnd
  /** The remaining broadcasts of the current round, in reverse order. */
  #round: Broadcast[] = []
  #roundBytes = 0

  constructor(ports: RoundPorts, onRoundEnd: OnRoundEnd) {
    this.#ports = ports
    this.#onRoundEnd = onRoundEnd
  }

  beginRound(): boolean {
    if (this.#roundBytes > 0 || this.waiting.length === 0) return false
    const { pushes } = this.#ports
    this.#round = audiencesOf(this.waiting)
      .flatMap(([pages, receivers]) =>
        pushes.pack(pages).map(push => ({ push, receivers, next: 0 }))
      )
      .reverse()
    this.#roundBytes = this.waiting.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    this.waiting = []
    return true
  }

  write(write: Write): boolean {
    if (this.#roundBytes === 0) return false
    const broadcast = this.#round.at(-1)
    if (broadcast !== undefined && !this.#writeSlice(broadcast, write)) this.#round.pop()
    if (this.#round.length > 0) return true
    this.#onRoundEnd(this.#roundBytes, this.waiting.length === 0)
    this.#roundBytes = 0
    return false
  }

  /** Returns whether the broadcast has further receivers. */
  #writeSlice(broadcast: Broadcast, write: Write): boolean {
    const { pushes, onPushed } = this.#ports
    const { push, receivers } = broadcast
    write(pushSizeBytes(push), () => {
      const connection = receivers[broadcast.next]
      if (connection === undefined) return false
      broadcast.next++
      if (connection.phase !== 'open') return true
      pushes.send(connection, push)
      // The send may have closed a slow connection.
      if (connection.phase !== 'open') return true
      for (const page of push.payload.pages) onPushed(connection, page)
      return true
    })
    return broadcast.next < receivers.length
  }
}

/** A linked list of pages, starting from the last page. */
interface PageChain {
  readonly page: Page
  readonly before: PageChain | undefined
}

/** Groups connections by the pages that they get, so that equal lists share their packets. */
function audiencesOf(waiting: readonly WaitingPage[]): [Page[], readonly Connection[]][] {
  if (waiting.length === 1) return waiting.map(({ page, receivers }) => [[page], receivers])
  const chains = new Map<Connection, PageChain>()
  for (const { page, receivers } of waiting) {
    const extended = new Map<PageChain | undefined, PageChain>()
    for (const connection of receivers) {
      const before = chains.get(connection)
      if (!extended.has(before)) extended.set(before, { page, before })
      chains.set(connection, extended.get(before)!)
    }
  }
  const audiences = new Map<PageChain, Connection[]>()
  for (const [connection, chain] of chains) {
    if (audiences.get(chain)?.push(connection) === undefined) audiences.set(chain, [connection])
  }
  return [...audiences].map(([last, receivers]) => {
    const pages: Page[] = []
    for (let chain: PageChain | undefined = last; chain; chain = chain.before)
      pages.push(chain.page)
    return [pages.reverse(), receivers]
  })
}

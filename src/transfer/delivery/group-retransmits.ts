import { platformBytes } from '@ringset/base/encoding'
import type { RoleEnv } from '@ringset/protocol'
import { type Page, packet } from '@ringset/protocol/packets'
import type { Connection, KeptPush, Unacked } from '../connections/connection.ts'
import type { FanOut, FanOutSource, Write } from './fan-out.ts'
import { type Pushes, pushSizeBytes } from './pushes.ts'

/**
 * How long a push is kept: enough for both retransmissions. A recalled message can never be pushed
 * after this time.
 */
const keptMs = 5_000
/**
 * Total size of the messages kept for retransmission. At the limit: the oldest messages are
 * evicted.
 */
const keptBytesMax = 16 * 1024 * 1024
const entryBytes = 512

/**
 * Retransmits group pushes without reading them again: only the last message of a connection's
 * newest page is resent. A client that is also missing earlier messages detects the gap, and sends
 * PING.
 */
export class GroupRetransmits implements FanOutSource {
  readonly #env: RoleEnv
  readonly #pushes: Pushes
  readonly #fanOut: FanOut
  readonly #ofPage = new WeakMap<Page, KeptPush>()
  /** The retained pushes, oldest first. */
  readonly #kept = new Set<KeptPush>()
  readonly #due = new Map<Unacked, Connection>()
  #keptBytes = 0

  constructor(env: RoleEnv, pushes: Pushes, fanOut: FanOut) {
    this.#env = env
    this.#pushes = pushes
    this.#fanOut = fanOut
  }

  /** Retains a non-empty page for retransmission, shared by all connections that received it. */
  keep(page: Page): KeptPush {
    const known = this.#ofPage.get(page)
    if (known !== undefined) return known
    const { session, first, latest } = page
    const last = page.messages.at(-1)!
    // Copy the body, which would otherwise keep a larger buffer in memory.
    const messages = [{ ...last, body: platformBytes.own(last.body) }]
    const pages = [{ session, first, latest, messages }]
    const push = packet('PUSH', { pages, mark: this.#pushes.mark })
    const sizeBytes = pushSizeBytes(push) + entryBytes
    const kept = { push, sizeBytes, untilMs: this.#env.nowMs() + keptMs }
    this.#ofPage.set(page, kept)
    this.#kept.add(kept)
    this.#keptBytes += sizeBytes
    if (this.#keptBytes > keptBytesMax) this.expire()
    return kept
  }

  /** Evicts the pushes that are too old, and the oldest ones above the limit. */
  expire(): void {
    const nowMs = this.#env.nowMs()
    for (const kept of this.#kept) {
      if (kept.untilMs > nowMs && this.#keptBytes <= keptBytesMax) return
      this.#kept.delete(kept)
      this.#keptBytes -= kept.sizeBytes
      kept.push = undefined
    }
  }

  repeat(connection: Connection, unacked: Unacked): void {
    unacked.isRepeating = true
    this.#due.set(unacked, connection)
    this.#fanOut.add(this)
  }

  beginRound(): boolean {
    return false
  }

  write(write: Write): boolean {
    this.expire()
    const due = this.#due.entries()
    const [first] = this.#due.keys()
    const firstKept = first?.newest
    // Each slice sends the same packet to all its receivers, so that the size is known.
    write(firstKept?.sizeBytes ?? 0, () => {
      const [unacked, connection] = due.next().value ?? []
      if (!unacked || !connection || unacked.newest !== firstKept) return false
      this.#due.delete(unacked)
      unacked.isRepeating = false
      const push = firstKept?.push
      const isLacking = push && connection.unackedOf(push.payload.pages[0]!.session) === unacked
      if (isLacking && connection.phase === 'open') this.#pushes.send(connection, push)
      return true
    })
    return this.#due.size > 0
  }
}

import { restMs } from '@ringset/base/collections/tick-list.ts'
import type { Term } from '#conversation/term.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { bucketOfIndex, keyIndexAt } from '#kernel/state/sessions/kept-keys.ts'
import { retentionCommands } from '../state/retention-commands.ts'

/** The fraction by which a key may outlive its window, so that one write removes many keys. */
const slackShare = 0.05
const pauseMaxMs = 60_000
const pageBytes = 8 * 1024

/** A leader's progress in the index of buckets. */
interface Scan {
  /** `Ownership.changes` when the scan began. */
  readonly changes: number
  /**
   * The key after which reads begin. Without it, LevelDB would iterate over all earlier deleted
   * rows.
   */
  after: string
  isBusy: boolean
}

/** Removes the idempotency keys whose window has passed, a page of `KeptKeys` buckets at a time. */
export class KeyExpiry {
  readonly workKind = 'sweep'
  readonly #term: Term
  #scan: Scan | undefined
  #idleSinceMs: number

  constructor(term: Term) {
    this.#term = term
    this.#idleSinceMs = term.env.nowMs()
  }

  tick(nowMs: number): number {
    const { limits } = this.#term
    const pauseMs = Math.min(limits.idempotencyWindowMs * slackShare, pauseMaxMs)
    if (nowMs < this.#idleSinceMs + pauseMs || this.#term.env.table().epoch === 0) return restMs
    const { changes } = this.#term.machine.ownership
    // Restart the scan after an ownership change. A slot that has arrived or was unsealed may have
    // buckets that the scan has already passed.
    if (this.#scan?.changes !== changes)
      this.#scan = { changes, after: keyIndexAt(0), isBusy: false }
    if (!this.#scan.isBusy) this.#readPage(this.#scan)
    return 0
  }

  #readPage(scan: Scan): void {
    const { env, readRows } = this.#term
    const before = this.#dueBelow(env.wallMs())
    // Restart the scan if the clock has gone back or the window has grown.
    if (scan.after >= before) scan.after = keyIndexAt(0)
    scan.isBusy = true
    readRows({ after: scan.after, before, maxBytes: pageBytes }, ({ rows }) => {
      scan.isBusy = false
      if (scan !== this.#scan) return
      const keys = rows.map(([key]) => key)
      if (keys.length === 0 || !this.#expire(scan, keys)) this.#idleSinceMs = env.nowMs()
    })
  }

  /** Proposes the expiry of those index rows that are due. Returns false if it proposed nothing. */
  #expire(scan: Scan, indexKeys: readonly string[]): boolean {
    const { limits, proposals, clock } = this.#term
    // Use the deletion clock, which cannot jump ahead as this leader's own clock can.
    const wallMs = clock.wallMs()
    const dueBelow = this.#dueBelow(wallMs)
    const due = indexKeys.filter(key => key < dueBelow)
    const writer = due.length > 0 ? proposals.open() : undefined
    if (writer === undefined) return false
    const beforeMs = wallMs - limits.idempotencyWindowMs
    retentionCommands.expireKeys.write(writer, { beforeMs, buckets: due.map(bucketOfIndex) })
    scan.isBusy = true
    proposals.own(result => {
      scan.isBusy = false
      if (isCommandError(result)) this.#idleSinceMs = this.#term.env.nowMs()
      else scan.after = due.at(-1)!
    })
    this.#term.env.flushIn(0)
    return true
  }

  #dueBelow(wallMs: number): string {
    const ageMs = this.#term.limits.idempotencyWindowMs * (1 + slackShare)
    return keyIndexAt(Math.max(Math.floor(wallMs - ageMs), 0))
  }
}

import type { Host } from '#conversation/host.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { type SessionRow, storedMessages } from '#kernel/state/sessions/sessions.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import { peekSession, SearchedSession } from '../searched-session.ts'
import { type Entry, newestFirst, type Run, type Scope } from './scope.ts'

/** The most sessions in a planned segment, which bounds the time to sort them. */
const runsMax = 4_096
const sessionsPerStep = 8

/**
 * Brings the plan of a scope up to date, so that its segments cover every stored message. This
 * reads each changed session's row, but none of its messages. Only one update of a scope may be in
 * progress.
 */
export class Planner {
  readonly #host: Host
  readonly #addEntry: (scope: Scope, session: string) => Entry

  constructor(host: Host, addEntry: (scope: Scope, session: string) => Entry) {
    this.#host = host
    this.#addEntry = addEntry
  }

  /** The number of sessions that an update would read. */
  pending({ user, outdated, listed }: Scope): number {
    if (user === undefined) return outdated.size
    const { machine, rows } = this.#host
    const { sessionCount, groupCount } = machine.users.counts(rows, user.slot, user.uid)
    return outdated.size + sessionCount - listed.pairs + groupCount - listed.groups
  }

  *update(scope: Scope): Steps {
    const runs: Run[] = []
    const plan = (): void => {
      // The first build is small, so that the first results do not wait for a whole segment.
      const messagesMax = Math.ceil(this.#host.limits.searchSegmentMessages / 16)
      if (runs.length > 0)
        scope.segments.add({ runs: runs.splice(0).sort(newestFirst), messagesMax })
    }
    scope.news = 0
    let count = 0
    for (const entry of this.#pendingEntries(scope)) {
      scope.outdated.delete(entry)
      const run = this.#examine(entry)
      if (run !== undefined && runs.push(run) === runsMax) this.#commit(runs, plan)
      if (++count % sessionsPerStep === 0) yield
      if (scope.isDropped) return
    }
    this.#commit(runs, plan)
  }

  /** Builds rely on `plannedTo`, so it advances only together with the scope's segments. */
  #commit(runs: readonly Run[], plan: () => void): void {
    for (const { entry, to, newestMs } of runs) {
      entry.plannedTo = to
      entry.newestMs = Math.max(entry.newestMs, newestMs)
    }
    plan()
  }

  *#pendingEntries(scope: Scope): Generator<Entry, void> {
    const { machine, rows } = this.#host
    const { user, listed } = scope
    yield* [...scope.outdated]
    if (user === undefined) return
    for (const type of ['pairs', 'groups'] as const) {
      const added = machine.users.ofType(rows, user.slot, user.uid, type === 'groups', listed[type])
      // The list may grow meanwhile, and then an iteration skips the end of a page.
      for (const session of upTo(added, this.#countOf(user, type) - listed[type])) {
        listed[type]++
        if (!scope.entries.has(session)) yield this.#addEntry(scope, session)
      }
    }
  }

  #countOf({ slot, uid }: NonNullable<Scope['user']>, type: 'pairs' | 'groups'): number {
    const counts = this.#host.machine.users.counts(this.#host.rows, slot, uid)
    return type === 'pairs' ? counts.sessionCount : counts.groupCount
  }

  /** @returns the session's messages that are not planned yet. */
  #examine(entry: Entry): Run | undefined {
    const { scope, session } = entry
    if (scope.long.has(session)) return undefined
    const row = peekSession(this.#host, session)
    if (scope.user !== undefined) {
      scope.archived.delete(session)
      if (storedMessages(row) > this.#host.limits.searchSegmentMessages / 4) {
        scope.long.add(session)
        if (entry.plannedTo > 0) scope.noteRemoved(entry, entry.plannedTo)
        return undefined
      }
      this.#noteArchived(scope, scope.user.uid, row)
    }
    const from = Math.max(entry.plannedTo + 1, row.first)
    if (from > row.latest) return undefined
    return { entry, session, from, to: row.latest, newestMs: this.#latestMs(row) }
  }

  #noteArchived(scope: Scope, uid: string, row: SessionRow): void {
    const { machine, rows } = this.#host
    if (machine.retention.archivedRange(rows, row) === undefined) return
    const part = new SearchedSession(this.#host, uid, row.session).archived()
    if (part !== undefined) scope.archived.set(row.session, part)
  }

  #latestMs(row: SessionRow): number {
    const { preview, atMs } = row.state
    if (preview === row.latest) return atMs
    const latestMs = readMessage(this.#host.rows, row, row.latest)?.atMs
    return Math.max(latestMs ?? this.#host.env.wallMs(), atMs)
  }
}

function* upTo<T>(items: Iterable<T>, count: number): Generator<T, void> {
  if (count <= 0) return
  let left = count
  for (const item of items) {
    yield item
    if (--left === 0) return
  }
}

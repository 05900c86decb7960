/*
 * The built-in search index. It only proposes candidates, and search.ts decides each result from
 * the rows. So the index is a cache: it exists only on the leader, for one term, and any part of it
 * can be discarded at any time.
 *
 * It is lazy, because most users never search. A *scope* is one long session, or all the short
 * sessions of one user. Its messages are divided into *segments*. A segment is first only planned,
 * as a list of msgid ranges, and is built when a search reaches its time. Sending a message merely
 * marks its session as outdated in the scopes that have it.
 *
 * Segments are immutable. New messages form new segments, which are merged in the background.
 * Removing a text, losing a file and merging all work the same way: the segment is built again
 * from the timelines.
 *
 * Invariants:
 * - After an update, the scope's segments cover every message that was stored when it began.
 * - The keys of a removed or replaced text are discarded within `purgeEveryMs`.
 */

import { type Message, messageKinds } from '@ringset/protocol/packets'
import { userOf } from '#conversation/messages/leader/user-views.ts'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { timelineKeyParts } from '#kernel/state/sessions/timelines.ts'
import { log2 } from './bits.ts'
import { IndexJob } from './index-job.ts'
import { Planner } from './planner.ts'
import { Postings } from './postings.ts'
import { type Entry, messagesIn, Scope, type Segment } from './scope.ts'
import type { SearchTerm } from './search-files.ts'
import { type Built, SegmentBuilder } from './segment-builder.ts'
import { SegmentStore } from './segment-store.ts'

/**
 * @limit Messages: time until a removed text leaves the search index (ms) → its keys are discarded
 */
const purgeEveryMs = 300_000
/** A scope that nobody has searched for this long is dropped. */
const unusedMaxMs = 7 * 86_400_000
/** A scope is kept current in the background for this long after a search. */
const keptCurrentMs = 86_400_000
/** A scope is not evicted for this long after a request, so that searches make progress. */
const protectedMs = 10_000
/** The sessions in all scopes, at about 300 bytes each. A scope counts as `scopeWeight` more. */
const weightMax = 250_000
const [scopeWeight, editWeight] = [8, 1 / 4]
/** The builds of more than `inlineMax` messages that run at once. */
const buildsMax = 4
const upkeepEveryMs = 1_000
/** If more messages than this arrive between two rounds of upkeep, sending gets the time. */
const busyMessages = 1_000
/** This many segments of a similar size are merged. */
const mergedSegments = 4
/** The work charged to a request for each millisecond that it waits for the index. */
const waitPrice = 512

/** The result of waiting for the index. `full` means that it has no room for a build. */
export type Outcome = 'done' | 'late' | 'full'

export class SearchIndex {
  readonly store: SegmentStore
  readonly #term: SearchTerm
  readonly #planner: Planner
  /** By key. The least recently searched comes first. */
  readonly #scopes = new Map<string, Scope>()
  readonly #entriesOf = new Map<string, Entry[]>()
  readonly #needUpkeep = new Set<Scope>()
  /** The large builds that have begun. Each of them waits for the one `buildsMax` places before. */
  #builds: IndexJob[] = []
  #weight = 0
  #messages = 0
  #upkeep: IndexJob | undefined

  constructor(term: SearchTerm) {
    this.#term = term
    this.store = new SegmentStore(term)
    this.#planner = new Planner(term, (scope, session) => this.#addEntry(scope, session))
  }

  /** Up to this many messages or sessions are read in one step of the request that needs them. */
  get #inlineMax(): number {
    return Math.ceil(this.#term.limits.searchSegmentMessages / 512)
  }

  /** Deletes the index's files. */
  end(): void {
    this.#entriesOf.clear()
    for (const scope of this.#scopes.values()) this.#drop(scope)
  }

  /** Called when a message becomes the newest of its session. */
  published(session: string, { msgid, header }: Message): void {
    if (this.#entriesOf.size === 0) return
    this.#messages++
    for (const entry of this.#entriesOf.get(session) ?? []) {
      const { scope } = entry
      if (scope.long.has(session)) continue
      this.#messages++
      scope.outdated.add(entry)
      this.#noteNews(scope)
      if (header?.kind !== messageKinds.edit) continue
      scope.noteRemoved(entry, header.target)
      scope.noteRemoved(entry, entry.edits?.get(header.target) ?? header.target)
      this.#noteEdit(entry, header.target, msgid)
    }
  }

  /** Called when a session is added to a user's list. */
  listed(uid: string): void {
    const scope = this.#scopes.size === 0 ? undefined : this.#scopes.get(userKey(uid))
    if (scope !== undefined) this.#noteNews(scope)
  }

  /** Called for each row that is deleted or overwritten, whatever the reason. */
  rowDeleted(key: string): void {
    const message = this.#entriesOf.size === 0 ? undefined : timelineKeyParts(key)
    if (message === undefined) return
    for (const entry of this.#entriesOf.get(message.session) ?? []) {
      entry.scope.noteRemoved(entry, message.msgid)
      if (entry.edits?.delete(message.msgid)) this.#weight -= editWeight
    }
  }

  /** Called when a copy is deleted. It may return later, with different messages. */
  copyDropped(session: string): void {
    for (const { scope } of [...(this.#entriesOf.get(session) ?? [])]) this.#drop(scope)
  }

  /** Returns the scope with a user's short sessions. Call `update` before using it. */
  ofUser(uid: string): Scope {
    const { machine, rows } = this.#term
    const user = userOf(this.#term, uid)
    const slotEpoch = machine.ownership.slotEpoch(rows, user.slot)
    const known = this.#scopes.get(userKey(uid))
    if (known?.user?.slotEpoch === slotEpoch && known.user.slot === user.slot) {
      return this.#use(known)
    }
    if (known !== undefined) this.#drop(known)
    return this.#use(new Scope(this.store, userKey(uid), { ...user, slotEpoch }))
  }

  /** Returns the scope of one session, up to date. */
  ofSession(session: string): Scope {
    const scope = this.#use(this.#scopes.get(session) ?? new Scope(this.store, session))
    if (scope.entries.size === 0) scope.outdated.add(this.#addEntry(scope, session))
    if (scope.outdated.size > 0) this.#inline(this.#planner.update(scope))
    return scope
  }

  /** Plans the messages that are new to a scope. */
  *update(scope: Scope, untilMs: number): ReadSteps<Outcome> {
    // An update that is in progress may have passed a session before its newest message arrived.
    if (scope.update && !(yield* this.#wait(scope.update, untilMs))) return 'late'
    if (scope.update?.isDone !== false) {
      const pending = scope.isDropped ? 0 : this.#planner.pending(scope)
      if (pending === 0) return 'done'
      const steps = this.#planner.update(scope)
      scope.update = pending <= this.#inlineMax ? this.#inline(steps) : this.#start(steps)
    }
    return (yield* this.#wait(scope.update, untilMs)) ? 'done' : 'late'
  }

  /** Replaces a planned segment with a built one, and possibly with a planned remainder. */
  *build(scope: Scope, segment: Segment, untilMs: number): ReadSteps<Outcome> {
    if (segment.job === undefined) {
      this.#evictWhile(() => !this.store.hasRoom)
      if (!this.store.hasRoom) return 'full'
      segment.job = this.#startBuild(scope, [segment], segment)
    }
    return (yield* this.#wait(segment.job, untilMs)) ? 'done' : 'late'
  }

  *purgeRegularly(): Steps {
    // A round takes time too.
    for (; ; yield 0.9 * purgeEveryMs) this.#start(this.#purge())
  }

  *keepUpRegularly(): Steps {
    for (; ; yield upkeepEveryMs) {
      this.#evictWhile(() => this.#weight > weightMax)
      const isDue = this.#needUpkeep.size > 0 && this.#messages <= busyMessages
      if (isDue && this.#upkeep?.isDone !== false) this.#upkeep = this.#start(this.#keepUp())
      this.#messages = 0
    }
  }

  #use(scope: Scope): Scope {
    if (!this.#scopes.delete(scope.key)) this.#weight += scopeWeight
    this.#scopes.set(scope.key, scope)
    scope.usedMs = this.#term.env.nowMs()
    this.#needUpkeep.add(scope)
    return scope
  }

  #addEntry(scope: Scope, session: string): Entry {
    const entry = {
      scope,
      session,
      plannedTo: 0,
      newestMs: 0,
      edits: undefined,
      removed: undefined
    }
    scope.entries.set(session, entry)
    this.#entriesOf.set(session, (this.#entriesOf.get(session) ?? []).concat(entry))
    this.#weight++
    return entry
  }

  #noteNews(scope: Scope): void {
    if (++scope.news === this.#inlineMax) this.#needUpkeep.add(scope)
  }

  #noteEdit(entry: Entry, target: number, msgid: number): void {
    if (entry.scope.isDropped) return
    entry.edits ??= new Map()
    const known = entry.edits.get(target)
    if (known === undefined) this.#weight += editWeight
    entry.edits.set(target, Math.max(known ?? 0, msgid))
  }

  #evictWhile(isOver: () => boolean): void {
    const beforeMs = this.#term.env.nowMs() - protectedMs
    for (const scope of this.#scopes.values()) {
      if (scope.usedMs > beforeMs || !isOver()) return
      this.#drop(scope)
    }
  }

  #drop(scope: Scope): void {
    if (scope.isDropped) return
    scope.isDropped = true
    scope.replace([...scope.segments], [])
    this.#scopes.delete(scope.key)
    this.#needUpkeep.delete(scope)
    this.#weight -= scopeWeight
    for (const { session, edits } of scope.entries.values()) {
      this.#weight -= 1 + editWeight * (edits?.size ?? 0)
      const others = this.#entriesOf.get(session)?.filter(entry => entry.scope !== scope) ?? []
      if (others.length > 0) this.#entriesOf.set(session, others)
      else this.#entriesOf.delete(session)
    }
  }

  #startBuild(scope: Scope, old: readonly Segment[], { runs, messagesMax }: Segment): IndexJob {
    const { searchSegmentMessages } = this.#term.limits
    const builder = new SegmentBuilder(this.#term, {
      segmentMessages: searchSegmentMessages,
      messagesMax: Math.min(messagesMax, searchSegmentMessages),
      pointReadsMax: this.#inlineMax,
      noteEdit: (entry, target, msgid) => this.#noteEdit(entry, target, msgid)
    })
    const isSmall = messagesIn(runs) <= this.#inlineMax
    this.#builds = this.#builds.filter(job => !job.isDone)
    const earlier = isSmall ? undefined : this.#builds.at(-buildsMax)
    const steps = this.#build(scope, old, builder.build(runs), earlier)
    if (isSmall) return this.#inline(steps)
    const job = this.#start(steps)
    this.#builds.push(job)
    return job
  }

  *#build(scope: Scope, old: readonly Segment[], steps: Steps<Built>, earlier?: IndexJob): Steps {
    if (earlier !== undefined) yield* earlier.wait()
    while (old.every(segment => scope.segments.has(segment))) {
      const step = steps.next()
      if (step.done) {
        const added = this.#segmentsOf(step.value)
        scope.checkPassed(old[0]!, added, this.#term.env.nowMs())
        scope.replace(old, added)
      } else yield step.value
    }
  }

  #segmentsOf({ runs, rest, share, layout, bytes }: Built): Segment[] {
    const messagesMax = Number.POSITIVE_INFINITY
    const segments: Segment[] = rest.length > 0 ? [{ runs: rest, messagesMax }] : []
    // A message without keys never gets any, so no segment needs to cover it.
    if (layout.count === 0) return segments
    this.#term.env.metrics.count('router_search_indexed_messages_total', layout.count)
    const { store } = this
    const stored = store.add(bytes)
    const postings = new Postings(layout, runs, store.read.bind(store, stored))
    return [{ runs, messagesMax, built: { postings, stored, share } }, ...segments]
  }

  /*
   * The index also reads messages that the user may not read. So a request is charged for the time
   * that it waits, and never for those rows.
   */

  #uncharged<T>(work: () => T): T {
    const { bytes } = this.#term.work
    const result = work()
    this.#term.work.bytes = bytes
    return result
  }

  #start(steps: Steps): IndexJob {
    return this.#uncharged(() => new IndexJob(this.#term, steps))
  }

  /** Runs steps that never wait. */
  #inline(steps: Steps): IndexJob {
    this.#uncharged(() => Array.from(steps))
    return new IndexJob(this.#term)
  }

  *#wait(job: IndexJob, untilMs: number): ReadSteps<boolean> {
    const { env, work } = this.#term
    const startMs = env.nowMs()
    const isDone = yield* job.wait(untilMs)
    work.bytes += waitPrice * (env.nowMs() - startMs)
    return isDone
  }

  *#purge(): Steps {
    const { env, machine, rows } = this.#term
    for (const scope of [...this.#scopes.values()]) {
      const { user } = scope
      const hasMoved = user !== undefined && machine.ownership.state(rows, user.slot) !== 'owned'
      if (hasMoved || env.nowMs() - scope.usedMs > unusedMaxMs) this.#drop(scope)
      else if (!scope.isDropped && scope.purge()) this.#needUpkeep.add(scope)
      yield
    }
  }

  /** Does the work that the next search would have to wait for, one build at a time. */
  *#keepUp(): Steps {
    for (const scope of [...this.#needUpkeep]) {
      this.#needUpkeep.delete(scope)
      if (this.#term.env.nowMs() - scope.usedMs > keptCurrentMs) continue
      if (scope.news > 0) yield* this.update(scope, Number.POSITIVE_INFINITY)
      for (let job = this.#nextBuild(scope); job !== undefined; job = this.#nextBuild(scope)) {
        yield* job.wait()
        if (this.#messages > busyMessages && !scope.isDropped) {
          this.#needUpkeep.add(scope)
          return
        }
        yield
      }
      yield
    }
  }

  #nextBuild(scope: Scope): IndexJob | undefined {
    if (!this.store.hasRoom) return undefined
    const bySize = new Map<number, Segment[]>()
    for (const segment of scope.segments) {
      if (segment.built === undefined) {
        segment.job ??= this.#startBuild(scope, [segment], segment)
        return segment.job
      }
      // Merge only the segments that are certain to fit in one.
      const level = log2(Math.floor(1 / segment.built.share)) >> 1
      if (level === 0) continue
      const similar = [...(bySize.get(level) ?? []), segment]
      if (similar.length === mergedSegments) {
        return this.#startBuild(scope, similar, scope.joined(similar))
      }
      bySize.set(level, similar)
    }
    return undefined
  }
}

/** No session id begins with a space. */
const userKey = (uid: string): string => ` ${uid}`

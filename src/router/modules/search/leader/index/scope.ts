import type { MsgidRange } from '@ringset/protocol/packets'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import type { IndexJob } from './index-job.ts'
import type { Postings, Range } from './postings.ts'
import type { SegmentStore, StoredBytes } from './segment-store.ts'

/** Removed texts are noted in blocks of this many msgids, because retention removes many. */
const blockMessages = 64
/** How long a search may pause between two pages and still learn that it has missed a message. */
const doubtMs = 3_600_000

/** The messages that a user may read, but that only the archive has. */
export interface ArchivedPart {
  readonly session: string
  readonly ranges: readonly MsgidRange[]
  /** The oldest msgid on the routers, and the newest that the user may read. */
  readonly first: number
  readonly horizon: number
  /** None of the messages is newer than this. */
  readonly newestMs: number
}

/** A session in a scope. */
export interface Entry {
  readonly scope: Scope
  readonly session: string
  /** Each stored message up to this msgid is in a run of one of the scope's segments. */
  plannedTo: number
  /** The time of message `plannedTo`. */
  newestMs: number
  /** Maps each edited message to its newest edit, as far as the edits were seen. */
  edits: Map<number, number> | undefined
  /** The blocks in which a text was removed since the last purge. */
  removed: Set<number> | undefined
}

/** Consecutive messages of a session, none of which is newer than `newestMs`. */
export interface Run extends Range {
  readonly entry: Entry
  readonly newestMs: number
}

/** A part of a scope. It is *planned* at first, and is replaced by a built one when needed. */
export interface Segment {
  /** In a planned segment, the newest run comes first. */
  readonly runs: readonly Run[]
  /** The most messages that a build takes. It leaves the others in a new planned segment. */
  readonly messagesMax: number
  /** For `share`, see `Built`. */
  readonly built?: { readonly postings: Postings; readonly stored: StoredBytes; share: number }
  job?: IndexJob
  /** The oldest time at which a page has ended while this segment was not built. */
  passedMs?: number | undefined
}

export const newestFirst = (a: Run, b: Run): number => b.newestMs - a.newestMs

export const messagesIn = (runs: readonly Run[]): number =>
  runs.reduce((sum, { from, to }) => sum + to - from + 1, 0)

/** The unit that is indexed and evicted: one session, or all the short sessions of one user. */
export class Scope {
  readonly key: string
  /** Undefined for the scope of one session, which all its readers share. */
  readonly user: (UserRef & { readonly slotEpoch: number }) | undefined
  readonly entries = new Map<string, Entry>()
  readonly segments = new Set<Segment>()
  /** The user's sessions that are too long for this scope, and so have their own. */
  readonly long = new Set<string>()
  readonly archived = new Map<string, ArchivedPart>()
  /** The entries with messages after `plannedTo`. */
  readonly outdated = new Set<Entry>()
  /** How much of the user's list of sessions has an entry. */
  readonly listed = { pairs: 0, groups: 0 }
  /** The messages and sessions that were added since the last update began. */
  news = 0
  update: IndexJob | undefined
  usedMs = 0
  isDropped = false
  readonly #store: SegmentStore
  readonly #withRemoved = new Set<Entry>()
  /** A page that begins between these times may follow one that has passed over a message. */
  #doubt = { fromMs: 0, toMs: 0, untilMs: 0 }

  constructor(store: SegmentStore, key: string, user?: Scope['user']) {
    this.#store = store
    this.key = key
    this.user = user
  }

  /** Replaces segments, and frees their bytes. The caller must know that the scope has them. */
  replace(old: Iterable<Segment>, added: readonly Segment[]): void {
    for (const segment of old) {
      this.segments.delete(segment)
      if (segment.built) this.#store.release(segment.built.stored)
    }
    for (const segment of added) this.segments.add(segment)
  }

  /** Discards a segment's keys, and any build of it that is in progress. */
  forget(segment: Segment): void {
    if (!this.segments.has(segment)) return
    const { runs, messagesMax } = this.joined([segment])
    const { passedMs } = segment
    this.replace([segment], runs.length > 0 ? [{ runs, messagesMax, passedMs }] : [])
  }

  /** Notes that a page has ended at a time, on the assumption that a planned segment is older. */
  notePassed(segment: Segment, atMs: number): void {
    segment.passedMs = Math.min(segment.passedMs ?? atMs, atMs)
  }

  /** Checks the assumption of `notePassed` against the segments that replace a planned one. */
  checkPassed({ passedMs }: Segment, added: readonly Segment[], nowMs: number): void {
    if (passedMs === undefined) return
    for (const segment of added) {
      const toMs = segment.built?.postings.layout.newestMs
      if (toMs === undefined) segment.passedMs = passedMs
      else if (toMs >= passedMs) {
        const known = nowMs < this.#doubt.untilMs ? this.#doubt : { fromMs: passedMs, toMs }
        const fromMs = Math.min(known.fromMs, passedMs)
        this.#doubt = { fromMs, toMs: Math.max(known.toMs, toMs), untilMs: nowMs + doubtMs }
      }
    }
  }

  isInDoubt(atMs: number, nowMs: number): boolean {
    const { fromMs, toMs, untilMs } = this.#doubt
    return nowMs < untilMs && fromMs <= atMs && atMs <= toMs
  }

  /** Plans one segment with the messages of several. */
  joined(segments: readonly Segment[]): Segment {
    const all = segments.flatMap(({ runs }) => runs).sort((a, b) => a.from - b.from)
    const runs: Run[] = []
    const lastOf = new Map<Entry, number>()
    for (const run of all) {
      if (this.long.has(run.session)) continue
      const at = lastOf.get(run.entry) ?? -1
      const before = runs[at]
      if (before?.to !== run.from - 1) lastOf.set(run.entry, runs.push(run) - 1)
      else
        runs[at] = { ...run, from: before.from, newestMs: Math.max(run.newestMs, before.newestMs) }
    }
    return { runs: runs.sort(newestFirst), messagesMax: Number.POSITIVE_INFINITY }
  }

  /** Notes that a text has left a session, so that the next purge discards its keys. */
  noteRemoved(entry: Entry, msgid: number): void {
    entry.removed ??= new Set()
    entry.removed.add(Math.floor(msgid / blockMessages))
    this.#withRemoved.add(entry)
  }

  /** Discards the keys of all segments with a removed text. @returns whether there may be any. */
  purge(): boolean {
    if (this.#withRemoved.size === 0) return false
    for (const segment of [...this.segments]) {
      const hasKeys = segment.built !== undefined || segment.job !== undefined
      const isStale = (run: Run): boolean => this.long.has(run.session) || hasRemoved(run)
      if (hasKeys && segment.runs.some(isStale)) this.forget(segment)
    }
    for (const entry of this.#withRemoved) entry.removed = undefined
    this.#withRemoved.clear()
    return true
  }
}

function hasRemoved({ entry: { removed }, from, to }: Run): boolean {
  for (const block of removed ?? []) {
    if (block * blockMessages <= to && (block + 1) * blockMessages > from) return true
  }
  return false
}

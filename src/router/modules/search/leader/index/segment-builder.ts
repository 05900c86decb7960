import { getOrInsert } from '@ringset/base/collections'
import { decodeMessage } from '@ringset/protocol/content'
import { addMessageKeys, replacedKey } from '@ringset/protocol/features'
import { isContent, type Message, messageKinds } from '@ringset/protocol/packets'
import { type RowPage, rowContent } from '@ringset/raft'
import type { Host } from '#conversation/host.ts'
import { participantOf } from '#conversation/messages/leader/user-views.ts'
import { viewerBit } from '#conversation/messages/state/amendments.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import {
  messagesOf,
  readMessage,
  timelineKey,
  timelineRows
} from '#kernel/state/sessions/timelines.ts'
import { lastMessageWith, peekSession } from '../searched-session.ts'
import { encodePostings, type Layout, type NewDocument } from './postings.ts'
import { type Entry, newestFirst, type Run } from './scope.ts'

/** A build ends at this many keys, which bounds its memory to about 20 MB. */
const keysMax = 1_000_000
/** The messages and the bytes of one range read. */
const pageMessages = 2_048
const pageBytes = 1024 * 1024
/** The runs whose first pages are read at once, and the most pages that wait to be indexed. */
const [runsAhead, readsAheadMax] = [4, 6]
/** The work of one step, in bytes of text. Each message and each point read adds to it. */
const stepBytes = 8 * 1024
const [messageBytes, pointReadBytes] = [64, 512]

export interface BuildOptions {
  /** The messages in a full segment, and the most that this build takes. */
  readonly segmentMessages: number
  readonly messagesMax: number
  /** Up to this many consecutive messages are read one by one, without waiting for the disk. */
  readonly pointReadsMax: number
  /** Called before an edit is indexed. */
  noteEdit(entry: Entry, target: number, msgid: number): void
}

interface RangeRead {
  readonly key: string
  page?: RowPage
  resume?: () => void
}

export interface Built {
  /** The runs that were indexed, and those that did not fit. */
  readonly runs: readonly Run[]
  readonly rest: readonly Run[]
  /** The share of a full segment that this one would take, by its messages or by its keys. */
  readonly share: number
  readonly layout: Layout
  readonly bytes: Buffer
}

/** Keys outside the heap, so that the garbage collector neither scans nor moves them. */
class KeyList {
  length = 0
  #keys = new Int32Array(1_024)

  push(key: number): void {
    if (this.length === this.#keys.length) {
      const larger = new Int32Array(4 * this.length)
      larger.set(this.#keys)
      this.#keys = larger
    }
    this.#keys[this.length++] = key
  }

  all(): Int32Array {
    return this.#keys.subarray(0, this.length)
  }
}

/** Reads messages from the timelines, newest first, and indexes them as one segment. */
export class SegmentBuilder {
  readonly #host: Host
  readonly #options: BuildOptions
  readonly #runs: Run[] = []
  readonly #documents: NewDocument[] = []
  readonly #keys = new KeyList()
  readonly #reads = new Map<string, RangeRead>()
  #messages = 0
  #workBytes = 0
  #pageMessages = pageMessages

  constructor(host: Host, options: BuildOptions) {
    this.#host = host
    this.#options = options
  }

  *build(planned: readonly Run[]): Steps<Built> {
    let taken = 0
    let unread: Run | undefined
    for (; taken < planned.length && !this.#isFull(); taken++) {
      let before = 0
      for (const run of planned.slice(taken, taken + runsAhead)) {
        this.#readAhead(run, run.to, before)
        before += run.to - run.from + 1
      }
      unread = yield* this.#addRun(planned[taken]!)
    }
    const rest = [unread ?? [], planned.slice(taken)].flat().sort(newestFirst)
    const encoded = yield* encodePostings(this.#documents, this.#keys.all(), this.#runs)
    const { segmentMessages } = this.#options
    const keyShare = Math.min(this.#keys.length / keysMax, 1)
    const share = Math.max(this.#messages / segmentMessages, keyShare)
    return { runs: this.#runs, rest, share, ...encoded }
  }

  #isFull(): boolean {
    return this.#messages >= this.#options.messagesMax || this.#keys.length >= keysMax
  }

  /** Counts work. @returns true if the step is over. */
  #spend(bytes: number): boolean {
    this.#workBytes += bytes
    if (this.#workBytes < stepBytes) return false
    this.#workBytes = 0
    return true
  }

  /** Indexes a run from its end. @returns the part that does not fit. */
  *#addRun(run: Run): Steps<Run | undefined> {
    const { rows } = this.#host
    if (this.#spend(pointReadBytes)) yield
    const row = peekSession(this.#host, run.session)
    const from = Math.max(run.from, row.first)
    if (from > run.to) return undefined
    let to = run.to
    while (to >= from && !this.#isFull()) {
      const wanted = Math.min(this.#pageMessages, this.#options.messagesMax - this.#messages)
      const low = Math.max(from, to - wanted + 1)
      const page = yield* this.#read(row, low, to)
      if (page === undefined) continue
      if (page.length === 0) {
        // Billions of msgids are unused between two eras.
        to = lastMessageWith(rows, row, from, low - 1)?.msgid ?? from - 1
        continue
      }
      this.#readAhead(run, low - 1, page.length)
      to = (yield* this.#addPage(row, run.entry, page)) ?? low - 1
    }
    this.#runs.push({ ...run, from: Math.max(to + 1, from) })
    const newest = lastMessageWith(rows, row, from, to)
    return newest && { ...run, from, to, newestMs: newest.atMs }
  }

  /** Reads messages in ascending order. Undefined if they are too large for one page. */
  *#read(row: SessionRow, from: number, to: number): Steps<(Message | Buffer)[] | undefined> {
    const { rows } = this.#host
    if (to - from < this.#options.pointReadsMax) {
      this.#workBytes += pointReadBytes * (to - from + 1)
      return [...messagesOf(rows, row, from, to)]
    }
    const read = this.#begin(row, from, to)
    this.#reads.delete(read.key)
    if (read.page === undefined) {
      yield resume => {
        read.resume = resume
      }
    }
    const page = read.page!
    const fitting = page.more ? page.rows.length >> 1 : 2 * this.#pageMessages
    this.#pageMessages = Math.min(Math.max(fitting, 1), pageMessages)
    return page.more ? undefined : page.rows.map(([, value]) => value)
  }

  /** Begins a range read, unless it is already in progress. */
  #begin({ slot, session }: SessionRow, from: number, to: number): RangeRead {
    const after = timelineKey(slot, session, from - 1)
    const key = `${after} ${to}`
    return getOrInsert(this.#reads, key, () => {
      const read: RangeRead = { key }
      const before = timelineKey(slot, session, to + 1)
      this.#host.readRows({ after, before, maxBytes: pageBytes }, page => {
        read.page = page
        read.resume?.()
      })
      // The replica may have to write rows first.
      this.#host.env.flushIn(0)
      return read
    })
  }

  /**
   * Begins the read of the page that will probably end at `to`, so that the disk works while
   * another page is indexed.
   * @param before the messages that will be indexed before that page.
   */
  #readAhead({ session, from }: Run, to: number, before: number): void {
    const room = this.#options.messagesMax - this.#messages - before
    const low = Math.max(from, to - Math.min(this.#pageMessages, room) + 1)
    if (to - low < this.#options.pointReadsMax || this.#reads.size >= readsAheadMax) return
    const row = peekSession(this.#host, session)
    if (low >= row.first) this.#begin(row, low, to)
  }

  /** @returns the newest msgid that was left out, if the segment is full. */
  *#addPage(row: SessionRow, entry: Entry, page: (Message | Buffer)[]): Steps<number | undefined> {
    for (let stored = page.pop(); stored !== undefined; stored = page.pop()) {
      const message = Buffer.isBuffer(stored)
        ? decodeMessage(rowContent(timelineRows, stored))
        : stored
      if (this.#isFull()) return message.msgid
      this.#messages++
      this.#add(row, entry, message)
      if (this.#spend(messageBytes + message.body.length)) yield
    }
    return undefined
  }

  #add(row: SessionRow, entry: Entry, text: Message): void {
    const isEdit = text.header?.kind === messageKinds.edit
    // The archive finds an edit whose target has expired.
    const message = isEdit ? readMessage(this.#host.rows, row, text.header!.target) : text
    if (message === undefined || !isContent(message)) return
    const { msgid, atMs, from } = message
    if (isEdit) this.#options.noteEdit(entry, msgid, text.msgid)
    const keys = this.#keys
    const keysFrom = keys.length
    if (!this.#isReplaced(row, entry, msgid, text.msgid)) {
      addMessageKeys(isEdit ? { ...text, from } : text, keys)
    } else if (entry.scope.user === undefined) keys.push(replacedKey)
    if (keys.length === keysFrom) return
    const isWithheld = text.header?.withheld === true || message.header?.withheld === true
    this.#documents.push({
      atMs,
      session: entry.session,
      msgid,
      version: text.msgid,
      onlyFor: isWithheld ? viewerBit(row.session, from) : 0,
      range: this.#runs.length,
      keysFrom,
      keysTo: keys.length
    })
  }

  /** Whether the scope has a later version that its user sees, or else that all members see. */
  #isReplaced(row: SessionRow, entry: Entry, msgid: number, version: number): boolean {
    if ((entry.edits?.get(msgid) ?? 0) <= version) return false
    // The text is needed until the edit is planned too.
    if (entry.edits!.get(msgid)! > entry.plannedTo) entry.scope.noteRemoved(entry, version)
    const { machine, rows } = this.#host
    const uid = entry.scope.user?.uid
    const viewers = uid === undefined ? 0b11 : viewerBit(row.session, uid)
    const horizon =
      uid === undefined ? entry.plannedTo : participantOf(this.#host, row, uid)?.latest
    const last = Math.min(entry.plannedTo, horizon ?? 0)
    return machine.amendments
      .ofMessage(rows, row, msgid)
      .edits.some(
        edit => edit.msgid > version && edit.msgid <= last && (edit.viewers & viewers) === viewers
      )
  }
}

import { isBreak, isGap } from '@ringset/protocol'
import { decodeMessage, encodeMessage } from '@ringset/protocol/content'
import {
  disappearanceIn,
  type Message,
  messageKinds,
  prices,
  workOfValue
} from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import type { Host } from '#conversation/host.ts'
import { sessionRowOf } from '#conversation/messages/leader/user-views.ts'
import { Amendments, voided } from '#conversation/messages/state/amendments.ts'
import { MessageView, type Reader } from '#conversation/messages/state/message-view.ts'
import { messageOverheadBytes } from '#conversation/sync/leader/message-pages.ts'
import type { Reply } from '#conversation/threads/state/threads.ts'
import { RowCatalog } from '#kernel/state/rows/row-kind.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import {
  messagesOf,
  putMessage,
  readMessage,
  timelineRow
} from '#kernel/state/sessions/timelines.ts'
import type { ArchivedPage, ArchiveQuery } from './archive.ts'

/** A page ends once the amendments that the routers store for its messages exceed this size. */
const storedAmendmentBytesMax = 1024 * 1024
/** The maximum bytes of unarchived messages that a read examines. A refill covers the rest. */
const unarchivedBytesMax = 128 * 1024
const readAttempts = 3

/**
 * Archived messages with all amendments applied, held in temporary rows. The archive is
 * authoritative for amendments below the session's `first`, and the router for the rest.
 */
export class ArchivedMessages {
  readonly row: SessionRow
  readonly rows = temporaryRows()
  readonly amendments: Amendments
  /** Whether these are the last messages in the queried ranges. */
  readonly isComplete: boolean
  readonly #host: Host
  readonly #msgids: number[] = []
  readonly #hasLate: boolean
  readonly #replies: ArchivedPage['replies']
  #storedBytes = 0

  constructor(host: Host, row: SessionRow, page: ArchivedPage) {
    this.#host = host
    this.amendments = new Amendments(new RowCatalog(undefined, host.work))
    this.row = { ...row }
    this.#replies = page.replies
    this.#hasLate = host.machine.amendments.late.newest(host.rows, row) >= row.first
    const byTarget = new Map<number, Message[]>()
    for (const amendment of page.amendments.map(decodeMessage)) {
      const target = amendment.header?.target ?? 0
      if (!byTarget.has(target)) byTarget.set(target, [])
      byTarget.get(target)!.push(amendment)
    }
    for (const encoded of page.messages) {
      if (this.#storedBytes > storedAmendmentBytesMax) break
      const message = decodeMessage(encoded)
      const { msgid } = message
      this.#msgids.push(msgid)
      this.#put(msgid, this.#isErasedEdit(message) ? encodeMessage(voided(message)) : encoded)
      if (!isBreak(message)) this.#amend(msgid, byTarget.get(msgid) ?? [])
    }
    this.isComplete = page.isComplete && this.#msgids.length === page.messages.length
  }

  /** Reads one message, in the form in which routers store it. */
  read(msgid: number): Message | undefined {
    return readMessage(this.rows, this.row, msgid)
  }

  get hasGap(): boolean {
    return this.#msgids.some(msgid => isGap(this.read(msgid)!))
  }

  viewOf(reader: Reader): MessageView {
    const repliesTo = this.#replies && ((root: number) => this.repliesTo(root, reader.uid))
    return new MessageView(this.amendments, this.rows, this.row, reader, repliesTo)
  }

  shownTo(reader: Reader): Message[] {
    const view = this.viewOf(reader)
    return this.#msgids.map(msgid => view.show(this.read(msgid)!))
  }

  /** Stores a message, but never overwrites an amendment, which a recall may have erased. */
  #put(msgid: number, encoded: Buffer): void {
    if (this.read(msgid) !== undefined) return
    putMessage(this.rows, this.row.slot, this.row.session, msgid, timelineRow(encoded))
  }

  #amend(target: number, archived: readonly Message[]): void {
    const { machine, rows } = this.#host
    const { slot, session, first, latest } = this.row
    const late = this.#hasLate ? machine.amendments.late.msgids(rows, this.row, target) : []
    const stored = [...new Set([...archived.map(({ msgid }) => msgid), ...late])]
      .filter(msgid => msgid >= first && msgid <= latest)
      .sort((a, b) => a - b)
      .flatMap(msgid => readMessage(rows, this.row, msgid) ?? [])
    for (const { body } of stored) this.#storedBytes += body.length + messageOverheadBytes
    for (const amendment of [...archived.filter(({ msgid }) => msgid < first), ...stored]) {
      const { msgid, header } = amendment
      // A pin is removed when its message leaves the routers.
      if (header?.target !== target || header.kind === messageKinds.pin) continue
      this.#put(msgid, encodeMessage(amendment))
      const unindexed = { ...amendment, header: { ...header, late: undefined } }
      this.amendments.apply(this.rows, { slot, session, first: 0 }, encodeMessage(unindexed))
    }
  }

  /**
   * Whether an edit belongs to a recalled message. The target may be on another page, and the
   * archive may lack its recall.
   */
  #isErasedEdit({ header }: Message): boolean {
    return header?.kind === messageKinds.edit && this.#hasLateRecall(header.target)
  }

  /** The replies to a message, from the archive and from the routers, ascending. */
  repliesTo(root: number, uid: string): Reply[] {
    const { machine, rows } = this.#host
    return [
      ...(this.#replies ?? []).filter(
        reply =>
          reply.root === root &&
          reply.msgid < this.row.first &&
          (!reply.withheld || reply.from === uid) &&
          !this.#hasLateRecall(reply.msgid)
      ),
      ...machine.groups.threads.repliesFor(rows, this.row, root, uid)
    ]
  }

  #hasLateRecall(target: number): boolean {
    if (!this.#hasLate) return false
    const { machine, rows } = this.#host
    const last = machine.amendments.late.msgids(rows, this.row, target).at(-1)
    const message = last === undefined ? undefined : readMessage(rows, this.row, last)
    return message?.header?.kind === messageKinds.recall
  }
}

function temporaryRows(): Rows {
  const values = new Map<string, Buffer>()
  return {
    get: key => values.get(key),
    // The cast is safe because the tables keep their rows and are never flushed.
    put: (key, value) => values.set(key, value as Buffer),
    add: (key, value) => values.set(key, value),
    delete: key => values.delete(key)
  }
}

/** Whether a history read fetches this message from the archive. */
export function isInArchive(host: Host, row: SessionRow, msgid: number): boolean {
  const { archive, machine, rows } = host
  if (archive === undefined || msgid >= row.first) return false
  const { retention } = machine
  return retention.hasBase(rows, row) && msgid >= retention.base(rows, row).readableFrom
}

/**
 * Whether an amendment may be missing from both the archive's response and the local rows, because
 * it was archived between the two reads.
 * @param first the session's `first` when the archive was queried.
 */
export function mayLackAmendment(host: Host, row: SessionRow, first: number): boolean {
  return row.first > first && host.machine.amendments.late.newest(host.rows, row) >= first
}

/**
 * Whether the archive is missing a stored message that erased an archived message, which can happen
 * after a rewind.
 * @param newest the session's last archived msgid.
 */
export function lacksErasure({ rows }: Host, row: SessionRow, newest: number): boolean {
  let bytes = 0
  for (const message of messagesOf(rows, row, Math.max(newest + 1, row.first), row.latest)) {
    const { header, body } = message
    const isRecall = header?.kind === messageKinds.recall && header.late === undefined
    const oldest = isRecall ? header.target : disappearanceIn(message)?.stepFirst
    if (oldest !== undefined && oldest < row.first) return true
    bytes += body.length + messageOverheadBytes
    if (bytes > unarchivedBytesMax) break
  }
  return false
}

/** Wraps an archive query's callback, charging the query and its response to the request. */
export function archiveAnswer<T>(
  { work, damage }: Host,
  done: (answer: T) => void
): (answer: T) => void {
  return work.continuing(answer => {
    work.bytes += prices.archiveQuery + workOfValue(answer)
    damage.run(() => done(answer))
  })
}

type Done = (found: ArchivedMessages | undefined) => void

/**
 * Reads archived messages with their amendments.
 * @param done called in a later turn with the messages, or with undefined if the archive failed.
 */
export function readArchived(
  host: Host,
  query: Omit<ArchiveQuery, 'first'>,
  done: Done,
  attempts = readAttempts
): void {
  const { first } = sessionRowOf(host, query.session)
  host.env.metrics.count('router_archive_reads_total')
  const onPage = archiveAnswer<ArchivedPage | undefined>(host, page => {
    const row = sessionRowOf(host, query.session)
    // The copy may have left the set.
    if (page === undefined || row.first < first) done(undefined)
    else if (lacksErasure(host, { ...row, first }, page.newest ?? row.latest)) done(undefined)
    else if (!mayLackAmendment(host, row, first)) done(new ArchivedMessages(host, row, page))
    else if (attempts > 1) readArchived(host, query, done, attempts - 1)
    else done(undefined)
  })
  host.archive!.read({ ...query, first }, onPage)
}

/** Like `readArchived`, for one message. */
export function readOneArchived(host: Host, session: string, msgid: number, done: Done): void {
  const ranges = [{ from: msgid, to: msgid }]
  readArchived(host, { session, ranges, limit: 1, limitBytes: 1 }, done)
}

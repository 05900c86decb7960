import { assert } from '@ringset/base'
import { ByteReader, type Codec } from '@ringset/base/encoding'
import { isNext } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { rowContent } from '@ringset/raft'
import { slotRowName } from './rows/row-keys.ts'
import type { CachedRowKind, Row, RowKind } from './rows/row-kind.ts'
import { sessionRows } from './sessions/sessions.ts'
import { timelineKey, timelineKeyParts, timelineRows } from './sessions/timelines.ts'

/** A row that contradicts the rows around it, or is absent although they refer to it. */
export interface BrokenRow {
  readonly key: string
  readonly fault: 'missing' | 'unreadable' | 'misplaced'
}

interface Timeline {
  readonly slot: number
  readonly latest: number
  /** The last msgid that was seen. */
  cursor: number
}

/** The broken rows that are named. Further ones are only counted. */
const examplesMax = 5

/** A kind of row, with the decoder that it declares, if any. */
type AuditedKind = RowKind &
  Partial<Pick<CachedRowKind<Row>, 'blank' | 'read'> & { readonly codec: Codec<unknown> }>

/**
 * Checks a copy of one set's rows. Each row must be decodable as its kind declares. Each session
 * must match its messages (I-2): every message from `first` to `latest` is stored, and has the
 * msgid of its key. Messages outside that range are legitimate while a slot arrives or is deleted.
 * Its memory holds the sessions of one slot.
 */
export class RowAudit {
  readonly #kinds: ReadonlyMap<string, AuditedKind>
  #count = 0
  readonly #examples: BrokenRow[] = []
  #prefix = ''
  readonly #timelines = new Map<string, Timeline>()

  constructor(kinds: readonly AuditedKind[]) {
    this.#kinds = new Map(kinds.map(kind => [kind.name, kind]))
  }

  /** Takes all rows of a set, in key order. A slot's sessions then precede its messages. */
  addRow(key: string, row: Buffer): void {
    if (!key.startsWith(this.#prefix) || this.#prefix === '') this.#endSlot(key.slice(0, 5))
    try {
      if (key.startsWith(`/${sessionRows.name}/`, 4)) this.#addSession(key, row)
      else this.#addMessage(key, row)
      this.#decode(key, row)
    } catch {
      this.#report(key, 'unreadable')
    }
  }

  /** Call it after the last row. A run of missing messages counts as one. */
  finish(): { readonly count: number; readonly examples: readonly BrokenRow[] } {
    this.#endSlot('')
    return { count: this.#count, examples: this.#examples }
  }

  #decode(key: string, row: Buffer): void {
    // A store returns a row empty if it fails its checksum, and has no other replica.
    assert(row.length > 0, 'a row has a version')
    const kind = this.#kinds.get(key.split('/', 2)[1]!)
    if (kind === undefined) return
    const reader = new ByteReader(rowContent(kind, row))
    if (kind.blank !== undefined) kind.read?.(kind.blank(key), reader)
    else kind.codec?.read(reader)
  }

  #addSession(key: string, row: Buffer): void {
    const { slot, id } = slotRowName(key)
    const reader = new ByteReader(rowContent(sessionRows, row))
    const [latest, first] = [reader.varint(), reader.varint()]
    this.#timelines.set(id, { slot, latest, cursor: Math.max(first, 1) - 1 })
  }

  #addMessage(key: string, row: Buffer): void {
    const parts = timelineKeyParts(key)
    const timeline = parts && this.#timelines.get(parts.session)
    if (parts === undefined || timeline === undefined) return
    const { session, msgid } = parts
    const { slot, cursor, latest } = timeline
    if (msgid <= cursor || msgid > latest) return
    timeline.cursor = msgid
    const message = decodeMessage(rowContent(timelineRows, row))
    if (message.msgid !== msgid) this.#report(key, 'misplaced')
    else if (!isNext(message, cursor))
      this.#report(timelineKey(slot, session, cursor + 1), 'missing')
  }

  #endSlot(nextPrefix: string): void {
    for (const [session, { slot, cursor, latest }] of this.#timelines) {
      if (cursor < latest) this.#report(timelineKey(slot, session, cursor + 1), 'missing')
    }
    this.#timelines.clear()
    this.#prefix = nextPrefix
  }

  #report(key: string, fault: BrokenRow['fault']): void {
    if (this.#count++ < examplesMax) this.#examples.push({ key, fault })
  }
}

import { lastBefore, nextEra } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import {
  type HistoryPage,
  type MsgidRange,
  messageBytes,
  type SessionExtent
} from '@ringset/protocol/packets'
import { endless, type Member } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import { messageViewOf, sessionRowOf } from '#conversation/messages/leader/user-views.ts'
import { messageOverheadBytes } from '#conversation/sync/leader/message-pages.ts'
import { firstMessage } from '#kernel/state/sessions/timelines.ts'
import { readArchived } from './archived-messages.ts'

interface HistoryRequest {
  readonly uid: string
  readonly from: number
  readonly limit: number
  readonly limitBytes: number
  /** The roster entry with which the page was read. */
  readonly member?: Member | undefined
}

/**
 * Extends a history page with archived messages.
 * @param stored the page read from the router's rows, which includes the reader's permissions.
 * @param done receives the page, or undefined if the archive failed. May be called synchronously.
 */
export function withArchive(
  host: Host,
  { uid, from, limit, limitBytes, member }: HistoryRequest,
  stored: HistoryPage,
  done: (page: HistoryPage | undefined) => void
): void {
  const { machine, rows, archive } = host
  const { session, readable = [{ from: 1, to: endless }] } = stored
  const row = sessionRowOf(host, session)
  const isGivenUp = archive === undefined && !host.lacksArchive()
  if (isGivenUp || readable.length === 0 || !machine.retention.hasBase(rows, row)) {
    done(stored)
    return
  }
  const { reader } = messageViewOf(host, row, uid, member)
  const { readableFrom } = machine.retention.base(rows, row)
  const first = Math.min(
    Math.max(readableFrom, reader.clearedTo + 1, readable[0]!.from),
    stored.first
  )
  // The page was read in steps, so some of its messages may since have moved to the archive.
  const archivedTo = Math.min(row.first, stored.first) - 1
  const ranges: MsgidRange[] = readable
    .map(range => ({
      from: Math.max(range.from, first, from),
      to: Math.min(range.to, archivedTo)
    }))
    .filter(range => range.from <= range.to && range.to >= readableFrom)
  const extended = {
    ...stored,
    first,
    ...(first < stored.first && { archivedTo: stored.first - 1 })
  }
  if (ranges.length === 0 || limit === 0) {
    done(extended)
    return
  }
  if (archive === undefined) {
    done(undefined)
    return
  }
  readArchived(host, { session, ranges, limit, limitBytes }, page => {
    if (page === undefined) return done(undefined)
    const all = [...page.shownTo(reader), ...(page.isComplete ? stored.messages : [])]
    let usedBytes = 0
    const messages = all.slice(0, limit).filter((message, i) => {
      usedBytes += messageBytes(message) + messageOverheadBytes
      return i === 0 || usedBytes <= limitBytes
    })
    done({ ...extended, messages })
  })
}

/** Answers EXTENT at a session's home. */
export function extentOf(host: Host, session: string): SessionExtent {
  const { slot, first, latest } = sessionRowOf(host, session)
  const hasBase = host.machine.retention.base(host.rows, { slot, session }).first > 0
  const from = hasBase ? first : 1
  const next = firstMessage(host.rows, slot, session, nextEra(from - 1), latest)
  return {
    first: from,
    sharedTo: next === undefined ? latest : lastBefore(decodeMessage(next.row))
  }
}

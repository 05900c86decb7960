/** Derives the entries of an outbox from its records, and decides which one may be sent. */

import type { MessageRef } from '@ringset/protocol/content'
import type { OutboxChange, OutboxEntry, OutboxUpload } from './outbox-api.ts'
import { errorOf, type OutboxRecords, type StoredRequest } from './outbox-records.ts'

/** The cluster deletes an upload that is not sent, so one that is older than this is repeated. */
const freshUploadMs = 3_600_000

export type Entry = OutboxEntry<StoredRequest>

/** Reads all entries, oldest first, including removed messages. */
export function readEntries(records: OutboxRecords): Entry[] {
  const requests = records.ids('request').flatMap(id => {
    const request = records.get('request', id)
    return typeof request?.session === 'string' ? { ...request, id } : []
  })
  const held = new Set<string>()
  return requests
    .sort((a, b) => a.atMs - b.atMs || (a.id < b.id ? -1 : 1))
    .map(request => {
      const { id, session, revision, kind } = request
      const { tried, failure } = records.get('progress', id) ?? {}
      const isTried = tried !== undefined
      const uploads = uploadsOf(request, isTried, records)
      const error = errorOf(failure, revision) ?? uploads.find(upload => upload.error)?.error
      const holds = kind === 'forward' || uploads.some(({ attachment }) => !attachment)
      if (holds && !error && !request.isRemoved) held.add(session)
      const isHeld = holds || (!error && held.has(session))
      return { ...request, isTried, isHeld, uploads, error }
    })
}

function uploadsOf(
  request: StoredRequest,
  isTried: boolean,
  records: OutboxRecords
): OutboxUpload[] {
  return (request.kind === 'message' ? (request.files ?? []) : []).map(file => {
    const { attachment, atMs = 0, failure } = records.get('file', file.id) ?? {}
    const isFresh = isTried || Date.now() - atMs < freshUploadMs
    const error = errorOf(failure, request.revision)
    return { file, attachment: isFresh ? attachment : undefined, error }
  })
}

/** The entry whose turn it is in a conversation. Undefined if there is none, or if it must wait. */
export function nextIn(entries: readonly Entry[], session: string): Entry | undefined {
  const next = entries.find(entry => entry.session === session && !entry.error)
  if (!next || next.uploads.some(({ attachment }) => !attachment)) return undefined
  return changesBefore(entries, next).some(({ error }) => !error) ? undefined : next
}

/** The earlier edits and deletions of a forward's original. */
export function changesBefore(entries: readonly Entry[], forward: Entry): Entry[] {
  if (forward.kind !== 'forward' || forward.isRemoved) return []
  return entries
    .slice(0, entries.indexOf(forward))
    .filter(one => (one.kind === 'edit' || one.kind === 'recall') && isSame(one, forward.original))
}

/** Whether both changes set the same state of a message, as `pin` and `unpin` do. */
export function isRival(entry: Entry, change: OutboxChange): boolean {
  const stateOf = (one: OutboxChange): string =>
    'emoji' in one ? `react ${one.emoji}` : one.kind.replace('unpin', 'pin')
  return 'msgid' in entry && isSame(entry, change) && stateOf(entry) === stateOf(change)
}

export function isSame(a: MessageRef, b: MessageRef): boolean {
  return a.session === b.session && a.msgid === b.msgid
}

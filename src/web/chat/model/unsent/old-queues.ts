import type { Content, MessageRef, OutboxChange, OutboxRequest } from '@ringset/sdk/client'
import { type DraftStore, sessionOfKey, storedJson } from '../draft.ts'
import { describeFile } from '../files/uploads.ts'
import type { KeptUpload } from './kept-uploads.ts'
import type { Outbox } from './outbox.ts'

type OldChange = OutboxChange & { atMs: number; known?: string[] }
type OldMessage = { atMs: number; session: string; content: Content; original?: MessageRef }
type OldFile = KeptUpload & { message?: { id: string; content: Content; atMs?: number } }

/** Moves what the page of release 5.0.0 kept with the drafts into the outbox. */
export function adoptOldQueues(store: DraftStore, { shared }: Outbox): void {
  const found = new Map<string, OutboxRequest & { atMs: number }>()
  for (const key of store.sessions()) {
    if (key.startsWith('change ')) {
      const { known, ...change } = storedJson<OldChange>(store, key) ?? ({} as OldChange)
      found.set(key, { ...change, ...(known?.length && { replaces: known }) })
    } else if (key.startsWith('queued ')) {
      const { original, ...message } = storedJson<OldMessage>(store, key) ?? ({} as OldMessage)
      const { atMs, session } = message
      found.set(
        key,
        original ? { kind: 'forward', atMs, session, original } : { kind: 'message', ...message }
      )
    } else {
      const kept = key.startsWith('file ') ? storedJson<OldFile>(store, key) : undefined
      if (!kept?.message) continue
      const { id, content, atMs = 0 } = kept.message
      const before = found.get(id)
      const file = describeFile(key.slice('file '.length), kept)
      const files = [...((before?.kind === 'message' && before.files) || []), file]
      found.set(id, { kind: 'message', session: sessionOfKey(kept.place), content, files, atMs })
    }
    store.saveDraft(key, '')
  }
  for (const request of [...found.values()].sort((a, b) => a.atMs - b.atMs)) {
    try {
      shared.add(request)
    } catch {
      // The stored value was malformed.
    }
  }
}

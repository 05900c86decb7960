import { effect } from '@preact/signals'
import type { Attachment } from '@ringset/sdk/client'
import { type DraftStore, type FileStore, storedJson } from '../draft.ts'
import { type FileFacts, factsOf, Upload, type Uploads } from '../files/uploads.ts'

/**
 * The largest file that is persisted. Larger files survive a reload only once uploaded.
 * @limit SDK and chat page: size of an attached file that the browser keeps (bytes) → the
 * attachment survives a reload only if its upload has finished
 */
const keptFileBytes = 100 * 1024 * 1024
const prefix = 'file '

export interface KeptUpload extends FileFacts {
  readonly result: Attachment | undefined
}

/**
 * Keeps files across page loads. The bytes of all unsent files are in the `FileStore`, if the
 * browser has one. The descriptions of a draft's attachments are with the drafts.
 * @returns a function that stops this
 */
export function keepUploads(uploads: Uploads, store: DraftStore): () => void {
  let described = new Map<string, string>()
  let known = new Set<string>()
  let isStopped = false
  uploads.readBytes = id => withFiles(store, files => files.getBytes(prefix + id))
  const stop = effect(() => {
    const texts = new Map<string, string>()
    for (const upload of uploads.attached.value) {
      const kept: KeptUpload = { ...factsOf(upload), result: upload.result.value }
      texts.set(prefix + upload.id, JSON.stringify(kept))
    }
    for (const [key, text] of texts) if (text !== described.get(key)) store.saveDraft(key, text)
    for (const key of described.keys()) if (!texts.has(key)) store.saveDraft(key, '')
    described = texts
    const all = [...uploads.attached.value, ...uploads.inOutbox.value]
    for (const { id, file, isRestored } of all) {
      if (known.has(id) || isRestored || file.size === 0 || file.size > keptFileBytes) continue
      void withFiles(store, files => files.setBytes(prefix + id, file))
    }
    const ids = new Set(all.map(({ id }) => id))
    for (const id of known)
      if (!ids.has(id)) void withFiles(store, files => files.delete(prefix + id))
    known = ids
  })
  const keys = store.sessions().filter(key => key.startsWith(prefix))
  void Promise.all(keys.map(key => read(store, key))).then(found => {
    if (isStopped) return
    const present = found.flatMap(one => (one && store.draftOf(prefix + one.id) ? one : []))
    uploads.attached.value = [...present, ...uploads.attached.peek()]
    for (const upload of present) uploads.begin(upload)
  })
  return () => {
    isStopped = true
    stop()
  }
}

/** Run operations in order, so that a file is never deleted before it is written. */
let lastOperation: Promise<unknown> = Promise.resolve()

function withFiles<T>(
  store: DraftStore,
  use: (files: FileStore) => Promise<T>
): Promise<T | undefined> {
  const result = lastOperation
    .then(async () => {
      const files = await store.openFiles?.()
      return files && (await use(files))
    })
    // This fails if the storage is full, or if the page was loaded over plain HTTP.
    .catch(() => undefined)
  lastOperation = result
  return result
}

async function read(store: DraftStore, key: string): Promise<Upload | undefined> {
  const bytes = await withFiles(store, files => files.getBytes(key))
  const kept = storedJson<KeptUpload>(store, key)
  if (typeof kept?.place !== 'string') return undefined
  const upload = Upload.restored(key.slice(prefix.length), kept, bytes)
  // Upload it again if the bytes are available, because the cluster deletes unreferenced files.
  if (!bytes) upload.result.value = kept.result
  return upload
}

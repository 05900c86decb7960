import { batch, effect } from '@preact/signals'
import type { Attachment, Content, MediaDetails } from '@ringset/sdk/client'
import { type DraftStore, type FileStore, storedJson } from '../draft.ts'
import { Upload, type Uploads, type WaitingMessage } from '../files/uploads.ts'

/**
 * The largest file that is persisted. Larger files survive a reload only once uploaded.
 * @limit SDK and chat page: size of an attached file that the browser keeps (bytes) → the
 * attachment survives a reload only if its upload has finished
 */
const keptFileBytes = 100 * 1024 * 1024
const prefix = 'file '
/** The prefix of a message without files that waits behind one with files. */
const textPrefix = 'queued '

const keyOf = ({ atMs, session, uploads: [first] }: WaitingMessage): string =>
  first ? prefix + first.id : `${textPrefix}${atMs} ${session}`

interface KeptUpload {
  readonly place: string
  readonly name: string
  readonly type: string
  readonly details: MediaDetails
  readonly isOriginal: boolean | undefined
  readonly result: Attachment | undefined
  /** The message that is waiting for this file. `id` is the id of the message's first file. */
  readonly message:
    | { readonly id: string; readonly content: Content; readonly atMs?: number }
    | undefined
}

/**
 * Keeps the files of unsent messages across page loads: their descriptions with the drafts, and
 * their bytes in the `FileStore`, if the browser has one.
 * @returns a function that stops this
 */
export function keepUploads(uploads: Uploads, store: DraftStore): () => void {
  let written = new Map<string, string>()
  let isStopped = false
  const stop = effect(() => {
    const kept = new Map<string, string>()
    const keep = (upload: Upload, message?: WaitingMessage): void => {
      const key = prefix + upload.id
      const text = JSON.stringify(describe(upload, message))
      kept.set(key, text)
      if (text !== written.get(key)) store.saveDraft(key, text)
      const { file } = upload
      if (written.has(key) || upload.isRestored || file.size === 0) return
      if (file.size <= keptFileBytes) void withFiles(store, files => files.setBytes(key, file))
    }
    for (const upload of uploads.attached.value) keep(upload)
    for (const message of uploads.waiting.value) {
      for (const upload of message.uploads) keep(upload, message)
      if (message.uploads.length > 0) continue
      const key = keyOf(message)
      kept.set(key, JSON.stringify(message))
      if (!written.has(key)) store.saveDraft(key, kept.get(key)!)
    }
    for (const key of written.keys()) {
      if (kept.has(key)) continue
      store.saveDraft(key, '')
      void withFiles(store, files => files.delete(key))
    }
    written = kept
  })
  // Tabs opened in the meantime also load the message. The first tab to finish sends it.
  uploads.isSentElsewhere = message => store.draftOf(keyOf(message)) === ''
  const keys = store.sessions().filter(key => key.startsWith(prefix))
  const textKeys = store.sessions().filter(key => key.startsWith(textPrefix))
  void Promise.all(keys.map(key => read(store, key))).then(found => {
    const present = found.filter(entry => entry !== undefined)
    if (!isStopped)
      restore(
        uploads,
        present.filter(({ upload }) => store.draftOf(prefix + upload.id)),
        textKeys.flatMap(key => storedJson<WaitingMessage>(store, key) ?? [])
      )
  })
  return () => {
    isStopped = true
    stop()
  }
}

function describe(upload: Upload, waiting: WaitingMessage | undefined): KeptUpload {
  const { place, file, details, isOriginal } = upload
  const message = waiting && {
    id: waiting.uploads[0]!.id,
    content: waiting.content,
    atMs: waiting.atMs
  }
  const result = upload.result.value
  return { place, name: file.name, type: file.type, details, isOriginal, result, message }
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

type Found = Pick<KeptUpload, 'message'> & { readonly upload: Upload }

async function read(store: DraftStore, key: string): Promise<Found | undefined> {
  const bytes = await withFiles(store, files => files.getBytes(key))
  const kept = storedJson<KeptUpload>(store, key)
  if (typeof kept?.place !== 'string') return undefined
  const { place, name, type, details, isOriginal, result, message } = kept
  const file = new File(bytes ? [bytes] : [], name, { type })
  const upload = Object.assign(new Upload(place, file, details), {
    id: key.slice(prefix.length),
    isOriginal,
    isRestored: true
  })
  // Upload it again if the bytes are available, because the cluster deletes unreferenced files.
  if (!bytes) upload.result.value = result
  return { upload, message }
}

function restore(
  uploads: Uploads,
  found: readonly Found[],
  texts: readonly WaitingMessage[]
): void {
  const waiting = [...new Set(found.flatMap(({ message }) => message?.id ?? []))].map(id => {
    const files = found.filter(({ message }) => message?.id === id)
    const { upload, message } = files[0]!
    return {
      atMs: message!.atMs ?? 0,
      session: upload.session,
      content: message!.content,
      uploads: files.map(file => file.upload)
    }
  })
  batch(() => {
    const attached = found.filter(({ message }) => !message).map(({ upload }) => upload)
    uploads.attached.value = [...attached, ...uploads.attached.peek()]
    uploads.waiting.value = [...waiting, ...texts, ...uploads.waiting.peek()].sort(
      (a, b) => a.atMs - b.atMs
    )
  })
  for (const { upload } of found) void uploads.begin(upload)
  uploads.sendComplete()
}

import * as z from 'zod'
import { collection, noQuota } from './declaration.ts'

const fileRecord = z.looseObject({
  session: z.string(),
  /** The user who uploaded the file. */
  uid: z.string(),
  /** In state `cancelled`, the transfer may continue, but the file will be deleted. */
  state: z.enum(['reserved', 'uploading', 'cancelled', 'ready', 'attached', 'deleting']),
  /** The msgid of the message that the file is attached to, or 0 if it is not attached yet. */
  msgid: z.int(),
  name: z.string(),
  sizeBytes: z.int(),
  /** The media type declared by the uploader. */
  type: z.string(),
  /** The media type for inline display in browsers, or empty to force a download. */
  inlineType: z.string(),
  /**
   * True if an operator has accepted that the file is missing from the store, so backups succeed
   * without it.
   */
  isLost: z.boolean().optional()
})
export type FileRecord = z.output<typeof fileRecord>

const ownFile = z.object({ session: z.string(), chargedBytes: z.int() })

/** Builds a key that sorts by msgid within a session. */
export const attachmentsKey = (session: string, msgid: number): string =>
  `${session}/${`${msgid}`.padStart(16, '0')}`

/** The inverse of `attachmentsKey`. */
export function readAttachmentsKey(key: string): { session: string; msgid: number } {
  const slash = key.lastIndexOf('/')
  return { session: key.slice(0, slash), msgid: Number(key.slice(slash + 1)) }
}

/** Whether the file store is expected to hold the complete file. */
export const isStored = ({ state }: Pick<FileRecord, 'state'>): boolean =>
  state === 'ready' || state === 'attached'

/**
 * The file collections. Router commands also modify the first four (ADR 113). Their owner is the
 * routing key of the conversation, so they are in its home slot.
 */
export const fileRecords = {
  /** A user's contribution to the set's total file size. Written by routers. */
  countedFiles: collection({
    name: 'counted-files',
    schema: z.object({ partition: z.string(), sizeBytes: z.int() }),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'owner',
    export: 'derived'
  }),
  /** Keyed by id. The file is deleted when the record is due. */
  file: collection({
    name: 'file',
    schema: fileRecord,
    holds: 'content',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'derived'
  }),
  /** Keyed by `attachmentsKey`. The attachments are deleted when the record is due. */
  message: collection({
    name: 'file-message',
    schema: z.object({ ids: z.array(z.string()).readonly() }),
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'service',
    export: 'derived'
  }),
  /** Keyed by session: the msgid of the newest message with files. */
  session: collection({
    name: 'file-session',
    schema: z.object({ latest: z.int() }),
    holds: 'numbers',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'kept',
    export: 'operational'
  }),
  /** Keyed by session: a task to delete the attachments of earlier messages. */
  sweep: collection({
    name: 'file-sweep',
    schema: z.object({ before: z.int() }),
    holds: 'internal',
    grantsAccess: false,
    hasTasks: true,
    erasure: 'kept',
    export: 'operational'
  }),
  /** The files that count towards the user's quota, keyed by id. */
  own: collection({
    name: 'own-file',
    // No record quota is needed, because every file counts toward the byte quota.
    quota: noQuota,
    atQuota: 'refused',
    schema: ownFile,
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'owner',
    export: 'derived'
  }),
  /** A single record with the total size of the user's files. */
  usage: collection({
    name: 'file-usage',
    schema: z.int(),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'owner',
    export: 'derived'
  }),
  /** Keyed by session: an import is writing to it, so its uploads are not checked. It expires. */
  importTarget: collection({
    name: 'import-target',
    schema: z.literal(0),
    holds: 'numbers',
    grantsAccess: false,
    erasure: 'service',
    export: 'operational'
  }),
  /** The last ownership term of each store that the cluster has owned. */
  store: collection({
    name: 'file-store',
    schema: z.int(),
    holds: 'internal',
    grantsAccess: false,
    erasure: 'kept',
    export: 'operational'
  })
}

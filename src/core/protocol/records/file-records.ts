import * as z from 'zod'
import { collection, noQuota } from './declaration.ts'

const fileRecord = z.looseObject({
  session: z.string(),
  /** The user who has uploaded the file. */
  uid: z.string(),
  /** `cancelled`: the transfer may continue, but the file will be deleted. */
  state: z.enum(['reserved', 'uploading', 'cancelled', 'ready', 'attached', 'deleting']),
  /** The message that has the file; 0 before the file is attached. */
  msgid: z.int(),
  name: z.string(),
  sizeBytes: z.int(),
  /** The media type that the uploader has stated. */
  type: z.string(),
  /** The type with which browsers may show the file; empty if they must save it. */
  inlineType: z.string(),
  /** An operator has accepted that the store lacks the file, so backups succeed without it. */
  isLost: z.boolean().optional()
})
export type FileRecord = z.output<typeof fileRecord>

const ownFile = z.object({ session: z.string(), chargedBytes: z.int() })

/** The order of the keys of a session is that of the msgids. */
export const messageFilesKey = (session: string, msgid: number): string =>
  `${session}/${`${msgid}`.padStart(16, '0')}`

/** Whether the store must have all bytes of the file. */
export const isStored = ({ state }: Pick<FileRecord, 'state'>): boolean =>
  state === 'ready' || state === 'attached'

/**
 * The collections of files. Commands of the routers also change the first four (ADR 119). Their
 * owner is the routing key of the conversation, so they are in its home slot.
 */
export const fileRecords = {
  /** The amount that the files of a user add to the sum of the user's set. Routers write it. */
  countedFiles: collection({
    name: 'counted-files',
    schema: z.object({ partition: z.string(), sizeBytes: z.int() }),
    erasure: 'owner',
    export: 'derived'
  }),
  /** By id. When it is due, the file is deleted. */
  file: collection({
    name: 'file',
    schema: fileRecord,
    hasTasks: true,
    erasure: 'service',
    export: 'derived'
  }),
  /** By `messageFilesKey`. When it is due, these files are deleted. */
  message: collection({
    name: 'file-message',
    schema: z.object({ ids: z.array(z.string()).readonly() }),
    hasTasks: true,
    erasure: 'service',
    export: 'derived'
  }),
  /** By session: the msgid of the newest message with files. */
  session: collection({
    name: 'file-session',
    schema: z.object({ latest: z.int() }),
    hasTasks: true,
    erasure: 'kept',
    export: 'operational'
  }),
  /** By session: a task to delete the files of the earlier messages. */
  sweep: collection({
    name: 'file-sweep',
    schema: z.object({ before: z.int() }),
    hasTasks: true,
    erasure: 'kept',
    export: 'operational'
  }),
  /** By id: the files that count towards the quota of the user. */
  own: collection({
    name: 'own-file',
    // Each file counts for the quota of bytes.
    quota: noQuota,
    atQuota: 'refused',
    schema: ownFile,
    erasure: 'owner',
    export: 'derived'
  }),
  /** One record: the bytes of those files. */
  usage: collection({ name: 'file-usage', schema: z.int(), erasure: 'owner', export: 'derived' }),
  /** For each store that the cluster has owned, its last term. */
  store: collection({ name: 'file-store', schema: z.int(), erasure: 'kept', export: 'operational' })
}

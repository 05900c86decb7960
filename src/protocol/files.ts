/** An id is random. */
export const fileIdPattern = /^[0-9a-f]{32}$/

/** Limits of the format. Each of the files of a message may have a thumbnail with an own id. */
export const fileLimits = {
  filesPerMessage: 10,
  idBytes: 32,
  nameBytes: 255,
  typeBytes: 127
} as const

/** One call of the control interface checks at most this many files. */
export const checkedFilesMax = 32

export const isFileId = (id: unknown): id is string =>
  typeof id === 'string' && fileIdPattern.test(id)

/**
 * The records that routers and the service for files share (ADR 119). Their owner is the routing
 * key of the conversation, so they are in its home slot. Their scope is `shared`.
 * - `file`: by id, a `FileRecord`. When it is due, the file is deleted.
 * - `message`: by `messageFilesKey`, `{ ids }`. When it is due, these files are deleted.
 * - `session`: by session, `{ latest }`, the msgid of the newest message with files.
 * - `sweep`: by session, `{ before }`. A task to delete the files of the earlier messages.
 */
export const fileCollections = {
  file: 'file',
  message: 'file-message',
  session: 'file-session',
  sweep: 'file-sweep'
} as const

/** The order of the keys of a session is that of the msgids. */
export const messageFilesKey = (session: string, msgid: number): string =>
  `${session}/${`${msgid}`.padStart(16, '0')}`

export const fileStates = [
  'reserved',
  'uploading',
  'cancelled',
  'ready',
  'attached',
  'deleting'
] as const

export interface FileRecord {
  readonly session: string
  /** The user who has uploaded it. */
  readonly uid: string
  /** `cancelled`: the transfer may continue, but the file will be deleted. */
  readonly state: (typeof fileStates)[number]
  /** Of its message; 0 before the file is attached. */
  readonly msgid: number
  readonly name: string
  readonly sizeBytes: number
  /** As the user has declared it. */
  readonly type: string
  /** The type with which browsers may show the file; empty if they must save it. */
  readonly inlineType: string
  /** An operator has accepted that the store lacks the file, so backups succeed without it. */
  readonly isLost?: boolean | undefined
}

/** Whether the store must have all bytes of the file. */
export const isStored = ({ state }: Pick<FileRecord, 'state'>): boolean =>
  state === 'ready' || state === 'attached'

/** The format of file ids, which are random. */
export const fileIdPattern = /^[0-9a-f]{32}$/

/** Format limits. Each attachment may have a thumbnail with its own id. */
export const fileLimits = {
  /** @limit Messages: attachments per message → `INVALID_ARGUMENT` */
  filesPerMessage: 10,
  idBytes: 32,
  /** @limit Messages: length of a file name (bytes) → the SDK shortens it */
  nameBytes: 255,
  typeBytes: 127
} as const

/** Maximum number of files checked per control API call. */
export const checkedFilesMax = 32

export const isFileId = (id: unknown): id is string =>
  typeof id === 'string' && fileIdPattern.test(id)

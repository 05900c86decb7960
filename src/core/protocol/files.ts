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

import { crc32 } from '@ringset/base/encoding'

/** The content of a message in short form: its length, and a checksum of type and body. */
export interface MessageContent {
  readonly bytes: number
  readonly checksum: number
}
/** The content recorded in a line. Some histories omit it. */
export type RecordedContent = { readonly [K in keyof MessageContent]?: number | undefined }

export function contentOf(type: number, body: Uint8Array): MessageContent {
  return { bytes: body.length, checksum: crc32(body, crc32(Uint8Array.of(type))) }
}

const digitsMax = 15

/**
 * The clientMsgId at the beginning of a body from a recorded run, followed by a space or the end.
 * Returns a number that no run uses for any other body.
 */
export function numberIn(body: Buffer): number {
  const start = body.toString('latin1', 0, digitsMax + 1)
  const digits = /^\d{1,15}(?= |$)/.exec(start)
  return digits === null ? Number.MAX_SAFE_INTEGER : Number(digits[0])
}

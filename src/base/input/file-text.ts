import type { ErrorCode } from '../error-codes/error-codes.ts'
import { RingsetError } from '../errors.ts'

/** Decodes a file that a person has saved: strict UTF-8, without its byte-order mark. */
export function fileText(
  bytes: Uint8Array,
  name: string,
  code: ErrorCode = 'CONFIG_INVALID'
): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw new RingsetError(code, `${name} is not UTF-8`, {
      file: name,
      remedy: 'Save it as UTF-8.'
    })
  }
}

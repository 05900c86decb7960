import { RingsetError } from '@ringset/base'

/** Formats an error for a check's list of examples. */
export function failureText(error: unknown): string {
  if (error instanceof RingsetError) return `${error.code}, ${error.message}`
  return error instanceof Error ? error.message : String(error)
}

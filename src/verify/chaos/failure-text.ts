import { RingsetError } from '@ringset/core/base/errors.ts'

/** An error as text for the examples of a check. */
export function failureText(error: unknown): string {
  if (error instanceof RingsetError) return `${error.code}, ${error.message}`
  return error instanceof Error ? error.message : String(error)
}

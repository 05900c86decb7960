/** Type and body of a simulated message. */
export interface SimBody {
  readonly type: number
  readonly body: Buffer
}

/**
 * Derives a body from a message number, which it starts with. Every seventh body is long, and every
 * fifth is not text.
 */
export function bodyOf(number: number): SimBody {
  const sizeBytes = number % 7 === 0 ? 60 + (number % 300) : String(number).length
  const body = Buffer.from(`${number} `.repeat(sizeBytes)).subarray(0, sizeBytes)
  return { type: number % 5 === 0 ? 1 : 0, body }
}

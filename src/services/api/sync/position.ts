import { createHmac, timingSafeEqual } from 'node:crypto'
import { RingsetError } from '../../../base/errors.ts'

/** Limit of the cursors in a position, which must fit into a header. */
export const cursorsBytesMax = 1_400

/** What a client has received beyond its stored session (ADR 222). */
export interface Position {
  /** Identifies the `SyncDevice` that has issued it. */
  readonly issuer: number
  readonly cursors: ReadonlyMap<string, number>
}

export function encodePosition(secret: string, { issuer, cursors }: Position): string {
  const text = Buffer.from(JSON.stringify([issuer, [...cursors]])).toString('base64url')
  return `${text}.${macOf(secret, text)}`
}

/** Throws BAD_REQUEST. */
export function checkPosition(given: string): void {
  if (/^[\w-]{1,1977}\.[\w-]{22}$/.test(given)) return
  throw new RingsetError('BAD_REQUEST', 'since is not from an earlier answer')
}

/** Undefined for a position of another stored session. @param given has passed `checkPosition`. */
export function decodePosition(secret: string, given: string): Position | undefined {
  const [text = '', mac = ''] = given.split('.')
  if (!timingSafeEqual(Buffer.from(mac), Buffer.from(macOf(secret, text)))) return undefined
  const [issuer, cursors] = JSON.parse(Buffer.from(text, 'base64url').toString())
  return { issuer, cursors: new Map(cursors) }
}

const macOf = (secret: string, text: string): string =>
  createHmac('sha256', secret).update(text).digest('base64url').slice(0, 22)

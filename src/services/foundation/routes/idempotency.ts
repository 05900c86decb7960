/*
 * How a retried call takes effect once. The header `Idempotency-Key` has one of two lifetimes:
 *
 * - A *key*, which the application has chosen, lasts a day.
 * - A *retry id*, which a client has generated for the attempts of one call, lasts minutes.
 *
 * Each method declares where its calls are remembered (`Retry`). What becomes an entry of a
 * conversation is deduplicated in that same entry, by the routers. Every other change leaves a
 * receipt (api/receipts.ts).
 *
 * Two kinds of request need neither, because their own effect shows that they have run. A piece of
 * a stream has an index, which the stream has passed. A join by team link has created an account;
 * its `attempt` is a credential, with which a caller without a token gets the personal link again.
 */

import { createHash } from 'node:crypto'
import { isRetryId, RingsetError, retryIdPrefix } from '@ringset/base'

/**
 * What makes it safe to retry a call.
 * - `safe`: it changes nothing that lasts, or the request itself identifies the change.
 * - `routers`: the method passes `Call.idempotency` on, and its receiver deduplicates the change.
 * - `prompt`: a prompt retry has no further effect, so only a key needs a receipt.
 * - `stored`: it leaves a receipt. An attempt that has not finished is completed by the next.
 * - `revokes`: like `stored`, but it also runs if no receipt can be stored.
 * - `once`: it leaves a receipt, and creates or sends something. So an attempt that may have had an
 *   effect is never followed by another.
 */
export type Retry = 'safe' | 'routers' | 'prompt' | 'stored' | 'revokes' | 'once'

/** Identifiers that are stable across retries of a call, on any server. */
export interface Idempotency {
  /** The value of the `Idempotency-Key` header. */
  readonly given: string
  /**
   * Derived from the method and the header. Use it where routers compare the content themselves.
   */
  readonly id: string
  /** Like `id`, but also derived from the request content. */
  readonly contentId: string
}

/** The key in an `Idempotency-Key` header. Throws BAD_REQUEST. */
export function keyInHeader(header: string | undefined): string | undefined {
  // Strip optional quotes: the IETF draft quotes the value, but most clients do not.
  const given = header?.replace(/^"(.*)"$/, '$1')
  if (given === undefined || /^[ -~]{1,255}$/.test(given)) return given
  throw new RingsetError('BAD_REQUEST', 'an Idempotency-Key must be 1 to 255 ASCII characters')
}

/** @param request in its JSON form. */
export function idempotencyOf(method: string, request: object, given: string): Idempotency {
  const prefix = isRetryId(given) ? retryIdPrefix : ''
  const id = prefix + hashOf(['api', method, given])
  return { given, id, contentId: prefix + hashOf([id, request]) }
}

export function needsReceipt(retry: Retry, { given }: Idempotency): boolean {
  return retry === 'prompt' ? !isRetryId(given) : retry !== 'safe' && retry !== 'routers'
}

export const hashOf = (parts: readonly unknown[]): string =>
  createHash('sha256').update(JSON.stringify(parts)).digest('base64url')

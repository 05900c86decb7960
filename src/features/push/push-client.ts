import type { HttpAnswer } from '@ringset/net/http'
import { retryAfterMsOf } from '@ringset/net/portable'
import type { PushPayload } from '@ringset/protocol/features'
import type { Subscription } from '@ringset/protocol/records'
import type { Outcome } from './send-queue.ts'

export const requestLimits = { timeoutMs: 10_000, answerBytes: 16 * 1024 } as const

/**
 * The result of a request to a push service. `detail` is the response status, or the reason why
 * there was no response.
 */
export interface Delivery extends Outcome {
  readonly result: 'sent' | 'ended' | 'failed'
  readonly detail: string
  readonly isTooLarge?: boolean
}

/** The protocol of one kind of push service. */
export interface PushClient {
  /** The maximum JSON size of a payload for `send`. */
  readonly payloadBytes: number
  /** Rejects with HTTP_FAILED, ADDRESS_FORBIDDEN, CONFIG_INVALID, and router errors. */
  send(subscription: Subscription, payload: PushPayload): Promise<Delivery>
  close?(): void
}

/** The client for each service. Undefined if the service's notifications are emitted as events. */
export type PushClients = Record<Subscription['service'], PushClient | undefined>

/**
 * @param hasEnded true if the service no longer knows the address.
 * @param reason the service's one-word error code.
 */
export function deliveryOf(
  { status, headers }: HttpAnswer,
  hasEnded: boolean,
  reason = ''
): Delivery {
  const answered = { detail: `status ${status} ${reason}`.trim(), isHostFault: status >= 500 }
  if (status >= 200 && status < 300) return { ...answered, result: 'sent' }
  if (hasEnded) return { ...answered, result: 'ended' }
  const isTemporary = status === 408 || status === 429 || status >= 500
  const retryAfterMs = isTemporary ? retryAfterMsOf(headers['retry-after']) : undefined
  return { ...answered, result: 'failed', retryAfterMs, isTooLarge: status === 413 }
}

/**
 * Finds the first single-word value of a field at any depth in a JSON response. Returns an empty
 * string if there is none.
 */
export function wordIn({ body }: HttpAnswer, field: string): string {
  return new RegExp(`"${field}"\\s*:\\s*"(\\w{1,64})"`).exec(body.toString())?.[1] ?? ''
}

/** A credential that all requests share. APNs and FCM both accept a token for an hour. */
export class BearerToken {
  readonly #create: () => Promise<string>
  #present: { readonly token: Promise<string>; readonly atMs: number } | undefined

  constructor(create: () => Promise<string>) {
    this.#create = create
  }

  get(wallMs: number): Promise<string> {
    if (this.#present === undefined || Math.abs(wallMs - this.#present.atMs) > renewalMs) {
      const token = this.#create()
      this.#present = { token, atMs: wallMs }
      token.catch(() => this.discard(token))
    }
    return this.#present.token
  }

  /** @param token a result of `get` that the service has refused. */
  discard(token: Promise<string>): void {
    if (this.#present?.token === token) this.#present = undefined
  }
}

/** The token renewal interval. APNs refuses renewals that are less than 20 minutes apart. */
const renewalMs = 40 * 60_000

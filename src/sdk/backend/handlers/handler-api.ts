import * as rules from '@ringset/protocol/arguments'
import { handlerLimits, isHandlerReason } from '@ringset/protocol/features'

/** A client request. The cluster has verified `uid`, and has derived `tenant` from it. */
// biome-ignore lint/suspicious/noExplicitAny: a handler may declare the type of its data.
export interface HandlerRequest<Data = any> {
  readonly name: string
  readonly uid: string
  /** The id of the device that sent the request, as chosen by the client. */
  readonly deviceId: string
  /** The id of the user's tenant, if there is one. */
  readonly tenant: string | undefined
  /** Any JSON value that the client has sent. The handler must check it. */
  readonly data: Data
  /**
   * The idempotency key, if the client has given one. It is unique only in combination with `uid`
   * and `name`.
   */
  readonly key: string | undefined
  /** This signal is aborted when the request's deadline has passed. */
  readonly signal: AbortSignal
}

/** Returns a JSON value of at most 256 KiB, or throws a `HandlerError` or `TryAgain`. */
export type Handler = (request: HandlerRequest) => unknown

export interface ServeOptions {
  /**
   * An API key with the scope `handlers` or `handlers:NAME`. Default: the client's key. An `admin`
   * credential needs none.
   */
  readonly key?: string | undefined
  /** The version of the handlers, for `ringset app canary set`. Default: `0`. */
  readonly version?: string | undefined
  /**
   * The sets whose users this instance serves. Default: all, including those that are added later.
   */
  readonly sets?: readonly string[] | undefined
  /**
   * The maximum number of concurrent handlers. Default: 1,000. One user gets a quarter of the free
   * capacity, and at most 32.
   */
  readonly concurrency?: number | undefined
  /**
   * Whether each user sticks to one instance. If false, each request goes to the instance with the
   * least load. Default: true.
   */
  readonly affinity?: boolean | undefined
}

/**
 * A handler throws this to refuse a request. The client gets HANDLER_REFUSED with `reason` and the
 * text. The details of any other error are hidden from the client.
 */
export class HandlerError extends Error {
  readonly reason: string

  /**
   * @param reason a code such as `ORDER_SHIPPED`: up to 64 letters, digits, `_`, `-` and `.`.
   * @param text the message for the client, truncated to 1,000 bytes. If empty, `reason` is used.
   */
  constructor(reason: string, text = reason) {
    super(text)
    if (typeof reason !== 'string' || !isHandlerReason(reason)) {
      throw rules.invalid('HandlerError.reason', 'up to 64 letters, digits, _, - and .', reason)
    }
    this.name = 'HandlerError'
    this.reason = reason
  }
}

/**
 * A handler throws this if it has done nothing, and the request should be retried. The instance
 * keeps no result. The client retries the request until its deadline, and then gets OVERLOADED.
 */
export class TryAgain extends Error {
  readonly afterMs: number

  /** @param afterMs the delay before the next attempt, clamped to the range 200 to 60,000. */
  constructor(afterMs = 1_000) {
    super('the handler did not process the request')
    this.name = 'TryAgain'
    this.afterMs = Math.min(Math.max(Math.ceil(Number(afterMs)) || 0, 200), handlerLimits.timeoutMs)
  }
}

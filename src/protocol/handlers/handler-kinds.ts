import {
  added,
  blob,
  bool,
  id48,
  list,
  oneOf,
  optional,
  record,
  struct,
  text,
  uint
} from '@ringset/base/encoding'
import { stableChanges, stableChangesMax } from '@ringset/routing-table/handlers'
import { kind } from '../packets/kind.ts'
import { deviceId, name, uid } from '../packets/layouts.ts'

export const handlerLimits = {
  nameBytes: 64,
  /**
   * Maximum number of handlers per instance.
   * @limit Handlers: handlers per instance → `INVALID_ARGUMENT`
   */
  names: 256,
  idBytes: 255,
  versionBytes: 32,
  /**
   * Maximum JSON size of a request and of its result.
   * @limit Handlers: size of a request's data (bytes) → `BODY_TOO_LARGE`
   */
  dataBytes: 64 * 1024,
  /** @limit Handlers: size of a result (bytes) → `HANDLER_FAILED` */
  resultBytes: 256 * 1024,
  /**
   * Maximum JSON nesting depth of a request or result. An HTTP call's body adds one level.
   * @limit Handlers: nesting depth of request data and results → `REQUEST_TOO_LARGE`; for a result
   * `HANDLER_FAILED`
   */
  depth: 31,
  /**
   * Maximum number of values in request data. An empty list or object counts twice.
   * @limit Handlers: values in the data of a request → `REQUEST_TOO_LARGE`
   */
  values: 6_000,
  /** Maximum sizes of the code and text with which a handler rejects a request. */
  reasonBytes: 64,
  textBytes: 1_000,
  /** @limit Handlers: deadline of a request (ms) → `INVALID_ARGUMENT` */
  timeoutMs: 60_000,
  /** How long an instance caches a user's results after their last request. */
  keepMs: 600_000,
  /** Fixed cost of a request against the user's budget, on top of its data and result. */
  priceBytes: 4 * 1024
} as const

/** Whether a name consists of dot-separated words, such as `orders.cancel`. */
export const isHandlerName = (given: string): boolean =>
  given.length <= handlerLimits.nameBytes && /^[\w-]+(\.[\w-]+)*$/.test(given)

/** Whether a string is a valid handler rejection code, such as `ORDER_SHIPPED`. */
export const isHandlerReason = (given: string): boolean =>
  given.length <= handlerLimits.reasonBytes && /^[\w.-]+$/.test(given)

/**
 * How an instance must treat an attempt of a request.
 * - `once`: the client has chosen no key, and no earlier attempt can have reached a handler.
 * - `recover`: an earlier attempt may have. The instance only looks up its result.
 * - `keyed`: `id` is the application's idempotency key. The instance runs the handler unless it has
 *   seen that key.
 */
const modes = ['once', 'recover', 'keyed'] as const

/**
 * The requests that an instance accepts. It declines the others, and does not record their user.
 * - `knownUser`: requests from users that the instance has served recently.
 * - `knownRequest`: requests that are running or have a cached result. No handler is started.
 */
const acceptances = ['any', 'knownUser', 'knownRequest'] as const

/**
 * The outcome of a request at an instance.
 * - `done`, `refused`, `failed`: the handler has returned, refused, or thrown another error.
 * - `busy`: nothing was done, for one of the `causes`.
 * - `stranger`: the instance declines, and has not served the user recently.
 * - `forgotten`: the instance does not know the request, and may not begin it.
 * - `reused`: the key belongs to a request with different data.
 * - `malformed`: the data is not JSON, exceeds its limits, or would change when it is parsed.
 */
const outcomes = [
  'done',
  'refused',
  'failed',
  'busy',
  'stranger',
  'forgotten',
  'reused',
  'malformed'
] as const

/**
 * The cause of an outcome.
 * - `user`, with `busy`: the user has as many running handlers as one user may have.
 * - `full`, with `busy`: the instance is at capacity. Another instance may take the request.
 * - `later`, with `busy`: the handler reported that it did nothing, or earlier runs are hung.
 * - `later`, with `failed`: a proxy has answered for an HTTP endpoint, so the result is not kept.
 * - `lost`, with `failed`: the same, and the endpoint has then failed its health check.
 * - `lost`, with `forgotten`: the connection to an HTTP endpoint was closed during the request.
 */
const causes = ['user', 'full', 'later', 'lost'] as const

/** The status that an instance reports in each offer. */
const report = record({
  /** Whether each user should stick to one instance. */
  hasAffinity: bool(),
  concurrency: uint(),
  /** Handlers that have not returned, including those whose deadline has passed. */
  running: uint(),
  /** Total runs since the instance started, and how many of them failed or timed out. */
  requests: uint(),
  failures: uint(),
  /** The number of runs with `isGuest`. It resets to 0 once their results are evicted. */
  guests: uint(),
  /** The highest `peers` value in the latest responses from the instance's gateways. */
  peers: uint()
})

const handlerName = text(handlerLimits.nameBytes)
const request = {
  name: handlerName,
  id: text(handlerLimits.idBytes),
  mode: oneOf(modes),
  timeoutMs: uint(),
  data: blob(handlerLimits.dataBytes)
}
/** If `reason` is set, the request was rejected and `data` is the message; else `data` is JSON. */
const result = { reason: text(handlerLimits.reasonBytes), data: blob(handlerLimits.resultBytes) }

/** Client requests to the operator's handlers: see docs/build/handlers.md and ADR 288. */
export const handlerKinds = {
  /** A client sends this request to its gateway. */
  REQUEST: kind(38, struct(request)),
  REQUEST_OK: kind(39, struct(result)),
  /**
   * A gateway sends this to pass a request to an instance. An API server also sends it to a
   * gateway, which responds as it would to REQUEST.
   */
  HANDLE: kind(
    40,
    struct({
      uid,
      deviceId,
      tenant: name,
      accepts: oneOf(acceptances),
      ...request,
      /** True if the request has a key, and a retry would normally go to a different instance. */
      isGuest: added(bool(), false)
    })
  ),
  HANDLE_OK: kind(
    41,
    struct({
      outcome: oneOf(outcomes, 'failed'),
      ...result,
      detail: added(
        optional(record({ cause: oneOf(causes, 'user'), retryAfterMs: uint() })),
        undefined
      )
    })
  ),
  /**
   * Sent periodically by an instance to offer its handlers to each gateway in its sets. `key` is an
   * API key, and may be empty only if the instance has an operator certificate. `startedAtMs` is
   * wall-clock time.
   */
  OFFER: kind(
    42,
    struct({
      instance: name,
      instanceId: id48(),
      startedAtMs: uint(),
      version: text(handlerLimits.versionBytes),
      names: list(handlerName, handlerLimits.names),
      key: text(1_024),
      isStopping: bool(),
      report: added(optional(report), undefined)
    })
  ),
  /**
   * Once the gateway has responded to an offer with `isStopping`, it sends HANDLE only with
   * `knownRequest`. `peers` is the number of instances that serve the offer's first handler at this
   * gateway.
   */
  OFFER_OK: kind(43, struct({ peers: added(uint(), 0) })),
  /** A gateway periodically reports the stable-version changes it needs to the arbiters. */
  STABLE_REPORT: kind(156, struct({ changes: stableChanges })),
  /** The arbiter leader asks each gateway whether each change's `from` version is gone. */
  STABLE_CHECK: kind(158, struct({ changes: stableChanges })),
  STABLE_CHECK_OK: kind(159, struct({ hasEnded: list(bool(), stableChangesMax) }))
} as const

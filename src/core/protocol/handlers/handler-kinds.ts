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
} from '#base/fields.ts'
import { kind } from '../packets/kind.ts'
import { deviceId, name, uid } from '../packets/layouts.ts'
import { stableChanges, stableChangesMax } from '../table/handlers/stable-changes.ts'

export const handlerLimits = {
  nameBytes: 64,
  /** The limit of the handlers of one instance. */
  names: 256,
  idBytes: 255,
  versionBytes: 32,
  /** The JSON of a request, and that of its result. */
  dataBytes: 64 * 1024,
  resultBytes: 256 * 1024,
  /**
   * The limit of the nesting in the JSON of a request or a result. The body of a call by HTTP has
   * one more.
   */
  depth: 31,
  /** The values in the data of a request. An empty list or object counts twice. */
  values: 6_000,
  /** The code and the text of a handler's refusal. */
  reasonBytes: 64,
  textBytes: 1_000,
  timeoutMs: 60_000,
  /** An instance keeps the results of a user for this time after the last request. */
  keepMs: 600_000,
  /** The price of a request in the budget of its user, in addition to its data and its result. */
  priceBytes: 4 * 1024
} as const

/** Whether a name consists of words with dots between them, such as `orders.cancel`. */
export const isHandlerName = (given: string): boolean =>
  given.length <= handlerLimits.nameBytes && /^[\w-]+(\.[\w-]+)*$/.test(given)

/** The code of a handler's refusal, such as `ORDER_SHIPPED`. */
export const isHandlerReason = (given: string): boolean =>
  given.length <= handlerLimits.reasonBytes && /^[\w.-]+$/.test(given)

/**
 * How an instance must treat an attempt of a request.
 * - `once`: the client has chosen no key, and no earlier attempt can have reached a handler.
 * - `recover`: an earlier attempt may have. The instance only looks up its result.
 * - `keyed`: `id` is the key of the application. The instance runs the handler unless it knows it.
 */
const modes = ['once', 'recover', 'keyed'] as const

/**
 * The requests that an instance accepts. It declines the others, and does not note their user.
 * - `knownUser`: those of a user whom it has served recently.
 * - `knownRequest`: those that it is running, or whose result it has. No handler begins.
 */
const acceptances = ['any', 'knownUser', 'knownRequest'] as const

/**
 * The outcome of a request at an instance.
 * - `done`, `refused`, `failed`: the handler has returned, refused, or thrown another error.
 * - `busy`: nothing was done, for one of the `causes`.
 * - `stranger`: the instance declines, and has not served the user recently.
 * - `forgotten`: the instance does not know the request, and may not begin it.
 * - `reused`: the key belongs to a request with other data.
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
 * - `full`, with `busy`: the instance has no room. Another one may take the request.
 * - `later`, with `busy`: the handler has said that it has done nothing, or earlier ones hang.
 * - `later`, with `failed`: a proxy has answered for an HTTP endpoint, so the result is not kept.
 * - `lost`, with `failed`: the same, and the endpoint has then failed its health check.
 * - `lost`, with `forgotten`: the connection to an HTTP endpoint has ended during the request.
 */
const causes = ['user', 'full', 'later', 'lost'] as const

/** What an instance says about itself in each offer. */
const report = record({
  /** Whether each user should stay at one instance. */
  hasAffinity: bool(),
  concurrency: uint(),
  /** Handlers that have not returned, also those whose deadline has passed. */
  running: uint(),
  /**
   * The runs since the start of the instance, and those among them that failed or missed their
   * deadline.
   */
  requests: uint(),
  failures: uint(),
  /** The number of runs with `isGuest`. It returns to 0 when their results are forgotten. */
  guests: uint(),
  /** The highest `peers` among the last answers of the instance's gateways. */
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
/** With a `reason` the handler has refused, and `data` is its text. Otherwise `data` is JSON. */
const result = { reason: text(handlerLimits.reasonBytes), data: blob(handlerLimits.resultBytes) }

/** Requests of clients to the operator's handlers: see docs/build/handlers.md and ADR 288. */
export const handlerKinds = {
  /** A client sends this request to its gateway. */
  REQUEST: kind(38, struct(request)),
  REQUEST_OK: kind(39, struct(result)),
  /**
   * A gateway passes a request to an instance. A server of the API sends it to a gateway, which
   * answers as it answers REQUEST.
   */
  HANDLE: kind(
    40,
    struct({
      uid,
      deviceId,
      tenant: name,
      accepts: oneOf(acceptances),
      ...request,
      /** The request has a key, and its retry would usually go to another instance. */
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
   * An instance offers its handlers to each gateway of its sets, repeatedly. `key`: an API key;
   * only the holder of an operator's certificate may leave it empty. `startedAtMs`: wall clock.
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
   * After the answer to an offer with `isStopping`, each HANDLE has `knownRequest`. `peers`: the
   * instances that serve the first name of the offer at this gateway.
   */
  OFFER_OK: kind(43, struct({ peers: added(uint(), 0) })),
  /** A gateway repeatedly tells the arbiters which changes of stable versions it needs. */
  STABLE_REPORT: kind(156, struct({ changes: stableChanges })),
  /** The leading arbiter asks each gateway whether the version `from` of each change has ended. */
  STABLE_CHECK: kind(158, struct({ changes: stableChanges })),
  STABLE_CHECK_OK: kind(159, struct({ hasEnded: list(bool(), stableChangesMax) }))
} as const

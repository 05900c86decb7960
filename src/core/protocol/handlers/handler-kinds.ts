import { blob, bool, id48, list, oneOf, struct, text, uint } from '#base/fields.ts'
import { kind } from '../packets/kind.ts'
import { deviceId, name, uid } from '../packets/layouts.ts'
import { admitJson } from '../work/json-shape.ts'

export const handlerLimits = {
  nameBytes: 64,
  /** Handlers of one instance. */
  names: 256,
  idBytes: 255,
  versionBytes: 32,
  /** The JSON of a request, and that of its result. */
  dataBytes: 64 * 1024,
  resultBytes: 256 * 1024,
  /** Their levels of lists and objects. The body of a call by HTTP has one more. */
  depth: 31,
  /** The code and the text of a handler's refusal. */
  reasonBytes: 64,
  textBytes: 1_000,
  timeoutMs: 60_000,
  /** The price of a request in the budget of its user, in addition to its data and its result. */
  priceBytes: 4 * 1024
} as const

/** Whether the JSON of a request or of a result has too many levels. */
export function isTooDeep(json: string): boolean {
  try {
    admitJson(json, { values: Number.POSITIVE_INFINITY, depth: handlerLimits.depth })
    return false
  } catch {
    return true
  }
}

/** Words with dots between them, such as `orders.cancel`. */
export const isHandlerName = (given: string): boolean =>
  given.length <= handlerLimits.nameBytes && /^[\w-]+(\.[\w-]+)*$/.test(given)

/** The code of a handler's refusal, such as `ORDER_SHIPPED`. */
export const isHandlerReason = (given: string): boolean =>
  given.length <= handlerLimits.reasonBytes && /^[\w.-]+$/.test(given)

/**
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
 * - `done`, `refused`, `failed`: the handler has returned, refused, or thrown another error.
 * - `busy`: the instance runs its largest number of requests, in total or of this user.
 * - `stranger`: it declines, and has not served the user recently.
 * - `forgotten`: it does not know the request, and may not begin it.
 * - `reused`: the key belongs to a request with other data.
 * - `malformed`: the data is not JSON, or has too many levels.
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
  /** From a client to its gateway. */
  REQUEST: kind(38, struct(request)),
  REQUEST_OK: kind(39, struct(result)),
  /**
   * From a gateway to an instance. A server of the API sends it to a gateway, which answers as it
   * answers REQUEST.
   */
  HANDLE: kind(
    40,
    struct({ uid, deviceId, tenant: name, accepts: oneOf(acceptances), ...request })
  ),
  HANDLE_OK: kind(41, struct({ outcome: oneOf(outcomes, 'failed'), ...result })),
  /**
   * From an instance to each gateway of its sets, repeatedly. `key`: an API key; only the holder
   * of an operator's certificate may leave it empty. `startedAtMs`: wall clock.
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
      isStopping: bool()
    })
  ),
  /** After the answer to an offer with `isStopping`, each HANDLE has `knownRequest`. */
  OFFER_OK: kind(43, struct({}))
} as const

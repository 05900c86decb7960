/*
 * The only path from a back-end method to the routers. A method can send requests only through the
 * `Call` that `CallPath.run` gives it, so none can ignore `signal` or `timeoutMs`, bypass
 * backpressure, or be missing from traces.
 *
 * A request waits for the first routing table, then for its turn (backlog.ts), and then is handed
 * to the route client. `timeoutMs` covers all of that, for all requests of the call. Without it,
 * each request has the client's `deadlineMs`, which is paused while the request waits for a set
 * that is serving earlier ones.
 */

import type { TracingChannel } from 'node:diagnostics_channel'
import { errorCodes, RingsetError } from '@ringset/base'
import * as rules from '@ringset/protocol/arguments'
import type { AnswerKind, PayloadOf, RequestKind } from '@ringset/protocol/packets'
import {
  outageError,
  type RequestOptions,
  type RouteClient,
  type RouteEnv
} from '@ringset/route-client'
import type { TableView } from '@ringset/routing-table'
import { callFields } from '../../client/client-arguments.ts'
import { aborted, refuseIfAborted } from '../../client/client-ended.ts'
import type { CallOptions } from '../../client/message-api.ts'
import { onAbort, unlessAborted } from '../../client/promises.ts'
import type { Backlog, RoutingKey } from './backlog.ts'

/** The options of every call of a back end. */
export interface BackendCallOptions extends CallOptions {
  /**
   * If true, the call waits while its set is down, until `timeoutMs` (by default a day). Otherwise
   * it fails at once, with SET_UNAVAILABLE or SET_INTERRUPTED.
   */
  readonly waitForSet?: boolean | undefined
}

export const backendCallOptions = rules.fields({
  ...callFields,
  waitForSet: rules.optional(rules.flag)
})

/** The message of the tracing channel `ringset:logic-client`. */
export interface TracedCall {
  /** The method name, such as `append` or `group.dissolve`. */
  readonly method: string
  /** Set when the call has resolved. */
  readonly result?: unknown
  /** Set when the call has rejected. */
  readonly error?: unknown
}

/** How a back end's calls reach the routers. */
export interface BackendLink {
  readonly env: RouteEnv
  readonly route: RouteClient
  /** Default timeout for a request, including all retries. */
  readonly deadlineMs: number
  /**
   * `backlog` and `tracing` are unset inside a node, where services are rate-limited by `charge`
   * and report their own metrics.
   */
  readonly backlog?: Backlog
  readonly tracing?: TracingChannel<TracedCall>
  /** Resolves when there is a routing table. */
  ready(timeoutMs: number): Promise<void>
  isClosed(): boolean
  /**
   * Charges a request to the caller on whose behalf a service acts, and may delay it. Only the link
   * in a node has this method.
   */
  charge?<T>(
    isMessage: boolean,
    send: (meter?: Payer['meter'], isCrowded?: Payer['isCrowded']) => Promise<T>
  ): Promise<T>
}

/** The options of a request that depend on the caller who is charged for it. */
type Payer = Pick<RequestOptions<RequestKind>, 'meter' | 'isCrowded'>

export type Answer<K extends RequestKind> = PayloadOf<AnswerKind<K>>
type Send<K extends RequestKind> = (options: RequestOptions<K>) => void

/**
 * The maximum number of pending calls. Above it, calls are rejected with OVERLOADED.
 * @limit SDK and chat page: open calls per LogicClient → `OVERLOADED`
 */
const maxCalls = 100_000
/**
 * Extra time for the route client to report a timeout first, since its error includes the cause.
 */
const graceMs = 50
/** The default timeout of a call that waits for its set. */
const waitMs = 86_400_000
/** How often a queued call checks whether its set is down. */
const outageCheckMs = 1_000
const timerMaxMs = 2 ** 31 - 1

export function closedError(): RingsetError {
  return new RingsetError('CANCELLED', 'the client is closed')
}

/** Runs one back end's calls. */
export class CallPath {
  readonly #link: BackendLink
  #calls = 0

  constructor(link: BackendLink) {
    this.#link = link
  }

  run<T>(method: string, options: unknown, body: (call: Call) => Promise<T>): Promise<T> {
    const { tracing } = this.#link
    const run = () => this.#run(method, options, body)
    return tracing?.hasSubscribers ? tracing.tracePromise(run, { method }) : run()
  }

  async #run<T>(method: string, given: unknown, body: (call: Call) => Promise<T>): Promise<T> {
    const options: BackendCallOptions =
      given === undefined ? {} : backendCallOptions(given, `${method}.options`)
    const { signal } = options
    refuseIfAborted(signal)
    if (this.#calls >= maxCalls) {
      throw new RingsetError('OVERLOADED', `${maxCalls} calls are already in progress`)
    }
    this.#calls++
    try {
      return await unlessAborted(body(new Call(this.#link, options)), signal)
    } finally {
      this.#calls--
    }
  }
}

/** One call of a method. It may consist of several requests. */
export class Call {
  readonly signal: AbortSignal | undefined
  /** Runs as soon as a request fails, before the requests that wait behind it can be sent. */
  onFailure: ((error: unknown) => void) | undefined
  readonly #link: BackendLink
  readonly #deadlineAtMs: number | undefined
  readonly #waitsForSet: boolean | undefined

  constructor(link: BackendLink, options: BackendCallOptions) {
    const { signal, waitForSet, timeoutMs = waitForSet ? waitMs : undefined } = options
    this.#waitsForSet = waitForSet
    this.#link = link
    this.signal = signal
    this.#deadlineAtMs = timeoutMs && performance.now() + timeoutMs
  }

  /**
   * The time remaining for one step of this call.
   * @param sinceMs the step's start time.
   */
  leftMs(sinceMs = performance.now()): number {
    return (this.#deadlineAtMs ?? sinceMs + this.#link.deadlineMs) - performance.now()
  }

  /** Returns the newest routing table, waiting if none has arrived yet. */
  async table(): Promise<TableView> {
    await this.#link.ready(this.leftMs())
    return this.#link.env.table()
  }

  /**
   * Sends a request to the set that owns `key`.
   * @param spansSlots see `RequestOptions`.
   */
  request<K extends RequestKind>(
    key: RoutingKey,
    kind: K,
    payload: PayloadOf<K>,
    spansSlots = false
  ): Promise<Answer<K>> {
    const target = typeof key === 'number' ? { slot: key } : { key }
    return this.start<K>([key], options =>
      this.#link.route.request(target, kind, payload, { ...options, spansSlots })
    )
  }

  /** Like `request`, for a helper of the route client that sends to the sets of `keys`. */
  start<K extends RequestKind>(
    keys: readonly RoutingKey[],
    send: Send<K>,
    isMessage = false
  ): Promise<Answer<K>> {
    const run = async (
      meter?: Payer['meter'],
      isCrowded?: Payer['isCrowded']
    ): Promise<Answer<K>> => {
      const sinceMs = performance.now()
      await this.#link.ready(this.leftMs())
      if (this.signal?.aborted) throw aborted(this.signal)
      return await this.#inTurn(keys, send, sinceMs, { meter, isCrowded })
    }
    return this.#link.charge?.(isMessage, run) ?? run()
  }

  #setsOf(keys: readonly RoutingKey[]): (string | undefined)[] {
    const view = this.#link.env.table()
    return keys.map(key => view.owner(typeof key === 'number' ? key : view.slotOf(key))?.setId)
  }

  /** Returns SET_UNAVAILABLE if the sets of all these keys are down. */
  #outageOf(keys: readonly RoutingKey[]): RingsetError | undefined {
    const sets = this.#setsOf(keys)
    const isDown = sets.every(set => set !== undefined && this.#link.route.isDown(set))
    return isDown && sets[0] !== undefined ? outageError(sets[0]) : undefined
  }

  #notStarted(keys: readonly RoutingKey[]): RingsetError {
    const code = this.#link.route.reasonForQueue(this.#setsOf(keys)[0])
    return new RingsetError(code, 'the call timed out before its request could be sent')
  }

  #inTurn<K extends RequestKind>(
    keys: readonly RoutingKey[],
    send: Send<K>,
    sinceMs: number,
    payer: Payer
  ): Promise<Answer<K>> {
    return new Promise((resolve, reject) => {
      const place = this.#link.backlog?.placeOf(keys)
      const signal = { aborted: false }
      let startedMs: number | undefined
      let timer: NodeJS.Timeout | undefined
      let withdraw: (() => void) | undefined
      const clockStartMs = () => startedMs ?? Math.max(sinceMs, place?.lane.servedAtMs ?? 0)
      const unwatch = onAbort(this.signal, error => fail(error))
      const end = (): void => {
        signal.aborted = true
        clearTimeout(timer)
        unwatch()
      }
      const fail = (error: unknown): void => {
        if (!signal.aborted) this.onFailure?.(error)
        end()
        withdraw?.()
        reject(error)
      }
      // The request may wait behind others with later deadlines, so it needs a timer of its own.
      const checkTime = (): void => {
        const leftMs = Math.ceil(this.leftMs(clockStartMs()) + graceMs)
        const isQueued = startedMs === undefined
        // Calls that wait for their set may fill the lane, so the others must fail fast here.
        const failsFast = isQueued && !this.#waitsForSet
        const outage = isQueued && (failsFast || leftMs <= 0) ? this.#outageOf(keys) : undefined
        if (outage !== undefined) fail(outage)
        else if (leftMs <= 0) fail(isQueued ? this.#notStarted(keys) : new RingsetError('TIMEOUT'))
        else timer = setTimeout(checkTime, Math.min(leftMs, failsFast ? outageCheckMs : timerMaxMs))
      }
      const start = (done?: (isServed: boolean) => void): void => {
        startedMs = clockStartMs()
        const onDone: RequestOptions<K>['onDone'] = given => {
          // A node's services answer clients, which know an interruption only as TIMEOUT.
          const result = place && isInterruption(given) ? interrupted(given) : given
          const isError = result instanceof RingsetError
          if (isError && !signal.aborted) this.onFailure?.(result)
          end()
          if (isError) reject(result)
          else resolve((result as { payload: unknown }).payload as Answer<K>)
          done?.(!isError || isDecision(result))
        }
        try {
          const deadlineMs = this.leftMs(startedMs)
          if (this.#link.isClosed()) throw closedError()
          if (deadlineMs <= 0) throw this.#notStarted(place ? keys : [])
          send({ ...payer, deadlineMs, signal, waitsForSet: this.#waitsForSet, onDone })
        } catch (error) {
          fail(error)
          done?.(false)
        }
      }
      if (place === undefined) return start()
      try {
        withdraw = place.lane.add(place.key, start)
        if (!signal.aborted) checkTime()
      } catch (error) {
        fail(error)
      }
    })
  }
}

/** Whether an error is a router's non-retryable rejection, which shows that its set is serving. */
const isDecision = ({ code, outcome }: RingsetError): boolean =>
  outcome === 'not-done' && !errorCodes[code].retry

/** Whether a request has failed fast after an unanswered attempt, because its set is down. */
const isInterruption = (result: unknown): result is RingsetError =>
  result instanceof RingsetError && result.code === 'TIMEOUT' && result.facts.set !== undefined

function interrupted({ facts }: RingsetError): RingsetError {
  const outage = outageError(`${facts.set}`)
  return new RingsetError('SET_INTERRUPTED', outage.message, outage.facts)
}

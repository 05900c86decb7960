import { errorCodes, type Metrics, RingsetError } from '@ringset/base'
import type { RoleEnv } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { LogicCaller, LogicResult } from '../requests/logic-caller.ts'
import type { Connection } from './connection.ts'

/** Maximum number of stored unregistered routes. */
const recentMax = 10_000
/** Maximum number of routes that are waiting for a retry. */
const waitingMax = 100_000
/** Maximum number of simultaneous retries. */
const retriesMax = 16
/** A REGISTER this slow may have been retried, so a duplicate may still be in flight. */
const doubtMs = 300
/** Any duplicate is assumed to have arrived after this time. */
const copyMs = 10_000

/**
 * The connection fields that UNREGISTER needs. A whole `Connection` would also keep its queues in
 * memory.
 */
type Registration = Pick<Connection, 'connId' | 'uid' | 'route'>

/**
 * Registers each connection's route, and unregisters it when the connection closes, retrying until
 * the set acknowledges. Otherwise the user would be shown online until the gateway stops.
 */
export class RouteCloser {
  readonly #caller: LogicCaller
  readonly #metrics: Metrics
  readonly #nowMs: () => number
  readonly #deadlineMs: number
  readonly #recent = new Map<number, Registration>()
  /** The routes waiting for an UNREGISTER retry, oldest first. */
  readonly #waiting = new Set<Registration>()
  /** Per connection, the time until which a duplicate REGISTER may arrive. */
  readonly #copies = new WeakMap<Registration, number>()
  /** Closed connections with a possible duplicate, oldest first. They are unregistered again. */
  readonly #doubtful = new Set<Registration>()
  #retries = 0

  constructor(caller: LogicCaller, env: RoleEnv, deadlineMs: number) {
    this.#caller = caller
    this.#metrics = env.metrics
    this.#nowMs = () => env.nowMs()
    this.#deadlineMs = deadlineMs
  }

  /**
   * Registers a connection's route. `issuedAtMs` is the connect token's issue time.
   * @param deadlineMs the timeout. Defaults to the regular request timeout.
   */
  open(
    connection: Connection,
    { issuedAtMs, accountId, highWaterMark }: Omit<PayloadOf<'REGISTER'>, 'uid' | 'route'>,
    onDone: (result: LogicResult<'REGISTER'>) => void,
    deadlineMs = this.#deadlineMs
  ): void {
    const { uid, route } = connection
    const sinceMs = this.#nowMs()
    const payload = { uid, route: route!, issuedAtMs, accountId, highWaterMark }
    this.#caller.request('REGISTER', payload, deadlineMs, result => {
      const nowMs = this.#nowMs()
      if (nowMs - sinceMs >= doubtMs) this.#copies.set(connection, nowMs + copyMs)
      onDone(result)
    })
  }

  close(connection: Registration): void {
    this.#ask(connection, () => {})
  }

  /**
   * Unregisters a route again if the router still has it. This happens when a delayed duplicate of
   * REGISTER arrives after UNREGISTER.
   */
  closeAgain(connId: number): void {
    const connection = this.#recent.get(connId)
    if (connection === undefined) return
    this.#recent.delete(connId)
    this.close(connection)
  }

  /** Drops all state when the gateway gets a new id. The old routes expired with the old lease. */
  forget(): void {
    this.#recent.clear()
    this.#waiting.clear()
    this.#doubtful.clear()
  }

  tick(): void {
    if (this.#doubtful.size + this.#waiting.size === 0) return
    for (const connection of this.#doubtful) {
      if (this.#nowMs() < this.#copies.get(connection)!) break
      this.#doubtful.delete(connection)
      this.#waiting.add(connection)
    }
    let free = retriesMax - this.#retries
    for (const connection of this.#waiting) {
      if (free-- <= 0) return
      this.#waiting.delete(connection)
      this.#retries++
      this.#ask(connection, () => this.#retries--)
    }
  }

  #ask(connection: Registration, onDone: () => void): void {
    const { connId, uid, route } = connection
    this.#caller.request('UNREGISTER', { uid, route: route! }, this.#deadlineMs, result => {
      onDone()
      const failed = result instanceof RingsetError
      if (failed) this.#metrics.count('transfer_close_failures_total')
      if (failed && errorCodes[result.code].retry) {
        this.#waiting.add(connection)
        if (this.#waiting.size > waitingMax) dropFirst(this.#waiting)
      } else {
        if (this.#nowMs() < (this.#copies.get(connection) ?? 0)) this.#doubtful.add(connection)
        if (this.#doubtful.size > recentMax) dropFirst(this.#doubtful)
        this.#recent.set(connId, { connId, uid, route })
        if (this.#recent.size > recentMax) dropFirst(this.#recent)
      }
    })
  }
}

function dropFirst<K>(kept: Map<K, unknown> | Set<K>): void {
  const [first] = kept.keys()
  if (first !== undefined) kept.delete(first)
}

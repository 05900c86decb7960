/*
 * Turns what devices and back ends observe into the `register`, `unregister` and `lookup`
 * operations of a history. A device knows that its route exists once it is connected, but finds out
 * late when the route is removed: its gateway may have lost the lease, or its slot may have moved.
 * So the `unregister` of a connection spans from the last time when the route was known to be valid
 * until the disconnect. That is known only afterwards, which is why the lines are written at the
 * end.
 *
 * The resulting check does not depend on timing. A lookup must return each connected device, unless
 * the connection is about to end, and then no later lookup may return it. The route of a
 * disconnected device may linger, and is left out: deadlines cover that.
 */

import { getOrInsert } from '@ringset/base/collections'
import type { LineType } from './history.ts'

/** A route in the result of a lookup. */
export interface SeenRoute {
  readonly deviceId: string
  readonly transferId: string
  readonly connSeq: number
}

/** A device's connection. Its step numbers order it relative to the recorder's other events. */
interface Connection {
  readonly device: string
  readonly isOwn: (route: SeenRoute) => boolean
  readonly openedStep: number
  validStep: number
  closedStep?: number
}

interface Lookup {
  readonly askedStep: number
  readonly answeredStep: number
  readonly atMs: number
  readonly routes: readonly { readonly device: string; readonly connection: string }[]
}

interface User {
  readonly connections: Connection[]
  readonly open: Map<string, Connection>
  readonly lookups: Lookup[]
  changedStep: number
}

type Line = readonly [step: number, process: string, type: LineType, f: string, value: unknown]

interface History {
  add(process: string, type: LineType, f: string, key: string, value: unknown): void
}

/** Records the connections of devices and the results of lookups, for the `presence` check. */
export class PresenceRecorder {
  readonly #users = new Map<string, User>()
  #step = 0

  /** @param isOwn whether a route of this device belongs to this connection. */
  connected(uid: string, device: string, isOwn: Connection['isOwn']): void {
    this.disconnected(uid, device)
    const user = getOrInsert(
      this.#users,
      uid,
      (): User => ({ connections: [], open: new Map(), lookups: [], changedStep: 0 })
    )
    user.changedStep = ++this.#step
    const connection = { device, isOwn, openedStep: this.#step, validStep: this.#step }
    user.connections.push(connection)
    user.open.set(device, connection)
  }

  disconnected(uid: string, device: string): void {
    const user = this.#users.get(uid)
    const connection = user?.open.get(device)
    if (user === undefined || connection === undefined) return
    user.changedStep = ++this.#step
    connection.closedStep = this.#step
    user.open.delete(device)
  }

  /**
   * Call after recovery, to record that connections that are still open never lost their routes.
   */
  confirm(): void {
    this.#step++
    for (const { open } of this.#users.values()) {
      for (const connection of open.values()) connection.validStep = this.#step
    }
  }

  /**
   * Begins a lookup, and returns the function that records its result for one user.
   * @param atMs the time of the lookup, which helps a reader find the fault.
   */
  lookup(atMs: number): (uid: string, routes: readonly SeenRoute[]) => void {
    const askedStep = ++this.#step
    return (uid, seen) => {
      const user = this.#users.get(uid)
      // Skip the lookup if a device connected or disconnected meanwhile, because either result
      // would be correct.
      if (user === undefined || user.changedStep > askedStep) return
      const routes = seen.flatMap(route => {
        const own = user.open.get(route.deviceId)
        return own?.isOwn(route) ? routeOf(own) : []
      })
      // In a run of equal results, only the first and the last can violate the model.
      const isRepeat = (earlier: Lookup | undefined): boolean =>
        earlier !== undefined &&
        earlier.askedStep > user.changedStep &&
        JSON.stringify(earlier.routes) === JSON.stringify(routes)
      if (isRepeat(user.lookups.at(-1)) && isRepeat(user.lookups.at(-2))) user.lookups.pop()
      user.lookups.push({ askedStep, answeredStep: ++this.#step, atMs, routes })
    }
  }

  /**
   * Appends the operations of each user who was looked up, and forgets them.
   * @param startMs the time origin for the lookup timestamps.
   */
  writeTo(history: History, startMs = 0): void {
    for (const [uid, user] of this.#users) {
      if (user.lookups.length === 0) continue
      const lines = [...linesOf(user, startMs)].sort((a, b) => a[0] - b[0])
      for (const [, process, type, f, value] of lines) {
        history.add(process, type, f, uid, value)
      }
    }
    this.#users.clear()
  }
}

function routeOf({ device, openedStep }: Connection): Lookup['routes'][number] {
  return { device, connection: `connection-${openedStep}` }
}

function* linesOf({ connections, lookups }: User, startMs: number): Generator<Line> {
  for (const connection of connections) {
    const { openedStep, validStep, closedStep } = connection
    const route = routeOf(connection)
    const process = route.connection
    yield [openedStep, process, 'invoke', 'register', { ...route, connSeq: openedStep }]
    yield [openedStep, process, 'ok', 'register', null]
    yield [validStep, process, 'invoke', 'unregister', route]
    if (closedStep !== undefined) yield [closedStep, process, 'ok', 'unregister', { removed: true }]
  }
  for (const { askedStep, answeredStep, atMs, routes } of lookups) {
    yield [askedStep, `lookup-${answeredStep}`, 'invoke', 'lookup', null]
    yield [
      answeredStep,
      `lookup-${answeredStep}`,
      'ok',
      'lookup',
      { routes, atMs: Math.round(atMs - startMs) }
    ]
  }
}

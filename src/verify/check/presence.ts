import type { Model, Operation } from './linearizability.ts'
import type { LookupResult, RegisterRequest, UnregisterRequest } from './values.ts'

export type PresenceInput =
  | ({ readonly kind: 'register' } & RegisterRequest)
  | ({ readonly kind: 'unregister'; readonly removed: boolean } & UnregisterRequest)
  | ({ readonly kind: 'lookup' } & LookupResult)

type Route = RegisterRequest

/** The routes of one user by device. `key` represents them as text. */
interface Routes {
  readonly byDevice: ReadonlyMap<string, Route>
  readonly key: string
  /** The result of a lookup. */
  readonly view: string
}

/**
 * The presence of one user. `register` replaces the device's connection with the same or a lower
 * connSeq, and the other device of its class if the class allows only one. `unregister` removes
 * exactly its connection. `lookup` returns all routes at one time. A successful register has become
 * the route. An unregister with `removed: false` may have removed it in an earlier attempt.
 */
export function preparePresence(operations: readonly Operation<PresenceInput>[]): {
  readonly operations: readonly Operation<PresenceInput>[]
  readonly model: Model<Routes, PresenceInput>
} {
  const chains = new Map<string, number>()
  const prepared: Operation<PresenceInput>[] = []
  for (const operation of [...operations].sort((a, b) => a.call - b.call)) {
    if (Number.isFinite(operation.return)) prepared.push(operation)
    else if (operation.input.kind !== 'lookup') {
      // Equal operations of unknown outcome are interchangeable.
      const same = JSON.stringify(operation.input)
      const chain = chains.get(same) ?? chains.size
      chains.set(same, chain)
      prepared.push({ ...operation, chain })
    }
  }
  return { operations: prepared, model: presence }
}

const presence: Model<Routes, PresenceInput> = {
  initial: routesOf(new Map()),
  step(routes, input) {
    switch (input.kind) {
      case 'lookup':
        return routes.view === viewOf(input.routes) ? routes : undefined
      case 'unregister': {
        const current = routes.byDevice.get(input.device)
        if (current?.connection !== input.connection) return input.removed ? undefined : routes
        const left = new Map(routes.byDevice)
        left.delete(input.device)
        return routesOf(left)
      }
      case 'register': {
        const current = routes.byDevice.get(input.device)
        if (current !== undefined && current.connSeq > input.connSeq) return undefined
        const next = new Map(routes.byDevice)
        if (input.class === 'mobile' || input.class === 'desktop') {
          for (const [device, other] of next) if (other.class === input.class) next.delete(device)
        }
        return routesOf(next.set(input.device, input))
      }
    }
  },
  key: routes => routes.key,
  staysIdle: input => input.kind === 'lookup',
  show(input) {
    if (input.kind === 'lookup')
      return `lookup${timeText(input)} → [${viewOf(input.routes).replaceAll('\n', ' ')}]`
    return `${input.kind} ${input.device} ${input.connection}`
  },
  explain: missedConnection
}

/**
 * Finds a lookup that lacks a connection which a later lookup returns. The search accepts the wrong
 * lookup, because the connection might have ended, and would blame the correct one after it.
 */
function missedConnection(operations: readonly Operation<PresenceInput>[]): string | undefined {
  const lookups = operations.flatMap(({ input, ...lines }) =>
    input.kind === 'lookup' ? { ...input, ...lines } : []
  )
  const registers = operations.flatMap(({ input, ...lines }) =>
    input.kind === 'register' ? { ...input, ...lines } : []
  )
  for (const { device, connection, return: registered } of registers) {
    const isSame = (route: LookupResult['routes'][number]): boolean =>
      route.device === device && route.connection === connection
    // A connection that is registered again may be absent in between.
    if (registers.filter(isSame).length > 1) continue
    const wrong = lookups.find(({ call, routes }) => call > registered && !routes.some(isSame))
    const later =
      wrong && lookups.find(({ call, routes }) => call > wrong.return && routes.some(isSame))
    if (wrong === undefined || later === undefined) continue
    return `the lookup${timeText(wrong)} (line ${wrong.return}) lacks the connected device ${device}; the lookup${timeText(later)} (line ${later.return}) returns the same connection`
  }
  return undefined
}

function timeText({ atMs }: LookupResult): string {
  return atMs === undefined ? '' : ` at ${(atMs / 1_000).toFixed(1)} s`
}

function routesOf(byDevice: ReadonlyMap<string, Route>): Routes {
  const routes = [...byDevice.values()]
  const lines = routes.map(
    route => `${route.device}\n${route.connection}\n${route.connSeq}\n${route.class ?? ''}`
  )
  return { byDevice, key: lines.sort().join('\n'), view: viewOf(routes) }
}

function viewOf(routes: LookupResult['routes']): string {
  return routes
    .map(route => `${route.device}\n${route.connection}`)
    .sort()
    .join('\n')
}

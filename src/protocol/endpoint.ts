/**
 * The name of a role instance, unique in the cluster: `transfer/t1`, `logic/l1`, `router/s1/2`
 * (set, replica), `arbiter/1`, `entry/e1`, `observer/n1` and `balancer/n1` (node), `client/…` (a
 * logic client on its link). The host resolves it to an address.
 */
export type EndpointId = string

export const routerEndpoint = (setId: string, replicaId: number): EndpointId =>
  `router/${setId}/${replicaId}`
export const arbiterEndpoint = (replicaId: number): EndpointId => `arbiter/${replicaId}`
export const transferEndpoint = (id: string): EndpointId => `transfer/${id}`
export const logicEndpoint = (id: string): EndpointId => `logic/${id}`
export const entryEndpoint = (id: string): EndpointId => `entry/${id}`
/** The endpoint of a node's observer. */
export const observerEndpoint = (nodeId: string): EndpointId => `observer/${nodeId}`
/** The per-node endpoint that asks gateways for their load. */
export const balancerEndpoint = (nodeId: string): EndpointId => `balancer/${nodeId}`
/** The per-node endpoint that asks other nodes for their control addresses. */
export const directoryEndpoint = (nodeId: string): EndpointId => `directory/${nodeId}`
/** The endpoint that sends push notifications, on each node with an entry point. */
export const pushEndpoint = (nodeId: string): EndpointId => `push/${nodeId}`

/**
 * Whether an endpoint id denotes an HTTP endpoint with handlers. Such ids exist only within a
 * gateway.
 */
export const isHttpEndpoint = (id: EndpointId): boolean => id.startsWith('endpoint/')

/** A role in a process layout. */
export type PlannedRole =
  | { readonly role: 'router'; readonly set: string; readonly replica: number }
  | { readonly role: 'arbiter'; readonly replica: number }
  | { readonly role: 'transfer' | 'logic' | 'entry' | 'api'; readonly id: string }

export function endpointOf(plan: PlannedRole): EndpointId {
  switch (plan.role) {
    case 'router':
      return routerEndpoint(plan.set, plan.replica)
    case 'arbiter':
      return arbiterEndpoint(plan.replica)
    case 'transfer':
      return transferEndpoint(plan.id)
    case 'logic':
      return logicEndpoint(plan.id)
    case 'entry':
      return entryEndpoint(plan.id)
    case 'api':
      return `api/${plan.id}`
  }
}

/**
 * The principal on whose behalf a request runs (ADR 209). A link authenticates the endpoint of each
 * packet, and each endpoint has one actor type.
 * - `user`: the user that the request names, with that user's permissions, bans and quotas.
 * - `backend`: an application or an operator, with all permissions.
 * - `node`: a role that maintains the cluster. It has no permission to bypass the limits of users.
 */
export type Actor = 'user' | 'backend' | 'node'

const actors = {
  logic: 'user',
  /** A `LogicClient`. */
  client: 'backend',
  /** Node services and operator commands. */
  control: 'backend',
  router: 'node',
  transfer: 'node',
  arbiter: 'node',
  observer: 'node',
  push: 'node'
} as const satisfies Record<string, Actor>

export type SenderKind = keyof typeof actors

const actorByKind: ReadonlyMap<string, Actor> = new Map(Object.entries(actors))

/** Whether an endpoint is of this kind. */
export function isFrom(endpoint: EndpointId, kind: SenderKind): boolean {
  return endpoint.startsWith(kind) && endpoint[kind.length] === '/'
}

export function isRouterOf(endpoint: EndpointId, setId: string): boolean {
  return endpoint.startsWith(`router/${setId}/`)
}

/** Returns an endpoint's actor type, or undefined if it has no permissions at a router. */
export function actorOf(endpoint: EndpointId): Actor | undefined {
  const slash = endpoint.indexOf('/')
  return slash < 0 ? undefined : actorByKind.get(endpoint.slice(0, slash))
}

/** Whether an endpoint is exempt from per-user limits. */
export const isBackEnd = (endpoint: EndpointId): boolean => actorOf(endpoint) === 'backend'

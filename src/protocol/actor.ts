import type { EndpointId } from './endpoint.ts'

/**
 * For whom a request acts (ADR 209). A link authenticates the endpoint of each packet, and an
 * endpoint acts in one way only.
 * - `user`: the user that the request names, with that user's rights, bans and quotas.
 * - `backend`: an application or an operator, with all rights.
 * - `node`: a role that maintains the cluster. It has no right to bypass the limits of users.
 */
export type Actor = 'user' | 'backend' | 'node'

const actors = {
  logic: 'user',
  /** A `LogicClient`. */
  client: 'backend',
  /** The services of a node, and the commands of operators. */
  control: 'backend',
  router: 'node',
  transfer: 'node',
  arbiter: 'node',
  observer: 'node',
  push: 'node'
} as const satisfies Record<string, Actor>

export type SenderKind = keyof typeof actors

const senderKinds = Object.keys(actors) as SenderKind[]

/** Whether an endpoint is of this kind. */
export function isFrom(endpoint: EndpointId, kind: SenderKind): boolean {
  return endpoint.startsWith(kind) && endpoint[kind.length] === '/'
}

/** Undefined for an endpoint that has no rights at a router. */
export function actorOf(endpoint: EndpointId): Actor | undefined {
  for (const kind of senderKinds) if (isFrom(endpoint, kind)) return actors[kind]
  return undefined
}

/** Whether an endpoint is exempt from the limits of users. */
export const isBackEnd = (endpoint: EndpointId): boolean => actorOf(endpoint) === 'backend'

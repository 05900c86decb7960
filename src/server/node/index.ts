/** The interface of a node: the process that runs roles and services. */

export { refuseDeletion } from './control/deleting-settings.ts'
export { replicaStatus } from './control/node-report.ts'
export type { RouteHandler } from './control/route-handler.ts'
export { arbiterFounders, bootstrapPlan } from './founders.ts'
export type { NodeParts } from './node-parts.ts'
export { runRelay } from './relay/run-relay.ts'
export { runNode } from './run-node.ts'
export type { Administration } from './services/administration.ts'
export { allowedPages, type StartConsole } from './services/entry-points.ts'
export { arbiterGroup, routerGroup } from './sole-groups.ts'
export { cachedTableIn } from './table-cache.ts'
export { tuneV8 } from './v8-flags.ts'

/** The parts of a running node that the console uses. */

export { refuseDeletion } from '../control/deleting-settings.ts'
export type { RouteHandler } from '../control/route-handler.ts'
export type { NodeParts } from '../node-parts.ts'
export type { Administration } from '../services/administration.ts'
export { allowedPages, type StartConsole } from '../services/entry-points.ts'

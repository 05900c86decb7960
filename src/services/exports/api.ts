/** The server API. */

export { startApiServer } from '../api/api.ts'
export { Dispatcher, hasEffects, type PlannedCall, pathOf } from '../api/dispatcher.ts'
export { emptyExample, type Given, newUserAfter, userExample } from '../api/example.ts'
export { eventsPath } from '../api/http-transport.ts'
export {
  type AnyMethod,
  type ApiExtension,
  type ApiFiles,
  type ApiPorts,
  auditAs,
  type Call,
  inRange,
  type Methods,
  oneOf,
  ownsItem,
  requireIsolation,
  requireScope,
  sessionAt
} from '../api/method.ts'
export { loadMethods, type MethodTable } from '../api/methods/methods.ts'
export { actorFieldOf, fieldsWith, place } from '../api/names.ts'
export { listPage } from '../api/page-token.ts'
export { statusCodes } from '../api/problem.ts'
export { SyncDevices } from '../api/sync/sync.ts'
export { jsonOf, requestOfJson } from '../api/wire.ts'

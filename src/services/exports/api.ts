/** The server API. */

export { startApiServer } from '../api/api.ts'
export { Dispatcher, hasEffects, type PlannedCall, pathOf } from '../api/dispatcher.ts'
export { eventsPath } from '../api/http-transport.ts'
export {
  type ApiExtension,
  type ApiFiles,
  type ApiPorts,
  type Call,
  inRange,
  type Methods,
  namesAt,
  oneOf,
  ownsItem,
  requireIsolation,
  requireScope,
  sessionAt,
  type UserRule
} from '../api/method.ts'
export { loadMethods, type MethodTable } from '../api/methods/methods.ts'
export { onBehalf } from '../api/methods/on-behalf.ts'
export { listPage } from '../api/page-token.ts'
export { statusCodes } from '../api/problem.ts'
export { SyncDevices } from '../api/sync/sync.ts'
export { jsonOf, requestOfJson } from '../api/wire.ts'

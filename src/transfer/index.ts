/** The interface of the gateway role, for the process that runs it. */

export { pageBytes } from './delivery/pushes.ts'
export { signalsPerSecond } from './delivery/signals.ts'
export { addressesOf } from './gateway-addresses.ts'
export type { HandlerInstance } from './handlers/handler-instance.ts'
export type { HandlerRequests } from './handlers/handler-requests.ts'
export { LogicCaller, type LogicRequest } from './requests/logic-caller.ts'
export { Transfer } from './transfer.ts'
export {
  type BalanceSettings,
  defaultBalanceSettings,
  defaultTransferLimits,
  defaultTransferTimes,
  signInsPerCore,
  type VerifyToken
} from './transfer-options.ts'

/** The unpublished parts of the SDK for back ends. */

export {
  AppendIdentity,
  type AppendOptions,
  type EditOptions,
  type ReactionOptions,
  type RecallOptions
} from '../backend/append.ts'
export { backendGroup, type GroupOptions } from '../backend/calls/backend-group.ts'
export { allAnswered } from '../backend/calls/batches.ts'
export type { BackendLink } from '../backend/calls/call.ts'
export { createToken } from '../backend/create-token.ts'
export { createRuns, ownBytes, refusalResult } from '../backend/handlers/handler-runner.ts'
export { BackendCalls, LogicClient } from '../backend/logic-client.ts'
export { NodeLinks } from '../backend/node-links.ts'

/** The interface of the backend SDK for other packages. Applications get backend.ts. */

export {
  AppendIdentity,
  type AppendOptions,
  type EditOptions,
  type ReactionOptions,
  type RecallOptions
} from './append.ts'
export { createToken } from './create-token.ts'
export { createRuns, ownBytes, refusalResult } from './handlers/handler-runner.ts'
export { BackendCalls, changeIds, type GroupOptions, LogicClient } from './logic-client.ts'
export { type BackendLink, NodeLinks } from './node-links.ts'

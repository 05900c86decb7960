/** The typed calls of the server API, and messages as plain objects. */

export {
  type ApiCalls,
  type ApiOperator,
  type ApiRequest,
  type ApiResponse,
  apiCalls,
  type EncodedCall,
  idempotencyHeader,
  loadMethod,
  type MethodName,
  methodNames
} from '../rpc/api-calls.ts'
export { apiMethodPaths } from '../rpc/api-methods.gen.ts'
export {
  decodePlain,
  encodePlain,
  type Fields,
  grpcPathOf,
  type InputOf,
  isStruct,
  isValue,
  type OutputOf,
  type Plain
} from '../rpc/plain.ts'
export { suspensionPlan } from '../rpc/suspension-plan.ts'

/** The interface of the gRPC services, without their generated messages. */

export {
  type ApiCalls,
  type ApiOperator,
  type ApiRequest,
  type ApiResponse,
  apiCalls,
  type EncodedCall,
  idempotencyHeader,
  type MethodName,
  pagesOf
} from './api-calls.ts'
export { closingWhenDead, droppingEndedStreams, keepaliveOptions } from './grpc-guards.ts'
export {
  decodePlain,
  encodePlain,
  type Fields,
  grpcPathOf,
  isStruct,
  isValue,
  type Plain
} from './plain.ts'

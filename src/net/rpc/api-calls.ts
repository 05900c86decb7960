import type { DescMethod } from '@bufbuild/protobuf'
import { apiMethodPaths } from './api-methods.gen.ts'
import type { ServerApi } from './gen/ringset/api/v1/api_pb.ts'
import type { InputOf, OutputOf } from './plain.ts'

type Service = typeof ServerApi.method
export type MethodName = keyof Service
export type ApiRequest<Name extends MethodName> = InputOf<Service[Name]>
export type ApiResponse<Name extends MethodName> = OutputOf<Service[Name]>

type Given<T> = { readonly [K in keyof T]?: T[K] | undefined }

/** The methods of api.proto, for the command line and the console. */
export type ApiCalls = {
  readonly [Name in MethodName]: (request: Given<ApiRequest<Name>>) => Promise<ApiResponse<Name>>
}

/** A caller of the server API without a key. It has all permissions. */
export interface ApiOperator {
  /** The caller's name in the audit log. */
  readonly name: string
  /** Set if the caller is a user with a role. */
  readonly uid?: string | undefined
  /**
   * If set, the caller may not replace a password reset link, or the link of an account with a
   * role.
   */
  readonly isOnChatPage?: boolean
  readonly via: 'control' | 'console'
  /** False if the caller authenticated with a node certificate. */
  readonly isPerson: boolean
  /** True if the call is part of an action that is already recorded in the audit log. */
  readonly hasAuditEntry?: boolean
}

/** A call in the binary format. */
export interface EncodedCall {
  readonly method: DescMethod
  readonly request: Buffer
  readonly idempotencyKey?: string | undefined
}

export const idempotencyHeader = 'idempotency-key'

export const methodNames = Object.keys(apiMethodPaths) as MethodName[]

/** Loads a method's descriptor. Parsing api.proto takes 50 ms, and most processes never need it. */
export async function loadMethod(name: MethodName): Promise<DescMethod> {
  const { ServerApi } = await import('./gen/ringset/api/v1/api_pb.ts')
  return ServerApi.method[name]
}

export function apiCalls(
  call: (method: DescMethod, request: object) => Promise<unknown>
): ApiCalls {
  return Object.fromEntries(
    methodNames.map(name => [
      name,
      async (request: object) => call(await loadMethod(name), request)
    ])
  ) as ApiCalls
}

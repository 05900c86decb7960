/** Runs the examples in the declarations of the server API's methods. */

import { nodeFeatures } from '@ringset/features/node'
import { ServerApi } from '@ringset/net/proto/api'
import type { MethodName } from '@ringset/net/rpc'
import { type AnyMethod, type Given, loadMethods, pathOf } from '@ringset/services/api'

export interface DeclaredMethod extends AnyMethod {
  readonly name: MethodName
  /** Such as `send-message`. */
  readonly path: string
  /** The fields of its request. */
  readonly fields: readonly string[]
  readonly answerFields: readonly string[]
}

const table = await loadMethods(nodeFeatures)

export const declaredMethods: readonly DeclaredMethod[] = ServerApi.methods.map(method => ({
  ...table.get(method),
  name: method.localName as MethodName,
  path: pathOf(method).slice('/v1/'.length),
  fields: method.input.fields.map(({ localName }) => localName),
  answerFields: method.output.fields.map(({ localName }) => localName)
}))

/** What the caller must have created, and the new names: see `Given`. */
export type Stage = Omit<Given, 'msgid' | 'id' | 'code' | 'session'>

/** Makes a call with all permissions. */
export type CallMethod = (method: DeclaredMethod, request: object) => Promise<object>

/** Makes the calls that a method's example needs first, and returns its request. */
export async function prepareExample(
  method: DeclaredMethod,
  stage: Stage,
  call: CallMethod
): Promise<Record<string, unknown>> {
  const results = { msgid: 0, id: '', code: '', session: '' }
  const prepare = async ({ example }: DeclaredMethod): Promise<object> => {
    const earlier = declaredMethods.find(({ name }) => name === example.after)
    if (earlier) Object.assign(results, await call(earlier, await prepare(earlier)))
    return example.request({ ...results, ...stage })
  }
  return { ...(await prepare(method)) }
}

/*
 * The example of a method: a request that succeeds in a small standard cluster. The width benchmark
 * and the generated tests of outages, names and retries all call each method with it.
 */

import type { MethodName } from '@ringset/net/rpc'

/** What exists before an example runs. */
export interface Given {
  /** A user with an account, who is a member of `group`. */
  readonly uid: string
  /** Another such user. */
  readonly peer: string
  readonly group: string
  /** A message in `group`. */
  readonly old: number
  /** A name that is new in this call, and the same in the calls that prepare it. */
  readonly name: string
  /** Like `name`, for a bot. */
  readonly bot: string
  readonly text: string
  /** These come from the responses to the preparing calls. */
  readonly msgid: number
  readonly id: string
  readonly code: string
  readonly session: string
}

type Loose<T> = T extends readonly (infer Item)[]
  ? readonly Loose<Item>[]
  : T extends Uint8Array
    ? T
    : { readonly [K in keyof T]?: Loose<T[K]> | undefined }

export interface Example<Request> {
  /** The method whose example must run first. */
  readonly after?: MethodName
  /** What the standard cluster lacks for this call to succeed, such as "a SIP trunk". */
  readonly needs?: string
  request(given: Given): Loose<Request>
}

/** The example of a request without required fields. */
export const emptyExample = { request: () => ({}) }
/** The example of a request that names only an existing user. */
export const userExample = { request: ({ uid }: Given) => ({ uid }) }
/** The example of a request about the user whom another example has created. */
export const newUserAfter = (after: MethodName) => ({
  after,
  request: ({ name }: Given) => ({ uid: name })
})

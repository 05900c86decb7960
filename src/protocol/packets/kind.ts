import type { Field, RecordField } from '@ringset/base/fields.ts'

/** One packet kind. */
export interface Kind<T> {
  /** The kind's number on the wire. */
  readonly number: number
  readonly payload: Field<T>
  /** Set only for requests to router groups. */
  readonly rules?: RequestRules
}

/** Rules for a request to a router group. */
export interface RequestRules {
  /**
   * Whether logic clients may send the request. They know the cluster's secret, but belong to no
   * node.
   */
  readonly clients: boolean
  /** Whether gateways send the request to a logic to check and forward. If so, it has a `uid`. */
  readonly gateways: boolean
  /** Whether chat clients may send the request to their gateway, with their own `uid`. */
  readonly users: boolean
  /** If true, the request waits for a new leader during an election instead of being refused. */
  readonly waits: boolean
}

export interface RoutedKind<T, R extends RequestRules> extends Kind<T> {
  readonly rules: R
}

/** The frame already encodes the length of a payload, so a record does not repeat it there. */
function bodyOf<T>(payload: Field<T> | RecordField<T>): Field<T> {
  return 'body' in payload ? payload.body : payload
}

export function kind<T>(number: number, payload: Field<T>): Kind<T> {
  return { number, payload: bodyOf(payload) }
}

/** Declares a request to a router group, `NAME`, and its response, `NAME_OK`, at `number + 1`. */
export function request<N extends string, T, A, const R extends RequestRules>(
  name: N,
  number: number,
  payload: Field<T>,
  answer: Field<A>,
  rules: R
) {
  return {
    [name]: { number, payload: bodyOf(payload), rules },
    [`${name}_OK`]: { number: number + 1, payload: bodyOf(answer) }
  } as { readonly [K in N]: RoutedKind<T, R> } & { readonly [K in `${N}_OK`]: Kind<A> }
}

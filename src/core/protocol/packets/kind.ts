import type { Field, RecordField } from '#base/fields.ts'

/** One packet kind. */
export interface Kind<T> {
  /** Its number on the wire. */
  readonly number: number
  readonly payload: Field<T>
  /** For requests to router groups. */
  readonly rules?: RequestRules
}

/** Rules for a request to a router group. */
export interface RequestRules {
  /** Logic clients may send it. They know the cluster's secret, but belong to no node. */
  readonly clients: boolean
  /** Gateways send it to a logic, which checks it and forwards it. It has a `uid`. */
  readonly gateways: boolean
  /** Chat clients may send it to their gateway, with their own `uid`. */
  readonly users: boolean
  /** During an election it waits for the next leader; otherwise it is refused immediately. */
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

/**
 * A request to a router group, and its response: `NAME` and `NAME_OK`, whose number is the next
 * one.
 */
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

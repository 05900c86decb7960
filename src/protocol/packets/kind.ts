import type { Field, RecordField } from '@ringset/base/encoding'
import type { Effect } from '../work/work.ts'

/** One packet kind. */
export interface Kind<T> {
  /** The kind's number on the wire. */
  readonly number: number
  readonly payload: Field<T>
  /** Set only for requests to router groups. */
  readonly rules?: RequestRules
}

/**
 * The ways in which a request finds its set, each with the fields that it needs in the payload.
 * `routingKeyFor` returns the key whose slot that set owns.
 */
export interface Routings {
  /** The set of `uid`. */
  user: { uid: string }
  /** The session's home set. */
  session: { session: string }
  /** The room's home set. */
  room: { room: string }
  /** The set of `uid`, which has a copy for members. After NOT_MEMBER, the session's home set. */
  memberOrVisitor: { uid: string; session: string }
  /**
   * The session's home set, or the copy in the set of `uid` if the home does not answer promptly.
   * The key is `uid`, because the request can do without the home.
   */
  homeOrCopy: { uid: string; session: string }
  /** The home set of the first session, or of a later one while that set is down. */
  firstSession: { uid: string; sessions: readonly string[] }
  /** The sender chooses a key, a slot or a set. Gateways cannot send such a request. */
  explicit: unknown
}

/** The routings that are possible for a payload. */
type RoutingFor<T> = {
  [R in keyof Routings]: [T] extends [Routings[R]] ? R : never
}[keyof Routings]

/** Rules for a request to a router group, whose payload is a `T`. */
export interface RequestRules<T = never> {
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
  /**
   * What a successful request changes, which decides the error that a caller gets if a later step
   * fails: see `afterEffect`. It is a function if the kind both reads and writes.
   */
  readonly effect: Effect | 'none' | ((payload: T) => Effect | 'none')
  /** Which set serves the request. */
  readonly routing: RoutingFor<T>
  /**
   * Set if a logic may also ask sets that the routing does not name, such as those of a group's
   * members. A gateway then cannot tell which set has caused a failure.
   */
  readonly spansSets?: true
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
export function request<N extends string, T, A, const R extends RequestRules<T>>(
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

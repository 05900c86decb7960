import { RingsetError } from '@ringset/base'
import type * as messages from '@ringset/net/proto/control'
import { NodeControl } from '@ringset/net/proto/control'
import type { InputOf, OutputOf, Plain } from '@ringset/net/rpc'

type Service = typeof NodeControl.method
export type CallName = Exclude<keyof Service, 'watch'>
/**
 * The unary control interface calls. `control.proto` describes them. The node implements them, and
 * the client has the same functions.
 */
export type ControlCalls = {
  readonly [Name in CallName]: (request: InputOf<Service[Name]>) => Promise<OutputOf<Service[Name]>>
}
export type RequestOf<Name extends CallName> = Parameters<ControlCalls[Name]>[0]
export type ResponseOf<Name extends CallName> = Awaited<ReturnType<ControlCalls[Name]>>

/** A node that has at least these calls. */
export interface Callable<Name extends CallName> {
  readonly calls: Pick<ControlCalls, Name>
}

/** Builds a record with one value for each call name. */
export function forEachCall<T>(of: (name: CallName) => T): Record<CallName, T> {
  const names = Object.keys(NodeControl.method).filter(name => name !== 'watch') as CallName[]
  return Object.fromEntries(names.map(name => [name, of(name)])) as Record<CallName, T>
}

export type Shortage = NodeStatus['shortages'][number]
export type NodeStatus = Plain<messages.StatusResponse>
/** The state of a node, as `ControlClient.watch` reports it. */
export type NodeObservation = Plain<messages.WatchResponse>
export type ArbiterStatus = Plain<messages.ArbiterStatus>
export type ArchiveHealth = Plain<messages.ArchiveHealth>
export type ChosenGateway = Plain<messages.ChosenGateway>
export type HeldSlots = Plain<messages.HeldSlots>
export type ReplicaComparison = Plain<messages.ReplicaComparison>
export type ReplicaStatus = Plain<messages.ReplicaStatus>
export type RouterStatus = Plain<messages.RouterStatus>
export type TraceEvent = Plain<messages.TraceEvent>

export const setChanges = ['add', 'drain', 'lose', 'remove'] as const

export const memberChanges = ['add', 'promote', 'remove'] as const
export type MemberChange = (typeof memberChanges)[number]

/** Throws USAGE for an unknown change. */
export function changeOf<T extends string>(changes: readonly T[], given: string): T {
  const known = changes.find(change => change === given)
  if (known !== undefined) return known
  throw new RingsetError('USAGE', `the valid changes are ${changes.join(', ')}`)
}

/** The replica ids of a Raft group. */
export interface Members {
  readonly voters: readonly number[]
  readonly learners: readonly number[]
}

/**
 * The operations behind the control interface; the host implements it. A thrown RingsetError
 * reaches the caller with its code, any other error as INTERNAL. Every promise settles within a
 * fixed time.
 */
export interface ControlSource extends ControlCalls {
  /** Must be cheap, because it is called often. */
  sight(): NodeObservation
  /** Throws unless `id` holds the maintenance lease. Called before a fenced call. */
  confirmLease(id: string): Promise<void>
}

/**
 * The maximum duration of a `FailProcess` fault. The probes of the Helm chart restart a node after
 * a longer pause.
 */
export const processFaultMaxMs = 60_000

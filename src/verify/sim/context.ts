import type { Message } from '@ringset/protocol/packets'
import type { Coverage } from './coverage-points.ts'
import type { SimHistory } from './history.ts'
import type { Invariants } from './invariants/invariants.ts'
import type { Kernel } from './kernel.ts'
import type { Swarm } from './swarm.ts'
import type { Topology } from './topology.ts'
import type { Trace } from './trace.ts'
import type { SendingOrder } from './users/sending-order.ts'

/** What the checks need to know about the rollback of a set: see `SetRollback`. */
export interface Rollback {
  /** Undefined if any group may be rolled back: see `TimeTravel`. */
  readonly setId: string | undefined
  readonly hasHappened: boolean
  acknowledged(session: string, msgid: number, message: number): boolean
  /** Called when a device receives a message. */
  received?(device: string, session: string, message: Message): void
  /** Called when a device is notified of a rollback. */
  reset?(device: string): void
}

/**
 * What every part of a simulation may use. `World` implements it and creates the parts. A part that
 * needs another part extends this interface, so no part imports `World`.
 */
export interface SimContext {
  readonly seed: number
  readonly trace: Trace
  readonly swarm: Swarm
  readonly topology: Topology
  readonly kernel: Kernel
  readonly invariants: Invariants
  readonly marks: Coverage
  readonly history: SimHistory
  /** The rollback, in a world in which a set is rolled back. */
  readonly rollback: Rollback | undefined
  counted(what: string): void
}

/** For simulated users: their sessions, and what has been sent in them. */
export interface UserContext extends SimContext {
  readonly sessions: readonly string[]
  readonly sentMs: readonly number[]
  readonly sendingOrder: SendingOrder
  members(session: string): readonly string[]
  nextMessage(session: string): number
  acked(session: string, msgid: number, message: number): void
  received(session: string, msgid: number): void
  latestOf(session: string): number
}

import { type ErrorCode, errorCodes } from '@ringset/base'
import type { EndpointId, RoleEnv } from '@ringset/protocol'
import { answer, type PacketHeader } from '@ringset/protocol/packets'
import type { AccessChange } from '@ringset/protocol/records'
import type { ReplicaApi } from '@ringset/raft'
import type { RoutingTable } from '@ringset/routing-table'
import type { ArbiterCommand } from './arbiter-commands.ts'
import type { ArbiterResult } from './arbiter-machine.ts'

/** The origin of a table change: a process that announced itself, or a callback in this process. */
export type Caller =
  | {
      readonly from: EndpointId
      readonly request: PacketHeader
      readonly ok: 'ANNOUNCE_OK' | 'MOVE_REPORT_OK'
    }
  | ((refusal: ErrorCode | undefined) => void)

/** A change waiting to be logged, and its origin. */
export interface Change {
  /** What is changed, such as a process or a slot. Only the latest change per subject is queued. */
  readonly subject: string
  readonly command: ArbiterCommand
  /** Returns the permission changes that applying the command to `table` would cause. */
  accessChanges?(table: RoutingTable): readonly AccessChange[]
  readonly caller: Caller | undefined
}

export interface Refused {
  readonly code: ErrorCode
  readonly retryAfterMs: number
}

export const refused = (code: ErrorCode, retryAfterMs = 0): Refused => ({ code, retryAfterMs })

export const codeOfRefusal = {
  noTable: 'NO_TABLE',
  replaced: 'REPLACED',
  damaged: 'DATA_DAMAGED',
  malformed: 'BAD_PACKET',
  unknownSet: 'SET_UNKNOWN',
  unknownReplica: 'REPLICA_UNKNOWN',
  usedReplica: 'REPLICA_USED',
  lastReplica: 'LAST_VOTER',
  full: 'OVERLOADED',
  unknownSlot: 'SLOT_UNKNOWN',
  moving: 'SLOT_MOVING',
  drainingSet: 'SET_DRAINING',
  lostSet: 'SET_LOST',
  usedSet: 'SET_USED',
  lastSet: 'LAST_SET',
  pinnedSet: 'SET_PINNED',
  setNotEmpty: 'SET_NOT_EMPTY',
  staleSettings: 'SETTINGS_CHANGED',
  usedKey: 'API_KEY_EXISTS',
  tooManyKeys: 'TOO_MANY_API_KEYS',
  pinned: 'SLOT_PINNED',
  unknownTenant: 'TENANT_UNKNOWN',
  overlappingTenant: 'TENANT_OVERLAPS',
  tooManyTenants: 'TOO_MANY_TENANTS',
  fixedTenant: 'TENANT_IN_USE'
} as const satisfies Record<Exclude<ArbiterResult, 'done'>, ErrorCode>

/** Reports the results of changes to their callers. */
export class Callers {
  readonly #env: RoleEnv
  readonly #replicaId: number
  readonly #replica: () => ReplicaApi

  constructor(env: RoleEnv, replicaId: number, replica: () => ReplicaApi) {
    this.#env = env
    this.#replicaId = replicaId
    this.#replica = replica
  }

  accept(caller: Caller | undefined): void {
    if (caller === undefined) return
    if (typeof caller === 'function') caller(undefined)
    else this.#env.send(caller.from, answer(caller.request, caller.ok, {}, this.#replica().term()))
  }

  refuse(caller: Caller | undefined, code: ErrorCode, retryAfterMs = 0): void {
    if (caller === undefined) return
    const replica = this.#replica()
    const term = replica.term()
    const leader = replica.leader()
    const known = leader !== 0 && leader !== this.#replicaId
    const shown = code === 'NOT_LEADER' && !known ? 'NO_LEADER' : code
    if (typeof caller === 'function') {
      caller(shown)
      return
    }
    const hint =
      code === 'NOT_LEADER' && known ? { setId: 'arbiter', replicaId: leader, term } : undefined
    const { number, summary } = errorCodes[shown]
    const payload = { code: number, text: summary, retryAfterMs: Math.ceil(retryAfterMs), hint }
    this.#env.send(caller.from, answer(caller.request, 'ERROR', payload, term))
  }
}

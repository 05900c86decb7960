import type { ErrorCode } from '@ringset/base'
import { type EndpointId, isFrom } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { AccessChange, RevocationRecord } from '@ringset/protocol/records'
import type { DamageGuard } from '@ringset/raft'
import {
  noSettings,
  ownersOf,
  type RoutingTable,
  type Settings,
  type SlotMove,
  withReplacement
} from '@ringset/routing-table'
import type { ApiKey, LeakedKey } from '@ringset/routing-table/access'
import {
  type Rejection,
  type StableChange,
  withRejection,
  withStableChanges
} from '@ringset/routing-table/handlers'
import {
  type AccessCommand,
  type Suspension,
  withAccessCommand,
  withSuspension
} from './access-commands.ts'
import { withKey, withLeak, withoutKey, withScopes } from './api-keys.ts'
import type { PlacedReplica, SetChange } from './arbiter-commands.ts'
import { type GetRow, judgePlace } from './arbiter-machine.ts'
import {
  type Caller,
  type Callers,
  type Change,
  codeOfRefusal,
  type Refused,
  refused
} from './callers.ts'
import { type CreationChange, withCreation } from './creations.ts'
import {
  type LeaseChange,
  LeaseExpiry,
  type LeaseHolder,
  leaseBarrier,
  leaseHolder
} from './maintenance-lease.ts'
import { listedMoves, withMoves } from './moves.ts'
import { type ResumeCommand, withResumed } from './resumptions.ts'
import { type RoutingCommand, subjectOf, withRoutingCommand } from './routing-commands.ts'
import { judgeSet } from './sets.ts'
import { type SettingsRevision, settingsHistory, withSettings } from './settings.ts'
import { keyChanges, leakChanges, signOutChanges, suspensionChange } from './table-revocations.ts'
import { withZoneChange, type ZoneChange } from './zone-drains.ts'

interface ChangePorts {
  readonly callers: Callers
  readonly getRow: GetRow
  readonly damage: DamageGuard
  nowMs(): number
  wallMs(): number
  leading(): boolean
  /** Campaigns against the leader if it is on one of these nodes, and this arbiter is not. */
  replaceLeaderOn(nodes: readonly string[]): void
  /** Whether changes are blocked because the group has lost its state. */
  frozen(): boolean
  table(): RoutingTable | undefined
  /** Queues a change, replacing any queued change with the same subject. */
  enqueue(change: Change): Refused | undefined
}

type Done = (refusal: ErrorCode | undefined) => void

/**
 * The entry point for the table changes that operators, routers and other nodes request.
 *
 * A change is first tried on the leader's current table, so that an invalid or redundant request is
 * answered without a log entry. Otherwise it is queued in the `Arbiter` under a subject, and
 * cancels a waiting change with the same subject. It is checked again when its entry is applied.
 *
 * `done` is called once: with an error code, or with undefined when the table is as requested.
 * After calling a method, flush the arbiter so that it proposes the change.
 */
export class OperatorChanges {
  readonly #ports: ChangePorts
  readonly #leaseExpiry: LeaseExpiry
  #renewals = 0

  constructor(ports: ChangePorts) {
    this.#ports = ports
    this.#leaseExpiry = new LeaseExpiry(ports)
  }

  onLeadership(): void {
    this.#leaseExpiry.restart()
  }

  /** The holder could not renew its lease while this process was stalled. */
  onStall(forMs: number): void {
    this.#leaseExpiry.postpone(forMs)
  }

  /** Takes, renews or releases the maintenance lease; `leaseHolder` then shows the result. */
  changeLease(change: LeaseChange, done: Done): void {
    const { id } = change.holder
    // Restart the timer now, so that no expiry is logged right after this renewal.
    if (!change.isRelease) this.#renew(id)
    const caller: Done = refusal => {
      if (refusal === undefined) this.#renew(id)
      done(refusal)
    }
    const command = { type: 'lease', ...change } as const
    this.#request(caller, () => ({ subject: `lease/${id}`, command, caller }))
  }

  /** Renews the lease if `id` holds it and it has not expired; `leaseHolder` shows the result. */
  renewLease(id: string, done: Done): void {
    // An expiry that is already queued enters the log first, and so wins.
    this.#renew(id)
    // The holder and the nodes that it calls renew concurrently, and must not cancel each other.
    const subject = `renewal/${++this.#renewals}`
    const command = { type: 'lease', ...leaseBarrier } as const
    this.#request(done, () => ({ subject, command, caller: done }))
  }

  #renew(id: string): void {
    this.#ports.damage.run(() => this.#leaseExpiry.renew(id))
  }

  /** @throws DATA_DAMAGED, so that a damaged lease does not count as free. */
  leaseHolder(): LeaseHolder | undefined {
    try {
      return leaseHolder(this.#ports.getRow)
    } catch (error) {
      throw this.#ports.damage.report(error)
    }
  }

  /** Releases the maintenance lease if its holder has stopped renewing it. */
  expireLease(): void {
    const holder = this.#leaseExpiry.expired()
    if (holder !== undefined) this.changeLease({ holder, isRelease: true }, () => {})
  }

  /** Places a router replica or an arbiter in the table. */
  place(router: PlacedReplica, done: Done): void {
    // Use a separate key, so that the replica's announcement does not replace this change.
    const subject = `place/${router.setId}/${router.replicaId}`
    const change = { subject, command: { type: 'place', router }, caller: done } as const
    this.#submit(change, table => judgePlace(table, router, this.#ports.getRow))
  }

  /** Atomically starts moving these slots to another set. The table shows when they finish. */
  move(slots: readonly number[], to: string, done: Done): void {
    const command: Change['command'] =
      slots.length === 1
        ? { type: 'move', slot: slots[0]!, to }
        : { type: 'moves', slots: [...slots], to }
    const change = { subject: subjectOfMoves(slots), command, caller: done }
    this.#submit(change, table => withMoves(table, slots, to, table.epoch + 1))
  }

  /** Changes a pin, a canary rule or a tenant. */
  changeRouting(params: RoutingCommand, done: Done): void {
    const command = { type: 'routing', request: params } as const
    const change = { subject: `order/${subjectOf(params)}`, command, caller: done }
    this.#submit(change, table => withRoutingCommand(table, params, table.epoch + 1))
  }

  /**
   * Stores or removes the stable versions of handlers.
   * @param origin identifies the requester. A newer change from the same origin replaces this
   *   change if it is still queued.
   */
  changeStable(changes: readonly StableChange[], origin: string, done: Done): void {
    const command: Change['command'] = { type: 'stable', changes: [...changes] }
    const change = { subject: `stable/${origin}`, command, caller: done }
    this.#submit(change, table => withStableChanges(table, changes))
  }

  /** Ends the canary release of a handler version and marks the version as rejected. */
  reject({ version, services }: Rejection, done: Done): void {
    const command = { type: 'reject' as const, version, services: [...services] }
    const change = { subject: `order/grey/${version}`, command, caller: done }
    this.#submit(change, table => withRejection(table, command))
  }

  /**
   * Adds the next version of the cluster-wide settings.
   * @param listed the resulting changes to `accessLists`, which also depend on the configuration
   *   file.
   */
  changeSettings(
    revision: SettingsRevision,
    done: Done,
    listed: readonly AccessChange[] = []
  ): void {
    const command = { type: 'settings', revision } as const
    const change = { subject: 'settings', command, accessChanges: () => listed, caller: done }
    this.#submit(change, table => withSettings(table, revision))
  }

  /** Adds a server API key. */
  addKey(key: ApiKey, done: Done): void {
    const command: Change['command'] = { type: 'addKey', key: { ...key, scopes: [...key.scopes] } }
    const change = { subject: `add-key/${key.hash}`, command, caller: done }
    this.#submit(change, table => withKey(table, key))
  }

  setKeyScopes({ hash, scopes }: Pick<ApiKey, 'hash' | 'scopes'>, done: Done): void {
    const command = { type: 'keyScopes' as const, hash, scopes: [...scopes] }
    const accessChanges = (table: RoutingTable) => keyChanges(table, hash, scopes)
    this.#submit({ subject: `key-scopes/${hash}`, command, accessChanges, caller: done }, table =>
      withScopes(table, command)
    )
  }

  revokeKey(hash: string, done: Done): void {
    const command = { type: 'revokeKey', hash } as const
    const accessChanges = (table: RoutingTable) => keyChanges(table, hash)
    const change = { subject: `revoke-key/${hash}`, command, accessChanges, caller: done }
    this.#submit(change, table => withoutKey(table, hash))
  }

  /** @param name the name that the key has or had, for the revocation log. */
  revokeLeakedKey(name: string, { id, sinceMs }: LeakedKey, done: Done): void {
    const command = { type: 'leak', id, sinceMs } as const
    const accessChanges = (table: RoutingTable) => leakChanges(table, name, command)
    const change = { subject: `leak/${id}/${sinceMs}`, command, accessChanges, caller: done }
    this.#submit(change, table => withLeak(table, command))
  }

  changeCreation(change: CreationChange, done: Done): void {
    const command = { type: 'creation', ...change } as const
    const subject = `creation/${JSON.stringify(change)}`
    this.#submit({ subject, command, caller: done }, table => withCreation(table, change))
  }

  /** Stores revocation records from another history. */
  copyRevocations(copies: readonly RevocationRecord[], done: Done): void {
    const records = copies.map(record => JSON.stringify(record))
    const logged = { atMs: Math.floor(this.#ports.wallMs()), records }
    const command = { type: 'copyRevocations', logged } as const
    this.#request(done, () => ({ subject: 'revocations', command, caller: done }))
  }

  /** Puts the cluster into production. Its stores must name it as their owner already. */
  takeOver(done: Done): void {
    this.#request(done, () => {
      const command = { type: 'takeOverAt', atMs: Math.floor(this.#ports.wallMs()) } as const
      return { subject: 'take-over', command, caller: done }
    })
  }

  /**
   * Closes or opens slots, or signs many users out.
   * @param beforeMs when a sign-out is replayed, the time at which it was first issued.
   */
  changeAccess(params: AccessCommand, done: Done, beforeMs = Number.POSITIVE_INFINITY): void {
    const command = {
      type: 'access',
      request: params,
      atMs: Math.floor(Math.min(this.#ports.wallMs(), beforeMs))
    } as const
    const accessChanges = (table: RoutingTable) => signOutChanges(table, params, command.atMs)
    const change = {
      subject: `access/${JSON.stringify(params)}`,
      command,
      accessChanges,
      caller: done
    }
    this.#submit(change, table => withAccessCommand(table, command, table.epoch + 1))
  }

  /** Suspends or resumes a tenant. */
  changeSuspension(params: Suspension, done: Done): void {
    const change = {
      subject: `suspension/${params.tenant.prefix}`,
      command: { type: 'suspend', ...params } as const,
      accessChanges: () => [suspensionChange(params)],
      caller: done
    }
    this.#submit(change, table => withSuspension(table, params))
  }

  /**
   * Handles a node's report that another cluster has taken over. There is no response: the node
   * retries until the table shows the result.
   */
  onReplaced(from: EndpointId, knownEpoch: number): void {
    if (!isFrom(from, 'control')) return
    const command = { type: 'replaced', knownEpoch } as const
    const change = { subject: 'replaced', command, caller: () => {} }
    this.#submit(change, table => withReplacement(table, knownEpoch))
  }

  /**
   * Drains a zone, or cancels its drain. The leader of the arbiters may be in that zone and too
   * slow to log the change. An arbiter outside the zone then refuses with NOT_LEADER and replaces
   * the leader, so that the next attempt succeeds.
   */
  changeZone(change: ZoneChange, done: Done): void {
    const { step, drained } = change
    if (step === 'drain') this.#ports.replaceLeaderOn(drained.nodes)
    const subject = `zone/${drained.zone}${step === 'join' ? `/${drained.nodes}` : ''}`
    const command = { type: 'zone', change } as const
    this.#submit({ subject, command, caller: done }, known => withZoneChange(known, change))
  }

  /** Adds the reporting node to its drained zone. The node retries until the table lists it. */
  onZoneReport(from: EndpointId, zone: string): void {
    if (!isFrom(from, 'observer')) return
    const nodes = [from.slice(from.indexOf('/') + 1)]
    this.changeZone({ step: 'join', drained: { zone, nodes } }, () => {})
  }

  /** The settings and their history, newest first; version 0 if there are none. Leader only. */
  settings(): { settings: Settings; history: SettingsRevision[] } | ErrorCode {
    const table = this.#ports.table()
    if (!this.#ports.leading()) return 'NOT_LEADER'
    if (table === undefined) return 'NO_TABLE'
    const { settings = noSettings } = table
    const history = this.#ports.damage.run(() => settingsHistory(table, this.#ports.getRow))
    return { settings, history: history ?? [] }
  }

  /** Cancels the unfinished moves of these slots. The table shows the result. */
  abort(slots: readonly number[], done: Done): void {
    const named = new Set(slots)
    this.#request(done, table => {
      const moves = table.moves.filter(({ slot }) => named.has(slot))
      return ended(moves, false, done)
    })
  }

  /** Resumes sets with the histories that an operator has chosen. */
  resume(params: ResumeCommand, done: Done): void {
    const change = {
      subject: 'resume',
      command: { type: 'resume', request: params },
      caller: done
    } as const
    this.#submit(change, table => withResumed(table, params, table.epoch + 1))
  }

  /** Adds, drains or removes a set. */
  changeSet(change: SetChange, caller: Caller): void {
    this.#request(caller, table => {
      const { damage, getRow } = this.#ports
      const judged = damage.run(() => judgeSet(table, change, table.epoch + 1, getRow))
      if (typeof judged === 'string') return refused(codeOfRefusal[judged])
      if (judged?.table === table && judged.note === undefined) return undefined
      const subject = `set/${change.setId}/${change.step}`
      return { subject, command: { type: 'set', change }, caller }
    })
  }

  /**
   * Handles a router's report about moving slots. Only the new set may report that the data has
   * arrived, and only the old set may report that the move is stuck.
   */
  onReport(from: EndpointId, request: Packet<'MOVE_REPORT'>): void {
    const caller: Caller = { from, request, ok: 'MOVE_REPORT_OK' }
    const { slot, epoch, outcome, slots = [slot] } = request.payload
    if (outcome === 'clean') {
      const [role, setId = ''] = from.split('/')
      if (role !== 'router') this.#refuse(caller, refused('FORBIDDEN'))
      else {
        this.changeSet({ step: outcome, setId, epoch, zone: '', weight: 0, routers: [] }, caller)
      }
      return
    }
    this.#request(caller, table => {
      const ids = slots.map(slot => ({ slot, epoch }))
      const moves = listedMoves(table, ids)
      const done = outcome === 'imported'
      const owners = done ? [] : ownersOf(table.runs)
      const isEntitled = (move: SlotMove): boolean =>
        from.startsWith(`router/${done ? move.to : owners[move.slot]}/`)
      return moves.every(isEntitled) ? ended(moves, done, caller) : refused('FORBIDDEN')
    })
  }

  /**
   * Queues a change, unless a dry run shows that it is invalid or has no effect. If the dry run
   * meets a damaged row, the log decides.
   * @param next returns the table with the change, or the same object if nothing changes.
   */
  #submit(
    change: Change & { readonly caller: Caller },
    next: (table: RoutingTable) => RoutingTable | keyof typeof codeOfRefusal
  ): void {
    this.#request(change.caller, table => {
      const changed = this.#ports.damage.run(() => next(table))
      if (typeof changed === 'string') return refused(codeOfRefusal[changed])
      return changed === table ? undefined : change
    })
  }

  /**
   * Answers a request at once, or queues its change. Only a leader with a table accepts one.
   * @param judge returns the change, undefined if none is needed, or a refusal.
   */
  #request(caller: Caller, judge: (table: RoutingTable) => Change | Refused | undefined): void {
    const { callers, leading, frozen, table, enqueue } = this.#ports
    const known = table()
    if (!leading()) this.#refuse(caller, refused('NOT_LEADER'))
    else if (known === undefined) this.#refuse(caller, refused('NO_TABLE'))
    else {
      const change = judge(known)
      if (change === undefined) callers.accept(caller)
      else if ('code' in change) this.#refuse(caller, change)
      else this.#refuse(caller, frozen() ? refused('EPOCH_CONFLICT') : enqueue(change))
    }
  }

  #refuse(caller: Caller, refusal: Refused | undefined): void {
    if (refusal !== undefined) {
      this.#ports.callers.refuse(caller, refusal.code, refusal.retryAfterMs)
    }
  }
}

/**
 * Builds the change that completes (`done`) or cancels these moves. Completion and cancellation
 * have the same subject, so the later change replaces the earlier if that is still queued. If both
 * reach the log, the first one wins.
 */
function ended(all: readonly SlotMove[], done: boolean, caller: Caller): Change | undefined {
  const moves = all.map(({ slot, epoch }) => ({ slot, epoch }))
  if (moves.length === 0) return undefined
  const command: Change['command'] =
    moves.length === 1 ? { type: 'endMove', ...moves[0]!, done } : { type: 'endMoves', moves, done }
  return { subject: subjectOfMoves(moves.map(({ slot }) => slot)), command, caller }
}

/**
 * The subject of a batch of moves: its first slot and its size. If two different batches collide,
 * the earlier caller gets CANCELLED and retries.
 */
function subjectOfMoves(slots: readonly number[]): string {
  return `move/${slots[0]}${slots.length === 1 ? '' : `+${slots.length}`}`
}

import {
  type AccessCommand,
  type Arbiter,
  arbiterGroupId,
  type CreationChange,
  isCreationChange,
  leaseTextBytesMax,
  type PlacedReplica,
  type SetChange,
  type Suspension,
  skippedEpochs,
  withMoves
} from '@ringset/arbiter'
import { type ErrorCode, RingsetError } from '@ringset/base'
import { firstWhere } from '@ringset/base/collections'
import { changeOf, type RequestOf, setChanges } from '@ringset/control/interface'
import type { AccessChange, RevocationRecord } from '@ringset/protocol/records'
import {
  findTenant,
  type RoutingTable,
  slotTotal,
  tenantNamed,
  tenantOf,
  validStableVersion
} from '@ringset/routing-table'
import { type ApiKey, type LeakedKey, validApiKey } from '@ringset/routing-table/access'
import { decodeTable, encodeTable } from '@ringset/routing-table/codec'
import { stableChangesMax } from '@ringset/routing-table/handlers'
import type { NodeParts } from '../node-parts.ts'
import { PinHandler, pinnedText } from './pin-handler.ts'
import { SettingsHandler } from './settings-handler.ts'

const changeMs = 5_000

type Done = (refusal: ErrorCode | undefined) => void

/** Executes an operator's routing table changes at this node's arbiter. */
export class TableHandler {
  readonly #parts: NodeParts
  readonly #arbiter: Arbiter | undefined
  /** Handles changes to pins and canary rules. */
  readonly pins: PinHandler
  readonly settings: SettingsHandler

  /** @param arbiter this node's arbiter, if it has one. */
  constructor(parts: NodeParts, arbiter: Arbiter | undefined) {
    this.#parts = parts
    this.#arbiter = arbiter
    this.pins = new PinHandler(parts.keeper.view.bind(parts.keeper), (command, textOf) => {
      const { changes } = this.#leading()
      return this.#changed(command, (command, done) => changes.changeRouting(command, done), textOf)
    })
    this.settings = new SettingsHandler(parts, {
      read: () => {
        const found = this.#leading().changes.settings()
        if (typeof found === 'string') throw new RingsetError(found)
        return found
      },
      write: (revision, listed) => {
        const { changes } = this.#leading()
        return this.#changed(
          revision,
          (change, done) => changes.changeSettings(change, done, listed),
          () => undefined
        )
      }
    })
  }

  async place({ set, replica, role, node, address }: RequestOf<'placeReplica'>): Promise<void> {
    const { changes } = this.#leading()
    const known = (['learner', 'voter', 'none'] as const).find(name => name === role)
    if (known === undefined)
      throw new RingsetError('USAGE', 'the role must be learner, voter or none')
    const router = { setId: set, replicaId: replica, role: known, nodeId: node, address }
    await this.#changed(
      router,
      (one, done) => changes.place(one, done),
      refusal => placeText(refusal, router)
    )
  }

  async undoGrey({
    version,
    rejectedServices: services
  }: RequestOf<'undoGrey'>): Promise<{ epoch: number; changed: boolean }> {
    if (services.length === 0) return await this.pins.undoGrey(version)
    const { table } = this.#parts.keeper.view()
    const { changes } = this.#leading()
    await this.#changed(
      { version, services },
      (one, done) => changes.reject(one, done),
      () => undefined
    )
    const changed = table!.grey.some(rule => rule.version === version)
    return { epoch: this.#parts.keeper.view().epoch, changed }
  }

  async setStableVersions({
    versions
  }: RequestOf<'setStableVersions'>): Promise<{ epoch: number }> {
    const { changes } = this.#leading()
    const isValid = versions.every(one =>
      validStableVersion({ ...one, version: one.version || '0' })
    )
    if (!isValid || versions.length > stableChangesMax) {
      const text = `specify at most ${stableChangesMax} handlers, with valid names and versions`
      throw new RingsetError('USAGE', text)
    }
    const wanted = versions.map(({ tenant, name, version }) => ({ tenant, name, to: version }))
    await this.#changed(
      wanted,
      (all, done) => changes.changeStable(all, `operator/${all[0]?.name}`, done),
      () => undefined
    )
    return { epoch: this.#parts.keeper.view().epoch }
  }

  async changeLease({ holder, isRelease }: RequestOf<'changeMaintenanceLease'>) {
    const { changes } = this.#leading()
    const { id = '', description = '', process = '' } = holder ?? {}
    const texts = [id, description, process]
    if (id === '' || texts.some(text => Buffer.byteLength(text) > leaseTextBytesMax)) {
      throw new RingsetError('USAGE', 'the lease holder is malformed')
    }
    await this.#changed(
      { holder: { id, description, process }, isRelease },
      (change, done) => changes.changeLease(change, done),
      () => undefined
    )
    return { holder: changes.leaseHolder() }
  }

  async renewLease(id: string) {
    const { changes } = this.#leading()
    await this.#changed(
      id,
      (one, done) => changes.renewLease(one, done),
      () => undefined
    )
    return { holder: changes.leaseHolder() }
  }

  /** Returns the epoch of the first table of the recovered group. */
  async recover({ table: json, ...command }: RequestOf<'recoverArbiters'>): Promise<number> {
    const arbiter = this.#leading()
    const recovery = { ...command, table: parseTable(json), kept: [...new Set(command.kept)] }
    const known = Math.max(recovery.table.epoch, this.#parts.keeper.view().epoch)
    await this.#changed(
      recovery,
      (one, done) => arbiter.recover(one, () => done(undefined)),
      () => undefined
    )
    return known + skippedEpochs
  }

  /** Returns the epoch of a table that includes the moves, except those that have already ended. */
  async move({ slots, to }: RequestOf<'moveSlots'>): Promise<number> {
    const { changes } = this.#leading()
    if (slots.length === 0) return this.#parts.keeper.view().epoch
    await this.#changed(
      [...new Set(slots)],
      (batch, done) => changes.move(batch, to, done),
      (refusal, batch) => this.#moveText(refusal, batch, to)
    )
    return this.#parts.keeper.view().epoch
  }

  /**
   * Aborts moves, and returns the epoch of a table without them.
   * @param slots the slots whose moves to abort. An empty list aborts all moves.
   */
  async abort(slots: readonly number[]): Promise<number> {
    const { changes } = this.#leading()
    const { table } = this.#parts.keeper.view()
    if (table === undefined) throw new RingsetError('NO_TABLE')
    const wrong = slots.find(slot => slot >= slotTotal(table))
    if (wrong !== undefined) throw slotUnknown(wrong)
    const named = slots.length === 0 ? table.moves.map(({ slot }) => slot) : slots
    // If there are no slots, still sends a no-op abort: a node that is not the leader must not
    // report that there are no moves.
    await this.#changed(
      [...new Set(named)],
      (batch, done) => changes.abort(batch, done),
      () => undefined
    )
    return this.#parts.keeper.view().epoch
  }

  /** The error message identifies the first slot that causes the refusal. */
  #moveText(refusal: ErrorCode, slots: readonly number[], to: string): string | undefined {
    const { table } = this.#parts.keeper.view()
    const isRefused = (count: number): boolean =>
      table !== undefined && typeof withMoves(table, slots.slice(0, count), to, 0) === 'string'
    const slot = slots[firstWhere([...slots.keys()], at => isRefused(at + 1))] ?? slots[0]!
    if (refusal === 'SLOT_PINNED' && table !== undefined) return pinnedText(table, slot, to)
    return moveText(refusal, slot, to)
  }

  /** Returns the epoch of a table that includes the change. */
  async changeSet(command: RequestOf<'changeSet'>): Promise<number> {
    const { changes } = this.#leading()
    const change: SetChange = {
      step: changeOf(setChanges, command.change),
      setId: command.set,
      epoch: 0,
      zone: command.zone,
      weight: command.weightHundredths,
      routers: command.routers.map(({ replica, node, address }) => {
        return { replicaId: replica, nodeId: node, address }
      })
    }
    await this.#changed(
      change,
      (change, done) => changes.changeSet(change, done),
      refusal => setText(refusal, command.set)
    )
    return this.#parts.keeper.view().epoch
  }

  /** Returns the epoch of a table that includes the change. */
  async changeZone(
    step: 'drain' | 'undrain',
    zone: string,
    nodes: readonly string[]
  ): Promise<number> {
    const { changes } = this.#leading()
    await this.#changed(
      { step, drained: { zone, nodes: [...nodes] } },
      (change, done) => changes.changeZone(change, done),
      refusal =>
        refusal === 'BAD_PACKET' ? 'a name is invalid, or there are too many names' : undefined
    )
    return this.#parts.keeper.view().epoch
  }

  permitLevel(level: number): void {
    this.#leading().permitLevel(level)
  }

  /** Returns the epoch of a table that includes the choice. */
  async resumeSets({ sets }: RequestOf<'resumeSets'>): Promise<number> {
    const { changes } = this.#leading()
    await this.#changed(
      sets.map(set => ({ ...set, slots: [...set.slots] })),
      (command, done) => changes.resume(command, done),
      () => undefined
    )
    return this.#parts.keeper.view().epoch
  }

  /** Returns the epoch of a table that includes the key. */
  async addKey(key: ApiKey): Promise<number> {
    const { changes } = this.#leading()
    if (!validApiKey(key)) {
      throw new RingsetError('USAGE', 'a name can contain up to 64 letters, digits and . _ : -')
    }
    await this.#changed(
      key,
      (key, done) => changes.addKey(key, done),
      refusal => (refusal === 'TENANT_UNKNOWN' ? `there is no tenant ${key.tenant}` : undefined)
    )
    return this.#parts.keeper.view().epoch
  }

  /** Returns the epoch of a table that includes the change. */
  async setKeyScopes(key: Pick<ApiKey, 'hash' | 'scopes'>): Promise<number> {
    const { changes } = this.#leading()
    await this.#changed(
      key,
      (one, done) => changes.setKeyScopes(one, done),
      () => undefined
    )
    return this.#parts.keeper.view().epoch
  }

  /** Returns the epoch of a table without the key. */
  async revokeKey(hash: string): Promise<number> {
    const { changes } = this.#leading()
    await this.#changed(
      hash,
      (one, done) => changes.revokeKey(one, done),
      () => undefined
    )
    return this.#parts.keeper.view().epoch
  }

  /** Returns the epoch of a table that lists the key as leaked. */
  async revokeLeakedKey({ name, ...leak }: LeakedKey & { name: string }): Promise<number> {
    const { changes } = this.#leading()
    if (name.length > 64 || leak.id.length > 12) throw new RingsetError('USAGE', 'no such key')
    await this.#changed(
      leak,
      (one, done) => changes.revokeLeakedKey(name, one, done),
      refusal => (refusal === 'FEATURE_DISABLED' ? 'the upgrade is not finalized' : undefined)
    )
    return this.#parts.keeper.view().epoch
  }

  /** Returns the epoch of a table that includes the change. */
  async changeCreation({ change, ...creation }: RequestOf<'changeCreation'>): Promise<number> {
    const { changes } = this.#leading()
    const command = { change, creation } as CreationChange
    if (!isCreationChange(command)) throw new RingsetError('USAGE', 'no such key, sink or change')
    await this.#changed(
      command,
      (one, done) => changes.changeCreation(one, done),
      refusal => (refusal === 'FEATURE_DISABLED' ? 'the upgrade is not finalized' : undefined)
    )
    return this.#parts.keeper.view().epoch
  }

  /** Returns the epoch of a table in which the cluster is in production. */
  async takeOver(): Promise<number> {
    await this.#changed(
      this.#leading().changes,
      (changes, done) => changes.takeOver(done),
      () => undefined
    )
    return this.#parts.keeper.view().epoch
  }

  /** Returns the epoch of a table that includes the change. */
  async changeAccess(request: RequestOf<'changeAccess'>): Promise<number> {
    const { changes } = this.#leading()
    if (request.change === 'suspend' || request.change === 'resume') {
      return await this.#changeSuspension(suspensionOf(request, this.#parts.keeper.view().table))
    }
    await this.#changed(
      accessCommandOf(request),
      (command, done) => changes.changeAccess(command, done, request.beforeMs),
      refusal => (refusal === 'TENANT_UNKNOWN' ? `there is no tenant ${request.tenant}` : undefined)
    )
    return this.#parts.keeper.view().epoch
  }

  async #changeSuspension(command: Suspension): Promise<number> {
    await this.#changed(
      this.#leading().changes,
      (changes, done) => changes.changeSuspension(command, done),
      refusal => (refusal === 'FEATURE_DISABLED' ? 'the upgrade is not finalized' : undefined)
    )
    return this.#parts.keeper.view().epoch
  }

  /** Replays a revocation of one of `tableKinds`. */
  async replay({ kind, name, subject }: AccessChange): Promise<void> {
    const { table } = this.#parts.keeper.view()
    const apiKeys = table?.apiKeys ?? []
    if (kind === 'listed') return await this.settings.removeListed(name, subject)
    if (kind === 'suspension') {
      await this.#changeSuspension({ tenant: { id: name, prefix: subject }, isSuspended: true })
      return
    }
    if (kind === 'leakedKey') {
      const [id = '', sinceMs] = subject.split(' ')
      await this.revokeLeakedKey({
        name,
        id,
        sinceMs: Math.max(0, Math.floor(Number(sinceMs)) || 0)
      })
      return
    }
    if (kind === 'cutoff') {
      const found = tenantOf(name, table)
      const tenant = found?.prefix === name ? found.id : undefined
      // Skip a tenant that does not exist in this history. The plan signs all users out instead.
      if (name !== '' && tenant === undefined) return
      await this.changeAccess({ change: 'signOut', sets: [], tenant, beforeMs: Number(subject) })
      return
    }
    const [hash = '', lost] = subject.split(' ')
    const scopes = apiKeys.find(key => key.hash === hash)?.scopes.filter(scope => scope !== lost)
    if (kind === 'apiKey' || scopes?.length === 0) await this.revokeKey(hash)
    else if (scopes !== undefined) await this.setKeyScopes({ hash, scopes })
  }

  async copyRevocations(records: readonly RevocationRecord[]): Promise<void> {
    await this.#changed(
      this.#leading().changes,
      (changes, done) => changes.copyRevocations(records, done),
      () => undefined
    )
  }

  #leading(): Arbiter {
    if (this.#arbiter !== undefined) return this.#arbiter
    throw new RingsetError('UNSUPPORTED', 'this node has no arbiter')
  }

  /**
   * Resolves when the routing table includes all the changes, or throws the first error. It cannot
   * hang, because the arbiter either responds or loses leadership.
   */
  async #changed<T>(
    thing: T,
    ask: (thing: T, done: Done) => void,
    textOf: (refusal: ErrorCode, thing: T) => string | undefined
  ): Promise<void> {
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => {
        const text = `the arbiters did not commit the change within ${changeMs} ms`
        reject(new RingsetError('TIMEOUT', text))
      }, changeMs)
    })
    const answer = new Promise<void>((resolve, reject) => {
      ask(thing, refusal => {
        if (refusal === undefined) resolve()
        else reject(new RingsetError(refusal, textOf(refusal, thing)))
      })
    })
    this.#parts.runner.wake(this.#leading())
    await Promise.race([answer, late]).finally(() => clearTimeout(timer))
  }
}

/** Throws USAGE. */
function accessCommandOf(request: RequestOf<'changeAccess'>): AccessCommand {
  const { change: type, sets, sinceMs, epoch = 0, voidsSignIns = true, tenant } = request
  const hasValidSets = sets.every(id => Buffer.byteLength(id) <= 64) && sets.length <= 256
  if (type === 'close' && hasValidSets) return { type, sets: [...sets], sinceMs }
  if (type === 'open') return { type, epoch, voidsSignIns }
  if (type === 'signOut') return { type, tenant }
  throw new RingsetError('USAGE', 'the access change is malformed')
}

/** Throws TENANT_UNKNOWN and NO_TABLE. */
function suspensionOf(
  { change, tenant: id = '' }: RequestOf<'changeAccess'>,
  table: RoutingTable | undefined
): Suspension {
  if (table === undefined) throw new RingsetError('NO_TABLE')
  const isSuspended = change === 'suspend'
  // A restore replays the suspension of a tenant that was added after the backup.
  const stored = isSuspended ? undefined : table.suspended?.find(one => one.id === id)
  return {
    tenant: { id, prefix: (stored ?? findTenant(table, id) ?? tenantNamed(table, id)).prefix },
    isSuspended
  }
}

/** Throws USAGE. */
function parseTable(json: string): RoutingTable {
  try {
    return decodeTable(encodeTable(JSON.parse(json)))
  } catch (error) {
    throw new RingsetError('USAGE', 'the routing table is malformed', {}, error)
  }
}

function placeText(refusal: ErrorCode, { setId, replicaId }: PlacedReplica): string | undefined {
  if (refusal === 'REPLICA_USED') {
    const group = setId === arbiterGroupId ? 'the arbiter group' : `set ${setId}`
    return `${group} has already used replica number ${replicaId} or a higher one`
  }
  if (refusal === 'SET_UNKNOWN') return `there is no set ${setId}`
  if (refusal === 'SET_LOST') return `set ${setId} is lost: its replicas cannot be changed`
  return undefined
}

function setText(refusal: ErrorCode, setId: string): string | undefined {
  if (refusal === 'SET_UNKNOWN') return `there is no set ${setId}`
  if (refusal === 'SET_USED') return `the name ${setId} belongs to an existing or removed set`
  if (refusal === 'SET_LOST')
    return `the recovery of set ${setId} has already started with another replica`
  if (refusal === 'REPLICA_UNKNOWN') return `set ${setId} has no such replica`
  if (refusal === 'BAD_PACKET') return `the id, weight, zone or routers of set ${setId} are invalid`
  if (refusal === 'LAST_SET') return `${setId} is the last set that accepts slots`
  if (refusal === 'SET_PINNED') return `users or tenants are pinned to set ${setId}`
  if (refusal === 'SET_NOT_EMPTY') return `set ${setId} is not empty`
  return undefined
}

function moveText(refusal: ErrorCode, slot: number, to: string): string | undefined {
  if (refusal === 'SET_UNKNOWN') return `there is no set ${to}`
  if (refusal === 'SLOT_UNKNOWN') return slotUnknown(slot).message
  if (refusal === 'SLOT_MOVING') return `slot ${slot} is moving to a set other than ${to}`
  if (refusal === 'SET_DRAINING') return `set ${to} is being removed`
  if (refusal === 'SET_LOST') return `set ${to} is lost`
  return undefined
}

function slotUnknown(slot: number): RingsetError {
  return new RingsetError('SLOT_UNKNOWN', `the cluster has no slot ${slot}`, { slot })
}

import { type Log, RingsetError } from '@ringset/base'
import { eraMessages } from '@ringset/protocol'
import type { ClientEvents } from '../api.ts'
import type { Conversations } from '../conversations/conversations.ts'
import type { ConnectedCluster, Start } from '../core-env.ts'
import type { Emitter } from '../emitter.ts'
import type { Receiver } from '../receiving/receiver.ts'
import { firstIdAt, freshKeyId } from '../sending/message-key.ts'
import type { Outbox } from '../sending/outbox.ts'
import { deviceState, type Progress } from './device-state.ts'
import type { SavedState } from './saved-state.ts'
import type { StoredValues } from './store.ts'

interface DeviceStartOptions {
  readonly device: Device
  readonly receiver: Receiver
  readonly conversations: Conversations
  readonly events: Emitter<ClientEvents>
  readonly log: Log
  /** Returns the current connection's sequence number. */
  readonly connSeq: () => number
}

/**
 * Determines where a device starts if it has no positions, or only positions from another cluster.
 */
export class DeviceStart {
  /** The first msgid after the restore of the cluster; 0 if it was never restored. */
  restoredFrom = 0
  readonly #options: DeviceStartOptions
  #done = Promise.resolve()
  #hasResetListener = false
  #earlyReset: ClientEvents['reset'] | undefined

  constructor(options: DeviceStartOptions) {
    this.#options = options
  }

  /** Resolves once the start positions of all sessions are persisted. */
  get done(): Promise<void> {
    return this.#done
  }

  begin(): Start {
    const { device, receiver, connSeq } = this.#options
    if (!device.starting) return {}
    let onStarted = (): void => {}
    this.#done = new Promise<void>(resolve => {
      onStarted = resolve
    }).then(async () => {
      await receiver.saveStart()
      await device.started(connSeq())
    })
    return { onStarted }
  }

  /** See `CoreEnv.onCluster`. */
  onCluster(cluster: ConnectedCluster): Start | undefined {
    const { device, receiver, conversations } = this.#options
    const { clusterId, restoredEra, isRolledBack } = cluster
    const restored = restoredEra > 0
    this.restoredFrom = restoredEra * eraMessages
    const change = device.joined(clusterId, restored)
    if (change === 'returned' || (change === 'none' && isRolledBack)) this.#onRollback(cluster)
    if (change !== 'replaced') return undefined
    if (restored) receiver.continueBefore(this.restoredFrom)
    else receiver.forget()
    conversations.forget()
    this.#emitReset({ restored, restoredToMs: cluster.restoredToMs })
    return restored ? undefined : this.begin()
  }

  /**
   * Handles a cluster rollback to a state earlier than the device's. The msgids of the cursors may
   * refer to other messages now. All new messages are stored after those that the device has, so it
   * resumes by timestamp.
   */
  #onRollback({ serverTimeMs }: ConnectedCluster): void {
    const { receiver, conversations, log } = this.#options
    const markMs = receiver.inbox.highWaterMark.value?.atMs ?? 0
    receiver.forget(Math.min(markMs, Math.floor(serverTimeMs)))
    conversations.forget()
    log.warn('client_cluster_rolled_back', {})
    this.#emitReset({ restored: true })
  }

  /**
   * Call when the application adds a `reset` listener. Returns any event that it missed, since the
   * first connection emits the event before `connect` resolves.
   */
  takeEarlyReset(): ClientEvents['reset'] | undefined {
    const event = this.#earlyReset
    this.#hasResetListener = true
    this.#earlyReset = undefined
    return event
  }

  #emitReset(event: ClientEvents['reset']): void {
    if (!this.#hasResetListener) this.#earlyReset = event
    this.#options.events.emit('reset', event)
  }
}

/** Number of message ids that one write to the store reserves. */
const idBlock = 10_000

/** Reserves ids in the store before the device uses them, so that no id is used twice. */
class Identity {
  readonly #saved: SavedState
  readonly #outbox: Outbox
  #saving = false

  constructor(saved: SavedState, outbox: Outbox) {
    this.#saved = saved
    this.#outbox = outbox
  }

  /**
   * Reserves the next block of ids before the current one is used up.
   * @param onMore called when more ids are available.
   */
  tick(connSeq: number, onMore: () => void): void {
    if (this.#outbox.idsLeft < idBlock / 2) this.save(connSeq, onMore)
  }

  save(connSeq: number, onMore: () => void): void {
    if (this.#saving) return
    const { idsLeft, idCeiling: before } = this.#outbox
    const idCeiling = idsLeft < idBlock / 2 ? before + idBlock : before
    this.#saving = true
    this.#saved
      .save({ nextClientMsgId: `${idCeiling}`, connSeq: `${connSeq}` })
      .then(
        () => {
          this.#outbox.raiseCeiling(idCeiling)
          onMore()
        },
        // Ignore the failure, because the next tick retries.
        () => {}
      )
      .finally(() => {
        this.#saving = false
      })
  }
}

interface DeviceOptions {
  readonly deviceId: string | undefined
  readonly startAt: 'oldest' | 'newest'
  readonly log: Log
}

const idBytes = 16
const formerClustersMax = 8

/** The identity of a client, which it keeps across restarts if it has a store. */
export class Device {
  readonly #options: DeviceOptions
  readonly #outbox: Outbox
  readonly #saved: SavedState | undefined
  readonly #identity: Identity | undefined
  #id = ''
  #uid = ''
  #cluster: string | undefined
  #formerClusters: readonly string[] = []
  /** The sequence number of the last connection made by an earlier run. */
  connSeq = 0
  /** Set while a device that starts at the newest messages is still finding its start positions. */
  starting = false

  constructor(options: DeviceOptions, outbox: Outbox, saved: SavedState | undefined) {
    this.#options = options
    this.#outbox = outbox
    this.#saved = saved
    this.#identity = saved && new Identity(saved, outbox)
  }

  get id(): string {
    return this.#id
  }

  /**
   * Reserves message ids and returns the positions of the sessions.
   * @param uid the user's uid; empty if it is unknown before the sign-in.
   */
  async start(values: StoredValues, uid: string): Promise<Progress> {
    const { deviceId, startAt } = this.#options
    const state = deviceState(values)
    this.#uid = state.uid ?? ''
    this.#cluster = state.cluster
    this.#formerClusters = state.formerClusters
    if (uid !== '') this.claim(uid)
    this.#id = deviceId ?? state.deviceId ?? randomId()
    // Without a store, the ids of earlier runs of this device are unknown. It then uses random ids
    // instead of a counter.
    const unknown = this.#saved === undefined && deviceId !== undefined
    // The store may be a copy or a restored backup, so ids above its stored counter may already
    // have been used.
    const isNew = deviceId === undefined && state.deviceId === undefined
    const nextId = Math.max(state.nextClientMsgId, isNew ? 1 : firstIdAt(Date.now()))
    const firstId = unknown ? freshKeyId() : nextId
    const idCeiling = this.#saved ? firstId + idBlock : Number.MAX_SAFE_INTEGER
    this.connSeq = state.connSeq
    // A store that was cleared during a run has only the later changes, and no id.
    this.starting = startAt === 'newest' && (state.connSeq === 0 || state.deviceId === undefined)
    const connSeq = this.starting ? 0 : Math.max(state.connSeq + 1, Date.now())
    await this.#saved?.save({
      deviceId: this.#id,
      nextClientMsgId: `${idCeiling}`,
      connSeq: `${connSeq}`
    })
    this.#outbox.startIds(firstId, idCeiling)
    return this.starting ? { cursors: [], position: undefined } : state
  }

  /**
   * Throws INVALID_ARGUMENT if the store belongs to another user: with that user's positions, the
   * client would miss messages.
   */
  claim(uid: string): void {
    if (this.#uid === uid) return
    if (this.#uid !== '') {
      const message = `this store belongs to user ${this.#uid}; use a separate store for ${uid}`
      throw new RingsetError('INVALID_ARGUMENT', message, { argument: 'store', owner: this.#uid })
    }
    this.#uid = uid
    this.#saved?.set('uid', uid)
  }

  /**
   * Records that the device is connected to this cluster. Unless the result is `none`, its
   * positions belong to another cluster, where the same sessions had other messages.
   * - `replaced`: the device starts anew, unless this cluster is `restored`.
   * - `returned`: the device was in this cluster before, as when a restore is reverted.
   */
  joined(clusterId: number, restored: boolean): 'none' | 'replaced' | 'returned' {
    const before = this.#cluster
    const cluster = clusterId.toString(16).padStart(12, '0')
    if (cluster === before) return 'none'
    this.#cluster = cluster
    this.#saved?.set('cluster', cluster)
    if (before === undefined) return 'none'
    const hasReturned = this.#formerClusters.includes(cluster)
    this.#formerClusters = [before, ...this.#formerClusters].slice(0, formerClustersMax)
    this.#saved?.set('formerClusters', this.#formerClusters.join(' '))
    if (hasReturned) return 'returned'
    if (!restored) this.starting = this.#options.startAt === 'newest'
    this.#options.log.warn('client_cluster_replaced', { before, cluster, restored })
    return 'replaced'
  }

  /** Call once the positions of all sessions are stored. */
  async started(connSeq: number): Promise<void> {
    this.starting = false
    // Use a ceiling above that of any save in progress.
    const idCeiling = this.#outbox.idCeiling + idBlock
    await this.#saved?.save({ nextClientMsgId: `${idCeiling}`, connSeq: `${connSeq}` })
  }

  /** @param onMore called when more message ids are available. */
  connected(connSeq: number, onMore: () => void): void {
    this.#identity?.save(this.#connSeqToStore(connSeq), onMore)
  }

  tick(connSeq: number, onMore: () => void): void {
    this.#identity?.tick(this.#connSeqToStore(connSeq), onMore)
  }

  /**
   * Returns the `connSeq` to store. It is 0 until the device has started, so that an interrupted
   * start is repeated.
   */
  #connSeqToStore(connSeq: number): number {
    return this.starting ? 0 : connSeq
  }
}

/**
 * Returns a random id. Unlike `crypto.randomUUID`, this also works on pages that were not loaded
 * over HTTPS.
 */
function randomId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(idBytes))
  return Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('')
}

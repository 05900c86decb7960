import { RingsetError } from '@ringset/base'
import type { GroupReceipt, Packet, Signal } from '@ringset/protocol/packets'
import {
  type ClientCore,
  type ClientEvents,
  type DevicePosition,
  Emitter,
  Presence,
  typingMs,
  typingSignals
} from '@ringset/sdk/internal/client'
import type { ServiceContext } from '../../foundation/context/context.ts'
import type { Presented } from './confirmations.ts'
import { ConversationChanges } from './conversation-changes.ts'
import { eventAt, placeOf, type SyncEvent } from './events.ts'
import type { StatesPosition } from './position.ts'
import type { Subscription } from './subscription.ts'
import { WatchedProfiles } from './watched-profiles.ts'

/** The maximum number of queued typing signals, and of receipts. Any more are dropped. */
const signalsMax = 100

interface StatesParts {
  readonly context: ServiceContext
  readonly uid: string
  readonly subscription: Subscription
  readonly presented: Presented
  /** Wakes the waiting call. */
  onChange(): void
}

/**
 * The events that a device gets with `include`. Each carries the current state rather than a delta,
 * so only the newest per subject is queued, and a client may receive duplicates.
 */
export class DeviceStates {
  readonly conversations: ConversationChanges | undefined
  readonly #parts: StatesParts
  readonly #core: ClientCore
  readonly #profiles: WatchedProfiles | undefined
  readonly #presence: Presence | undefined
  #watch: Record<'uids' | 'groups', readonly string[]> | undefined
  readonly #online = new Set<string>()
  #isPresenceDue = false
  /** The typing events, by `UID SESSION`. */
  readonly #typing = new Map<string, SyncEvent>()
  /** The newest receipts in small groups, with the same keys. */
  readonly #receipts = new Map<string, SyncEvent>()
  #answers = 0

  constructor(parts: StatesParts, core: ClientCore, position: DevicePosition) {
    const { context, uid, subscription, presented, onChange } = parts
    this.#parts = parts
    this.#core = core
    if (subscription.include.has('conversations')) {
      this.conversations = new ConversationChanges(context, uid, position)
    }
    if (subscription.include.has('profiles')) {
      const known = typeof presented === 'string' ? 0 : (presented.states?.profiles ?? 0)
      this.#profiles = new WatchedProfiles(context, uid, known, onChange)
    }
    if (subscription.include.has('presence')) this.#presence = this.#newPresence()
  }

  get position(): StatesPosition {
    const profiles = this.#profiles?.checksum ?? 0
    return { answers: this.#answers, log: this.conversations?.log, profiles }
  }

  /** Called when the client resumes from its position without a reset. */
  resume(position: StatesPosition | undefined): void {
    this.conversations?.resume(position?.log)
  }

  watch({ watch: uids, watchGroups: groups }: Subscription): void {
    if (JSON.stringify({ uids, groups }) === JSON.stringify(this.#watch)) return
    const wasWatching = (this.#watch?.uids.length ?? 0) > 0
    this.#watch = { uids, groups }
    for (const uid of this.#online) if (!uids.includes(uid)) this.#online.delete(uid)
    if (wasWatching || uids.length > 0) this.#presence?.watch(uids, groups)
    this.#profiles?.watch(uids)
    this.tick()
  }

  connected(): void {
    this.#presence?.connected()
  }

  tick(): void {
    const nowMs = this.#parts.context.clock.nowMs()
    this.#presence?.tick(nowMs, this.#core)
    this.#profiles?.tick(nowMs)
  }

  onChangesUnknown(): void {
    this.conversations?.noteUnknown()
    this.#parts.onChange()
  }

  onNotice(received: Packet): void {
    if (received.kind === 'PRESENCE') this.#presence?.received(received.payload.online)
    if (received.kind === 'NOTICE') {
      for (const state of received.payload.reads) this.conversations?.noteState(state)
      for (const signal of received.payload.signals) this.#noteSignal(signal)
      for (const receipt of received.payload.receipts ?? []) this.#noteReceipt(receipt)
    }
    this.#parts.onChange()
  }

  /** Rejects with the errors of the user's set. */
  async take(): Promise<SyncEvent[]> {
    const events = (await this.conversations?.take()) ?? []
    events.push(...(this.#profiles?.take() ?? []))
    const nowMs = this.#parts.context.clock.wallMs()
    if (this.#isPresenceDue) events.push(eventAt(nowMs, 'presence', { uids: [...this.#online] }))
    this.#isPresenceDue = false
    if (events.length > 0) this.#answers++
    events.push(...[...this.#typing.values()].filter(({ atMs }) => atMs + typingMs > nowMs))
    this.#typing.clear()
    events.push(...this.#receipts.values())
    this.#receipts.clear()
    return events
  }

  #noteReceipt({ session, uid: from, msgid: target }: GroupReceipt): void {
    const { context, uid } = this.#parts
    const key = `${from} ${session}`
    const isFull = this.#receipts.size >= signalsMax && !this.#receipts.has(key)
    if (this.conversations === undefined || isFull) return
    const fields = { ...placeOf(uid, session), from, target }
    this.#receipts.set(key, eventAt(context.clock.wallMs(), 'read', fields))
  }

  #noteSignal({ session, from, name }: Signal): void {
    const { context, uid, subscription } = this.#parts
    const typing = name === typingSignals.begin
    if (!subscription.include.has('typing') || !(typing || name === typingSignals.end)) return
    const key = `${from} ${session}`
    if (this.#typing.size >= signalsMax && !this.#typing.has(key)) return
    const fields = { ...placeOf(uid, session), from, typing }
    this.#typing.set(key, eventAt(context.clock.wallMs(), 'typing', fields))
  }

  #newPresence(): Presence {
    const events = new Emitter<ClientEvents>((_, error) => {
      throw error
    })
    events.on('presence', ({ uid, online }) => {
      if (online) this.#online.add(uid)
      else this.#online.delete(uid)
      this.#isPresenceDue = true
    })
    // This device only reads the presence of others.
    const show = () => Promise.reject(new RingsetError('UNSUPPORTED'))
    return new Presence({ uid: () => this.#parts.uid, events, show })
  }
}

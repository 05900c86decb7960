import { errorCodeOf, Prng, RingsetError } from '@ringset/base'
import { type Packet, type PayloadOf, packet, type ReadState } from '@ringset/protocol/packets'
import type { ClientLink } from '@ringset/sdk/internal/client'
import type { UserContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'
import type { TrafficWatch } from '../invariants/traffic-watch.ts'

export interface ReaderContext extends UserContext {
  readonly trafficWatch: TrafficWatch
  readonly devices: readonly { readonly uid: string; readonly held: ReadonlyMap<string, number> }[]
}

/** The first sequence number used here. It is above those of clients and late retries. */
const firstSequence = 2 ** 41
const deadlineMs = 10_000
const retryMs = 500
const pageSize = 3

type Request = Packet<'READ'> | Packet<'CONVERSATIONS'>

/** An operation of the history that has not ended. */
interface Operation {
  readonly process: string
  readonly f: 'read' | 'conversations'
  readonly key: string
  onEnd(done: boolean): void
}

/** A list in progress, with the entries of its pages so far. */
interface List {
  readonly operation: Operation
  readonly conversations: object[]
}

/**
 * The part of a device that marks messages as read, and tracks the read state of its sessions as a
 * conversation list does.
 */
export class ReadFollower {
  readonly #world: ReaderContext
  readonly #name: string
  readonly #uid: string
  readonly #random: Prng
  readonly #asked = new Map<number, { readonly operation: Operation; readonly list?: List }>()
  /** The read states that the device has learned since it started. */
  readonly #states = new Map<string, ReadState>()
  /** Sessions with messages since the device has started. */
  readonly #active = new Set<string>()
  #link: ClientLink | undefined
  /**
   * Whether the whole list was read since the last `changesUnknown`. Heartbeats report later
   * changes.
   */
  #listed = false
  /** Identifies the list that is being read. */
  #listing = 0
  #count = 0
  #sequence = firstSequence

  constructor(world: ReaderContext, name: string, uid: string) {
    this.#world = world
    this.#name = name
    this.#uid = uid
    this.#random = new Prng(world.seed, `read states ${name}`)
  }

  started(): void {
    this.#states.clear()
    this.#active.clear()
    this.#listed = false
  }

  connected(link: ClientLink): void {
    this.#link = link
    if (this.#listed) this.#complete()
    else this.#follow(++this.#listing)
  }

  changesUnknown(): void {
    this.#listed = false
    this.#follow(++this.#listing)
  }

  /** Ends the pending requests, since no responses arrive on a closed connection. */
  disconnected(): void {
    this.#link = undefined
    this.#listing++
    const asked = [...this.#asked.values()]
    this.#asked.clear()
    for (const { operation } of asked) this.#fail(operation, new RingsetError('TIMEOUT'))
  }

  /** Marks some of the delivered messages as read. */
  delivered(session: string, msgid: number): void {
    this.#active.add(session)
    if (this.#listed) this.#complete()
    if (this.#random.below(3) > 0) return
    const { kernel } = this.#world
    kernel.schedule(this.#random.below(200), () => {
      if (this.#link !== undefined) this.#read(session, Math.max(msgid - this.#random.below(3), 1))
    })
  }

  /** Reads the whole list at a time when nothing is in flight between sets. */
  settle(onEnd: (done: boolean) => void): void {
    if (this.#link === undefined) onEnd(false)
    else this.#list(true, onEnd)
  }

  /** @returns whether the packet is for this part of the device. */
  takes(received: Packet): boolean {
    if (received.kind === 'NOTICE') {
      for (const state of received.payload.reads) this.#learn(state)
      return true
    }
    const asked = this.#asked.get(received.sequence)
    if (asked === undefined) return false
    this.#asked.delete(received.sequence)
    const { operation, list } = asked
    if (received.kind === 'READ_OK') {
      this.#learn(received.payload)
      this.#end(operation, received.payload)
    } else if (received.kind === 'CONVERSATIONS_OK') this.#page(list!, received.payload)
    else if (received.kind === 'ERROR') {
      const { code, text } = received.payload
      this.#fail(operation, new RingsetError(errorCodeOf(code), text))
    }
    return true
  }

  /** Describes a read state on which the device and the user's set disagree. */
  problem(): string | undefined {
    if (!this.#listed) return `${this.#name} has no conversation list`
    if (this.#asked.size > 0) return `${this.#name} is waiting for a read state response`
    for (const session of this.#world.sessions) {
      if (!this.#world.members(session).includes(this.#uid)) continue
      const stored = this.#world.trafficWatch.readStateOf(session, this.#uid)
      if (stored === undefined || !this.#world.trafficWatch.showsReceipts(session, this.#uid))
        continue
      const known = this.#states.get(session)
      for (const name of ['readTo', 'peerReadTo', 'peerDeliveredTo'] as const) {
        // A session that began after the list was read has no state until one of its cursors moves.
        const held = known?.[name] ?? 0
        // Receipts arrive before they are stored.
        if (held === stored[name] || (name === 'peerDeliveredTo' && held > stored[name])) continue
        return `${this.#name} has ${name} ${held} of ${session} instead of ${stored[name]}`
      }
      const newest = this.#world.trafficWatch.newestOf(session, this.#uid)
      if ((known?.peerDeliveredTo ?? 0) < newest && this.#heldByPeer(session) >= newest) {
        return `${this.#name} does not know that message ${newest} of ${session} was delivered`
      }
    }
    return undefined
  }

  /** The newest message that a device of the other member has ever received. */
  #heldByPeer(session: string): number {
    const members = this.#world.members(session)
    const devices = this.#world.devices.filter(
      ({ uid }) => uid !== this.#uid && members.includes(uid)
    )
    return Math.max(0, ...devices.map(({ held }) => held.get(session) ?? 0))
  }

  /** Merges a read state, allowing for a notice that overtakes an older response. */
  #learn(state: ReadState): void {
    const { session, peerDeliveredTo } = state
    const held = this.#heldByPeer(session)
    // A device also acknowledges the messages that it skips, as expired or as before its start.
    const { retention, keptMessages, newDevices } = this.#world.swarm
    if (
      peerDeliveredTo > held &&
      !this.#world.invariants.mayFork &&
      !newDevices &&
      !(retention && keptMessages > 0)
    ) {
      const text = `${session} counts as delivered up to ${peerDeliveredTo} instead of ${held}`
      throw new SimFailure('receipts', `${this.#name}: ${text}`)
    }
    const known = this.#states.get(state.session) ?? state
    this.#states.set(state.session, {
      ...state,
      readTo: Math.max(state.readTo, known.readTo),
      peerReadTo: Math.max(state.peerReadTo, known.peerReadTo),
      peerDeliveredTo: Math.max(state.peerDeliveredTo, known.peerDeliveredTo)
    })
  }

  #follow(listing: number): void {
    const isCurrent = (): boolean => this.#listing === listing
    this.#list(false, done => {
      if (!isCurrent()) return
      this.#listed = done
      if (done) this.#complete()
      else this.#world.kernel.schedule(retryMs, () => isCurrent() && this.#follow(listing))
    })
  }

  /** Requests the state of sessions that moved to the beginning of the list while it was read. */
  #complete(): void {
    for (const session of this.#active) {
      if (this.#states.has(session)) this.#active.delete(session)
      else this.#read(session, 0)
    }
  }

  #read(session: string, msgid: number): void {
    const uid = this.#uid
    const operation = this.#begin('read', session, { uid, msgid }, () => {})
    this.#ask(packet('READ', { uid, session, msgid }), operation)
  }

  #list(settled: boolean, onEnd: (done: boolean) => void): void {
    const operation = this.#begin('conversations', this.#uid, { settled }, onEnd)
    const request = packet('CONVERSATIONS', { uid: this.#uid, limit: pageSize, after: '' })
    this.#ask(request, operation, { operation, conversations: [] })
  }

  #page(list: List, { conversations, next }: PayloadOf<'CONVERSATIONS_OK'>): void {
    for (const { state, message } of conversations) {
      this.#learn(state)
      list.conversations.push({ ...state, atMs: message.atMs })
    }
    const { operation } = list
    if (next === '') this.#end(operation, { conversations: list.conversations })
    else {
      const page = { uid: this.#uid, limit: pageSize, after: next }
      this.#ask(packet('CONVERSATIONS', page), operation, list)
    }
  }

  #begin(f: Operation['f'], key: string, request: object, onEnd: Operation['onEnd']): Operation {
    const process = `${this.#name}%${++this.#count}`
    this.#world.history.add(process, 'invoke', f, key, request)
    return { process, f, key, onEnd }
  }

  #ask(request: Request, operation: Operation, list?: List): void {
    const sequence = ++this.#sequence
    this.#asked.set(sequence, { operation, ...(list && { list }) })
    this.#link?.send({ ...request, bootId: 1, sequence })
    this.#world.kernel.schedule(deadlineMs, () => {
      if (this.#asked.delete(sequence)) this.#fail(operation, new RingsetError('TIMEOUT'))
    })
  }

  #end({ process, f, key, onEnd }: Operation, value: object): void {
    this.#world.history.add(process, 'ok', f, key, value)
    onEnd(true)
  }

  #fail({ process, f, key, onEnd }: Operation, error: RingsetError): void {
    this.#world.history.failed(process, f, key, error)
    onEnd(false)
  }
}

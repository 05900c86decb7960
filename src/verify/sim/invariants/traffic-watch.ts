import { errorCodes } from '@ringset/base'
import { type EndpointId, memberIndexOf, parseSession, routerEndpoint } from '@ringset/protocol'
import { noSlot, type Packet, type ReadState, type Route } from '@ringset/protocol/packets'
import type { ReplicaApi, StateMachine } from '@ringset/raft'
import type { SessionRow } from '@ringset/router/rows'
import {
  isContact,
  PairParticipant,
  RouterMachine,
  readStateOf,
  sameConnection
} from '@ringset/router/rows'
import { Transfer } from '@ringset/transfer'
import type { SimNetwork } from '../cluster/sim-network.ts'
import type { ClusterContext, SimProcess } from '../cluster/sim-process.ts'
import type { Site } from '../tampering.ts'
import type { SetProgress } from '../users/heartbeat-check.ts'
import { SimFailure } from './invariants.ts'
import { rowsOf } from './router-rows.ts'
import type { SlotWatch } from './slot-watch.ts'

interface TrafficContext extends ClusterContext {
  readonly network: SimNetwork
  readonly slotWatch: SlotWatch
}

const dropped = errorCodes.PROPOSAL_DROPPED.number
const behind = errorCodes.ROUTER_BEHIND.number
const stale = errorCodes.STALE_SLOT.number

/**
 * The oldest unacknowledged position of a channel, and the leaders at both ends when it was first
 * sent.
 */
interface ChannelFacts {
  sent: number
  acked: number
  position: number
  source: EndpointId
  target: EndpointId
}

/** Observes the packets between roles and their effect on routers, and counts rare situations. */
export class TrafficWatch {
  readonly #world: TrafficContext
  readonly #channels = new Map<string, ChannelFacts>()
  readonly #sequences = new Map<string, number>()
  /** Message id of a device → first term in which it was used. */
  readonly #used = new Map<string, number>()
  readonly #machines = new Map<string, RouterMachine>()
  /** Router → a function that returns the epoch since which it owns a slot. */
  readonly #ownership = new Map<EndpointId, (slot: number) => number | undefined>()

  constructor(world: TrafficContext) {
    this.#world = world
  }

  /** A user's presence at a set's leader; undefined if there is no leader. */
  routesOf(setId: string, slot: number, uid: string): readonly Route[] | undefined {
    for (const { replicas } of this.#world.nodes) {
      for (const { group, replicaId, api } of replicas) {
        if (group !== setId || !api.leading()) continue
        const { presence } = this.#machines.get(`${group}/${replicaId}`)!
        return presence.routes(rowsOf(api), slot, uid)
      }
    }
    return undefined
  }

  /** A session as stored by the leader of the member's set; undefined if there is no leader. */
  readStateOf(session: string, uid: string): ReadState | undefined {
    const row = this.#rowOf(session, uid)
    return row && readStateOf(new PairParticipant(row, memberIndexOf(session, uid)))
  }

  /** Whether the receipts of the other member are shown to the user. */
  showsReceipts(session: string, uid: string): boolean {
    const row = this.#rowOf(session, uid)
    return row !== undefined && isContact(row, memberIndexOf(session, uid))
  }

  /** The newest message that the user has sent in a session, according to the user's set. */
  newestOf(session: string, uid: string): number {
    return this.#rowOf(session, uid)?.state.members[memberIndexOf(session, uid)]?.newest ?? 0
  }

  /** What a user's set has applied; undefined while no leader owns the user's slot. */
  progressOf(uid: string, sessions: readonly string[]): SetProgress | undefined {
    // Permanent faults can leave no node at all.
    const view = this.#world.nodes.find(({ retired }) => !retired)?.keeper.view()
    if (view === undefined || view.epoch === 0) return undefined
    const slot = view.slotOf(uid)
    const [leader] = this.#world.leadersOf(view.owner(slot)?.setId ?? '')
    if (leader === undefined) return undefined
    const { ownership } = this.#machines.get(`${leader.group}/${leader.replicaId}`)!
    const rows = rowsOf(leader.api)
    if (ownership.state(rows, slot) !== 'owned') return undefined
    const latest = new Map<string, number>()
    for (const session of sessions) {
      const row = this.#rowOf(session, uid)!
      if ((row.localMembers & (1 << memberIndexOf(session, uid))) !== 0)
        latest.set(session, row.latest)
    }
    return { slotEpoch: ownership.slotEpoch(rows, slot), latest }
  }

  #rowOf(session: string, uid: string): SessionRow | undefined {
    const view = this.#world.nodes.find(({ retired }) => !retired)!.keeper.view()
    const slot = view.slotOf(parseSession(session).routingKey)
    const [leader] = this.#world.leadersOf(view.owner(view.slotOf(uid))?.setId ?? '')
    if (leader === undefined) return undefined
    const { group, replicaId, api } = leader
    const { sessions } = this.#machines.get(`${group}/${replicaId}`)!
    return sessions.get(rowsOf(api), slot, session)
  }

  sent(from: EndpointId, to: EndpointId, sent: Packet): void {
    const { marks } = this.#world
    switch (sent.kind) {
      case 'ERROR':
        if (sent.payload.code === dropped) marks.hit('proposal dropped by a leader change')
        else if (sent.payload.code === behind) marks.hit('router behind its asker')
        else if (sent.payload.code === stale) this.#judgeStale(from, sent)
        break
      case 'CHANNEL':
        this.#channel(from, to, sent.payload)
        break
      case 'CHANNEL_OK':
        this.#channelAcked(from, to, sent.payload.position)
        break
      case 'SYNC_OK':
        if (sent.payload.pages.length > 0) marks.hit('device asked for a gap')
        if (sent.payload.compare) marks.hit('position of a device was unknown')
        break
      case 'HISTORY_READ':
        if (sent.payload.copy && from.startsWith('transfer/')) marks.hit('push repeated')
        break
      case 'SLOT_READ_OK':
        if (sent.payload.rows.some(({ key }) => key.includes('/access/'))) {
          marks.hit('ban moved with its slot')
        }
        break
      case 'DELIVER':
        this.#delivery(to, sent.payload.transferBootId)
        break
      default:
    }
  }

  /** Checks E-4: a request may be refused as stale only after its own slot has changed. */
  #judgeStale(from: EndpointId, { slot, slotEpoch }: Packet): void {
    const own = this.#ownership.get(from)?.(slot)
    // A request without a slot may be refused because of an old table.
    if (own === undefined || slot === noSlot || slotEpoch < own) return
    const text = `${from} refuses slot ${slot} with epoch ${slotEpoch} as stale, but owns it since ${own}`
    throw new SimFailure('refusals', text)
  }

  /**
   * Called when a process adopts a newer routing table.
   * @param from the sender of the table.
   */
  adopted(from: SimProcess): void {
    const client = from.endpoints.some(endpoint => endpoint.startsWith('client/'))
    if (client) this.#world.marks.hit('table adopted from a client')
  }

  #delivery(to: EndpointId, transferBootId: number): void {
    const transfer = this.#world.network.homeOf(to)?.roles.get(to)
    if (transfer instanceof Transfer && transfer.transferBootId !== transferBootId) {
      this.#world.marks.hit('delivery for an earlier life of a transfer')
    }
  }

  #channel(
    source: EndpointId,
    target: EndpointId,
    batch: {
      sourceSet: string
      targetSet: string
      firstPosition: number
      items: readonly unknown[]
    }
  ): void {
    const { marks } = this.#world
    const key = `${batch.sourceSet} ${batch.targetSet}`
    const last = batch.firstPosition + batch.items.length - 1
    const known = this.#channels.get(key)
    if (known === undefined) {
      const position = batch.firstPosition
      this.#channels.set(key, { sent: last, acked: 0, position, source, target })
      return
    }
    if (batch.firstPosition <= known.sent) marks.hit('channel batch sent again')
    known.sent = Math.max(known.sent, last)
    if (known.position > known.acked) return
    known.position = batch.firstPosition
    known.source = source
    known.target = target
  }

  #channelAcked(target: EndpointId, source: EndpointId, position: number): void {
    const setOf = (endpoint: EndpointId): string => endpoint.split('/')[1]!
    const known = this.#channels.get(`${setOf(source)} ${setOf(target)}`)
    if (known === undefined || position <= known.acked) return
    known.acked = position
    if (position >= known.position && known.source !== source && known.target !== target) {
      this.#world.marks.hit('channel resumed after both leaders changed')
    }
  }

  /** @param api returns the API of the replica that runs this state machine, once it exists. */
  machine(machine: StateMachine, site: Site, api: () => ReplicaApi): void {
    if (!(machine instanceof RouterMachine)) return
    const { group, replicaId } = site
    this.#world.slotWatch.machine(machine, site)
    this.#machines.set(`${group}/${replicaId}`, machine)
    this.#ownership.set(routerEndpoint(group, replicaId), slot => {
      const { ownership } = machine
      const rows = rowsOf(api())
      // A split changes a slot too, without a new epoch.
      return ownership.newestSpace(rows).splits ? undefined : ownership.slotEpoch(rows, slot)
    })
    this.#dedup(machine, api)
    this.#presence(machine)
    this.#dispensed(machine, api)
  }

  #dedup({ dedup }: RouterMachine, api: () => ReplicaApi): void {
    const add = dedup.add.bind(dedup)
    const find = dedup.find.bind(dedup)
    dedup.add = (row, clientMsgId, msgid, window) => {
      const id = `${row.session.key} ${row.sender} ${clientMsgId}`
      if (!this.#used.has(id)) this.#used.set(id, api().term())
      add(row, clientMsgId, msgid, window)
    }
    dedup.find = (row, clientMsgId) => {
      const msgid = find(row, clientMsgId)
      const firstTerm =
        typeof msgid === 'number'
          ? this.#used.get(`${row.session.key} ${row.sender} ${clientMsgId}`)
          : undefined
      if (firstTerm !== undefined && api().leading() && api().term() > firstTerm) {
        this.#world.marks.hit('duplicate answered after a leader change')
      }
      return msgid
    }
  }

  #presence({ presence, transfers }: RouterMachine): void {
    const { marks } = this.#world
    const register = presence.register.bind(presence)
    const unregister = presence.unregister.bind(presence)
    const instances = new Map<string, { id: string; bootId: number }>()
    presence.register = (rows, slot, uid, route, devicesMax) => {
      const newer = presence
        .routes(rows, slot, uid)
        .find(other => other.deviceId === route.deviceId && other.connSeq > route.connSeq)
      const registration = register(rows, slot, uid, route, devicesMax)
      if (newer !== undefined && 'replaced' in registration) {
        throw new SimFailure(
          'presence',
          `${uid}/${route.deviceId}: ${shown(route)} replaced the newer ${shown(newer)}`
        )
      }
      if (!('replaced' in registration)) {
        if ('newerConnSeq' in registration || registration.error === 'DEVICE_REPLACED') {
          marks.hit('late register fenced')
        }
        return registration
      }
      const device = `${uid}\n${route.deviceId}`
      const before = instances.get(device)
      if (before !== undefined && transfers.dead(rows, before.id, before.bootId)) {
        marks.hit('presence healed after transfer loss')
      }
      instances.set(device, { id: route.transferId, bootId: route.transferBootId })
      return registration
    }
    presence.unregister = (rows, slot, uid, route) => {
      const other = presence
        .routes(rows, slot, uid)
        .find(other => other.deviceId === route.deviceId && !sameConnection(other, route))
      const removed = unregister(rows, slot, uid, route)
      if (other === undefined) return removed
      if (!presence.routes(rows, slot, uid).some(route => sameConnection(route, other))) {
        throw new SimFailure(
          'presence',
          `${uid}/${route.deviceId}: the end of ${shown(route)} removed ${shown(other)}`
        )
      }
      marks.hit('late unregister fenced')
      return removed
    }
  }

  #dispensed({ sequences }: RouterMachine, api: () => ReplicaApi): void {
    const raise = sequences.raise.bind(sequences)
    let raisedTerm = 0
    sequences.raise = (rows, slot, name, step, era) => {
      const term = api().term()
      const before = this.#sequences.get(name)
      if (before !== undefined && before !== term && raisedTerm !== term) {
        this.#world.marks.hit('sequence range given up')
      }
      raisedTerm = term
      this.#sequences.set(name, term)
      return raise(rows, slot, name, step, era)
    }
  }
}

const shown = ({ transferId, connId, connSeq }: Route): string =>
  `${transferId}:${connId} (connSeq ${connSeq})`

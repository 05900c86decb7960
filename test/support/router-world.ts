import { ByteWriter } from '@ringset/base/encoding'
import {
  type EndpointId,
  p2pSession,
  parseSession,
  routerEndpoint,
  type SetMark,
  type WitnessedMarks,
  withMark
} from '@ringset/protocol'
import {
  answer,
  type KindName,
  type Packet,
  type PacketHeader,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import { type EventOptions, Router, type SearchFiles } from '@ringset/router'
import { encodeEra, eraKey } from '@ringset/router/rows'
import { assignRuns, type TableView } from '@ringset/routing-table'
import { compileTable } from '@ringset/routing-table/codec'
import type { Archive } from '../../src/router/conversation/retention/leader/archive.ts'
import type { RouterLimits } from '../../src/router/kernel/limits.ts'
import type { SlotState } from '../../src/router/kernel/state/ownership.ts'
import { slotStates } from '../../src/router/kernel/state/ownership.ts'
import type { NotificationOptions } from '../../src/router/modules/notifications/leader/notification-term.ts'
import { FakeDisk, FakeRaftGroup, type FakeReplica } from './fake-replica.ts'
import { FakeRoleEnv, type SentPacket } from './fake-role-env.ts'

export interface WorldNode {
  readonly endpoint: EndpointId
  readonly setId: string
  readonly replicaId: number
  readonly env: FakeRoleEnv
  readonly router: Router
  readonly replica: FakeReplica
  readonly disk: FakeDisk
}

export interface WorldPacket extends SentPacket {
  readonly from: EndpointId
}

export interface WorldOptions {
  readonly limits?: Partial<RouterLimits>
  readonly transferLeaseMs?: number
  readonly events?: EventOptions
  readonly notifications?: NotificationOptions
  /** Initial rows of every replica. */
  readonly rows?: ReadonlyMap<string, Buffer>
  readonly searchFiles?: SearchFiles
  readonly archive?: Archive
  readonly diskLow?: (setId: string, replicaId: number) => boolean
}

/**
 * Router groups of three replicas over a network without delay. Packets to other roles are
 * collected in `outside`. The arbiter accepts all announcements. Sets outside the world know
 * no marks.
 */
export class RouterWorld {
  readonly groups = new Map<string, FakeRaftGroup>()
  readonly nodes = new Map<EndpointId, WorldNode>()
  /** Packets to endpoints that are not routers. */
  outside: WorldPacket[] = []
  /** Packets between routers that were delivered. */
  carried: WorldPacket[] = []
  /** Endpoints whose packets are dropped in both directions. */
  readonly cut = new Set<EndpointId>()
  /** Set → what the arbiter knows about its log. */
  readonly marks = new Map<string, WitnessedMarks>()
  view: TableView
  readonly #options: WorldOptions
  #sequence = 0
  #era = 0

  constructor(view: TableView, setIds: readonly string[], options: WorldOptions = {}) {
    this.view = view
    this.#options = options
    for (const setId of setIds) {
      this.groups.set(setId, new FakeRaftGroup())
      for (const replicaId of [1, 2, 3]) this.#add(setId, replicaId)
    }
    // Each new leader asks the leaders of the other sets.
    for (const group of this.groups.values()) group.lead(1)
    this.settle()
    for (const { router } of this.nodes.values()) router.tick()
    this.settle()
  }

  #add(setId: string, replicaId: number): void {
    const endpoint = routerEndpoint(setId, replicaId)
    const env = new FakeRoleEnv(endpoint, 100 * this.nodes.size + 7)
    env.view = () => this.view
    const disk = new FakeDisk()
    for (const [key, value] of this.#options.rows ?? []) disk.rows.set(key, value)
    let replica: FakeReplica | undefined
    const { limits, transferLeaseMs = 1_000 } = this.#options
    const router = new Router(env, {
      setId,
      replicaId,
      identity: { nodeId: `n${replicaId}`, address: '127.0.0.1:1', version: '1' },
      arbiters: [],
      announceMs: 1_000,
      transferLeaseMs,
      limits: { witnessWaitMs: 0, ...limits },
      events: this.#options.events,
      notifications: this.#options.notifications,
      searchFiles: this.#options.searchFiles,
      archive: this.#options.archive,
      diskLow: () => this.#options.diskLow?.(setId, replicaId) ?? false,
      replica: (machine, _send, onLeadership) => {
        replica = this.groups.get(setId)!.join(replicaId, machine, onLeadership, disk)
        return replica
      }
    })
    this.nodes.set(endpoint, {
      endpoint,
      setId,
      replicaId,
      env,
      router,
      replica: replica!,
      disk
    })
    router.start()
    // Fake replicas exchange no packets, from which they would learn that their set has served.
    router.serveUnchecked()
  }

  node(setId: string, replicaId: number): WorldNode {
    return this.nodes.get(routerEndpoint(setId, replicaId))!
  }

  leader(setId: string): WorldNode {
    return this.node(setId, this.groups.get(setId)!.leader)
  }

  /** Delivers all committed entries to the new leader before it leads. */
  lead(setId: string, replicaId: number): void {
    this.groups.get(setId)!.lead(replicaId)
    this.settle()
    for (const node of this.nodes.values()) if (node.setId === setId) node.router.tick()
    this.settle()
  }

  adopt(view: TableView): void {
    this.view = view
    for (const { router } of this.nodes.values()) router.onTable()
  }

  /**
   * Moves the slot of a key to another set, as the arbiter would, and waits for the clean-up.
   * @param whileSealed called after the last rows were copied.
   */
  move(key: string, to: string, whileSealed?: () => void): void {
    const slot = this.view.slotOf(key)
    const table = this.view.table!
    const epoch = table.epoch + 1
    this.adopt(compileTable({ ...table, epoch, moves: [{ slot, to, epoch }] }))
    for (let ticks = 0; ; ticks++) {
      if (ticks > 500) throw new Error('the slot is not imported')
      this.pass(10)
      if (this.take('MOVE_REPORT').some(({ payload }) => payload.outcome === 'imported')) break
    }
    whileSealed?.()
    const runs = assignRuns(table.runs, new Map([[slot, to]]), epoch + 1)
    this.adopt(compileTable({ ...table, epoch: epoch + 1, runs }))
    this.pass(3_000)
  }

  /** Flushes and delivers packets until nothing changes. */
  settle(rounds = 200): void {
    for (let round = 0; round < rounds; round++) {
      for (const { router } of this.nodes.values()) router.flush()
      if (!this.#carry()) return
    }
    throw new Error('the world does not settle')
  }

  #carry(): boolean {
    let moved = false
    for (const { endpoint, env } of this.nodes.values()) {
      for (const { to, packet: sent, epoch } of env.take()) {
        const target = this.nodes.get(to)
        if (target === undefined && sent.kind === 'WITNESS') {
          const { router } = this.nodes.get(endpoint)!
          const marks =
            to.startsWith('arbiter/') && !this.cut.has(to) ? this.#witness(endpoint, sent) : []
          if (!this.cut.has(to)) router.onPacket(to, answer(sent, 'WITNESS_OK', { marks }))
          moved = true
          continue
        }
        if (target === undefined) {
          this.outside.push({ from: endpoint, to, packet: sent, epoch })
          if (sent.kind === 'ANNOUNCE' && !this.cut.has(to)) {
            this.nodes.get(endpoint)!.router.onPacket(to, answer(sent, 'ANNOUNCE_OK', {}))
          }
          continue
        }
        moved = true
        if (this.cut.has(endpoint) || this.cut.has(to)) continue
        this.carried.push({ from: endpoint, to, packet: sent, epoch })
        target.router.onPacket(endpoint, { ...sent, epoch })
      }
    }
    return moved
  }

  /** Stores the mark of a router as the arbiters do, and returns all marks of its set. */
  #witness(from: EndpointId, { payload: { mark } }: Packet<'WITNESS'>): SetMark[] {
    const { setId } = this.nodes.get(from)!
    if (mark !== undefined) this.marks.set(setId, withMark(this.marks.get(setId), '', mark))
    return [...(this.marks.get(setId)?.marks ?? [])]
  }

  /**
   * Copies the disks of a set.
   * @returns a function that starts all its replicas from the copies.
   */
  snapshot(setId: string): () => void {
    const group = this.groups.get(setId)!
    const log = group.log.slice(0, group.committed)
    const nodes = [...this.nodes.values()].filter(node => node.setId === setId)
    const disks = nodes.map(({ disk }) => ({ rows: new Map(disk.rows), applied: disk.applied }))
    return () => {
      group.lead(0)
      group.log.splice(0, group.log.length, ...log)
      group.committed = log.length
      for (const [i, { router, replica, disk }] of nodes.entries()) {
        replica.rewind('', disks[i]!.rows)
        disk.applied = disks[i]!.applied
        for (const up of [true, false]) router.onPeer(routerEndpoint(setId, 9), up, false)
      }
      this.lead(setId, 1)
    }
  }

  /** As after restoring a backup of this moment, the msgids of each session jump. */
  beginEra(): void {
    const era = encodeEra(++this.#era)
    for (const group of this.groups.values()) group.lead(0)
    for (const { setId, replica } of this.nodes.values()) {
      for (let slot = 0; slot < this.view.table!.slotCount; slot++) {
        const key = eraKey(slot)
        if (this.view.owner(slot)!.setId === setId) replica.rewind(key, new Map([[key, era]]))
      }
    }
    for (const setId of this.groups.keys()) this.lead(setId, 1)
  }

  /** Advances time in ticks of 10 ms. */
  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += 10) {
      for (const { env, router } of this.nodes.values()) {
        env.now += 10
        router.tick()
      }
      this.settle()
    }
  }

  /** Delivers a packet without flushing. Returns its sequence. */
  post<K extends KindName>(
    to: EndpointId,
    kind: K,
    payload: PayloadOf<K>,
    header: Partial<PacketHeader> = {},
    from: EndpointId = 'logic/l1'
  ): number {
    const sequence = ++this.#sequence
    const sent = packet(kind, payload, { bootId: 5_000, sequence, ...header })
    this.nodes.get(to)!.router.onPacket(from, sent)
    return sequence
  }

  /** Returns the response to `sequence` and removes it from `outside`. */
  answer(sequence: number): Packet {
    const at = this.outside.findIndex(
      packet => packet.packet.bootId === 5_000 && packet.packet.sequence === sequence
    )
    if (at < 0) throw new Error(`no answer to ${sequence}`)
    return this.outside.splice(at, 1)[0]!.packet
  }

  ask<K extends KindName>(
    to: EndpointId,
    kind: K,
    payload: PayloadOf<K>,
    header: Partial<PacketHeader> = {},
    from: EndpointId = 'logic/l1'
  ): Packet {
    const sequence = this.post(to, kind, payload, header, from)
    // A request may need several log entries, between which no packet is sent.
    const isAnswered = () => this.outside.some(sent => sent.packet.sequence === sequence)
    this.settle()
    for (let turns = 0; turns < 20 && !isAnswered(); turns++) this.settle()
    return this.answer(sequence)
  }

  /** Header of a request with the routing key `key`, according to the current table. */
  routedBy(key: string): Partial<PacketHeader> {
    const slot = this.view.slotOf(key)
    return { slot, slotEpoch: this.view.owner(slot)!.slotEpoch }
  }

  sessionHeader(a: string, b: string): Partial<PacketHeader> {
    const session = p2pSession(a, b)
    return this.routedBy(parseSession(session).routingKey)
  }

  append(to: EndpointId, from: string, peer: string, clientMsgId: number, text = 'hi'): Packet {
    return this.ask(
      to,
      'APPEND',
      appendPayload(from, peer, clientMsgId, text),
      this.sessionHeader(from, peer)
    )
  }

  register(
    to: EndpointId,
    uid: string,
    route: PayloadOf<'REGISTER'>['route'],
    issuedAtMs = 2 ** 48 + route.connSeq
  ): Packet {
    return this.ask(to, 'REGISTER', { uid, route, issuedAtMs }, this.routedBy(uid))
  }

  /** Returns the packets of one kind to other roles and removes them. */
  take<K extends KindName>(kind: K): { to: EndpointId; payload: PayloadOf<K> }[] {
    const taken = this.outside.filter(packet => packet.packet.kind === kind)
    this.outside = this.outside.filter(packet => packet.packet.kind !== kind)
    return taken.map(packet => ({ to: packet.to, payload: packet.packet.payload as PayloadOf<K> }))
  }
}

export function appendPayload(
  from: string,
  peer: string,
  clientMsgId: number,
  text = 'hi'
): PayloadOf<'APPEND'> {
  return {
    session: p2pSession(from, peer),
    uid: from,
    deviceId: 'phone',
    clientMsgId,
    type: 0,
    body: Buffer.from(text)
  }
}

/** Rows in which all 64 slots are in `state` since `slotEpoch`. */
export function ownershipRows(state: SlotState, slotEpoch: number): Map<string, Buffer> {
  const meta = new ByteWriter()
  meta.u8(1)
  meta.varint(64)
  const page = new ByteWriter()
  page.u8(1)
  page.varint(64)
  page.u8(slotStates.indexOf(state))
  page.varint(slotEpoch)
  return new Map([
    ['group/ownership', meta.copy()],
    ['group/ownership/0', page.copy()]
  ])
}

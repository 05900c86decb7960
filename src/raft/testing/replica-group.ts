import { createHash } from 'node:crypto'
import { noMetrics, Prng, silentLog } from '@ringset/base'
import { crc32 } from '@ringset/base/encoding'
import { decodeRaftMessage, encodeRaftMessage } from '../codec.ts'
import type { Difference } from '../comparison/comparison-api.ts'
import type { RaftConfig, Refusal } from '../raft-api.ts'
import { createReplica } from '../replica/replica.ts'
import type { ProposeOutcome, ReplicaApi } from '../replica/replica-api.ts'
import type { Rows, StateMachine } from '../replica/state-machine.ts'
import type { TrimLimits } from '../replica/trim.ts'
import { MemoryDisk } from '../storage/memory/memory-store.ts'
import type { RaftMessage } from '../types.ts'

export const groupRaftConfig: Omit<RaftConfig, 'id'> = {
  electionTicks: 25,
  heartbeatTicks: 5,
  recampaignTicks: 5,
  checkQuorumTicks: 35,
  handOverTicks: 50,
  maxInflightMessages: 8,
  maxInflightBytes: 1 << 20,
  maxMessageBytes: 64 * 1024,
  maxUncommittedBytes: 1 << 20,
  preVote: true,
  checkQuorum: true
}

/**
 * Stores every entry in its own row, and a running checksum over all entries in another row. The
 * checksum is cached in decoded form, as in the real state machines, so that a missing `reset` is
 * detected.
 */
export class JournalMachine implements StateMachine {
  #sum: number | undefined
  /** Called after every applied entry. */
  onApplied: (index: number, text: string, sum: number) => void = () => {}

  apply(index: number, data: Buffer, rows: Rows): unknown[] {
    this.#sum ??= rows.get('sum')?.readUInt32BE() ?? 0
    this.#sum = crc32(data, this.#sum)
    const row = Buffer.alloc(4)
    row.writeUInt32BE(this.#sum)
    rows.put('sum', row)
    rows.put(`entry/${index}`, data)
    this.onApplied(index, data.toString('latin1'), this.#sum)
    return [index, data.length]
  }

  isHousekeeping(data: Buffer): boolean {
    return data.toString('latin1') === 'housekeeping'
  }

  reset(): void {
    this.#sum = undefined
  }
}

export interface GroupNode {
  readonly id: number
  disk: MemoryDisk
  machine: JournalMachine
  /** Undefined while the node is down. */
  replica: ReplicaApi | undefined
  /** Number of starts. */
  life: number
}

interface Wire {
  readonly from: number
  readonly to: number
  readonly data: Buffer
}

interface GroupOptions {
  readonly seed?: number
  readonly thrifty?: boolean
  readonly trim?: TrimLimits
  /** Nodes that are not started at the beginning. */
  readonly down?: readonly number[]
  /** The first voters; the others of the three replicas join. Default: all three. */
  readonly founders?: readonly number[]
  /** The period of the comparison of rows. Default: only on request. */
  readonly compareMs?: number
  /** Creates the state machine of a starting replica. Default: a `JournalMachine`. */
  readonly machine?: () => StateMachine
}

/**
 * A group of three replicas with disks in memory and connections that a test can cut. Time advances
 * only in `pass`, and every message passes through the codec.
 */
export class ReplicaGroup {
  readonly nodes: GroupNode[]
  nowMs = 0
  wires: Wire[] = []
  /** Replicas that prefer not to lead. */
  readonly reluctant = new Set<number>()
  /** Replicas with damaged files. */
  readonly damaged = new Set<number>()
  /** The differing rows that the leaders have kept. */
  readonly kept: Difference[] = []
  /** Whether leaders fail to keep differing rows. */
  isFull = false
  /** See `ReplicaOptions.cpuWait`. */
  cpuWait = 0
  /** Whether the replicas may use the messages and the entry that end a stall. */
  settlesDamage = true
  /** See `ComparisonOptions`. */
  isExtended = true
  /** Returns true to drop a message. */
  lose: (message: RaftMessage) => boolean = () => false
  /** May replace a message. */
  alter: (message: RaftMessage) => RaftMessage = message => message
  onApplied: (node: GroupNode, index: number, text: string, sum: number) => void = () => {}
  readonly #options: GroupOptions

  constructor(options: GroupOptions = {}) {
    this.#options = options
    this.nodes = [1, 2, 3].map(id => ({
      id,
      disk: new MemoryDisk(),
      machine: new JournalMachine(),
      replica: undefined,
      life: 0
    }))
    for (const { id } of this.nodes) if (options.down?.includes(id) !== true) this.start(id)
  }

  node(id: number): GroupNode {
    return this.nodes[id - 1]!
  }

  replica(id: number): ReplicaApi {
    return this.node(id).replica!
  }

  /** Starts a fourth node that can be added to the group. */
  addNode(): number {
    const id = this.nodes.length + 1
    this.nodes.push({
      id,
      disk: new MemoryDisk(),
      machine: new JournalMachine(),
      replica: undefined,
      life: 0
    })
    this.start(id)
    return id
  }

  /** Starts a node with the data on its disk. */
  start(id: number): void {
    const node = this.node(id)
    const life = ++node.life
    const { seed = 1, trim = { trailingEntries: 1_000, trailingBytes: 1 << 20 } } = this.#options
    const { founders = [1, 2, 3] } = this.#options
    const machine = new JournalMachine()
    machine.onApplied = (index, text, sum) => this.onApplied(node, index, text, sum)
    node.machine = machine
    node.replica = createReplica({
      config: { ...groupRaftConfig, id, thrifty: this.#options.thrifty === true },
      tickMs: 10,
      store: node.disk.group('g'),
      machine: this.#options.machine?.() ?? machine,
      bootstrap: { voters: founders, outgoing: [], learners: founders.includes(id) ? [] : [id] },
      joiners: [1, 2, 3].filter(one => !founders.includes(one)),
      clock: { nowMs: () => this.nowMs, wallMs: () => this.nowMs },
      random: new Prng(seed, `${id} ${life}`),
      log: silentLog,
      metrics: noMetrics,
      trim,
      cpuWait: () => this.cpuWait,
      reluctant: () => this.reluctant.has(id),
      damaged: () => this.damaged.has(id),
      settlesDamage: () => this.settlesDamage,
      comparison: {
        periodMs: () => this.#options.compareMs ?? 0,
        isEnabled: () => true,
        isExtended: () => this.isExtended,
        hash: data => createHash('sha256').update(data).digest(),
        keep: (difference, done) => {
          if (!this.isFull) this.kept.push(difference)
          node.disk.group('g').write({ sync: true }, () => done(!this.isFull))
        },
        rangeBytes: 256
      },
      send: message => this.#send(message),
      wake: () => {}
    })
  }

  #send(message: RaftMessage): void {
    if (this.lose(message)) return
    const data = encodeRaftMessage(this.alter(message))
    this.wires.push({ from: message.from, to: message.to, data })
  }

  /** @param keepUnsynced number of unsynced writes that survive. */
  crash(id: number, keepUnsynced = 0): void {
    const node = this.node(id)
    node.replica = undefined
    node.disk = node.disk.crash(keepUnsynced)
  }

  /** Replaces the disk of a node that is down. */
  replaceDisk(id: number, disk: MemoryDisk): void {
    this.node(id).disk = disk
  }

  /** Changes stored rows while a replica is down, and starts it again. Undefined deletes a row. */
  tamper(id: number, rows: ReadonlyMap<string, Buffer | undefined>): void {
    this.crash(id, 1_000)
    const store = this.node(id).disk.group('g')
    store.write({ rows, applied: store.recovered.applied, sync: true }, () => {})
    this.crash(id, 1_000)
    this.start(id)
  }

  /** Whether its disk marks the replica as a member. */
  isMember(id: number): boolean {
    return this.node(id).disk.copy().group('g').recovered.standing?.member === true
  }

  /** Drops every message from and to `ids`, in addition to those already dropped. */
  cut(...ids: number[]): void {
    this.lose = ({ from, to }) => ids.includes(from) !== ids.includes(to)
  }

  heal(): void {
    this.lose = () => false
  }

  deliver(at = 0): void {
    const [wire] = this.wires.splice(at, 1)
    if (wire !== undefined) this.node(wire.to).replica?.step(decodeRaftMessage(wire.data))
  }

  flush(): void {
    for (const { replica } of this.nodes) replica?.flush()
  }

  /** Runs until nothing more happens without advancing time. */
  settle(): void {
    for (let round = 0; round < 1_000; round++) {
      this.flush()
      let moved = this.wires.length > 0
      for (let count = this.wires.length; count > 0; count--) this.deliver()
      for (const { disk, replica } of this.nodes) {
        while (replica !== undefined && disk.complete()) moved = true
      }
      if (!moved) return
    }
    throw new Error('the group does not settle')
  }

  tick(): void {
    this.nowMs += 10
    for (const { replica } of this.nodes) replica?.tick()
  }

  pass(timeMs: number): void {
    for (let passed = 0; passed < timeMs; passed += 10) {
      this.tick()
      this.settle()
    }
  }

  /** Advances time until `reached` returns true. Throws after `withinMs`. */
  passUntil(reached: () => boolean, withinMs = 20_000): void {
    for (let passed = 0; !reached(); passed += 10) {
      if (passed > withinMs) throw new Error(`not reached in ${withinMs} ms: ${reached}`)
      this.pass(10)
    }
  }

  /**
   * Waits until there is a leader. If several replicas believe that they lead, returns the one with
   * the newest term.
   */
  leader(except = 0): GroupNode {
    const leading = (): GroupNode[] =>
      this.nodes
        .filter(({ id, replica }) => id !== except && replica?.leading())
        .sort((a, b) => b.replica!.term() - a.replica!.term())
    this.passUntil(() => leading().length > 0)
    return leading()[0]!
  }

  follower(): GroupNode {
    const { id } = this.leader()
    return this.nodes.find(node => node.id !== id && node.replica !== undefined)!
  }

  propose(id: number, text: string, done: (outcome: ProposeOutcome) => void): Refusal | undefined {
    return this.replica(id).propose(Buffer.from(text, 'latin1'), done)
  }

  /** Proposes at the leader and waits for the results. */
  write(texts: readonly string[]): void {
    const leader = this.leader()
    let ended = 0
    for (const text of texts) {
      const refusal = this.propose(leader.id, text, outcome => {
        if (outcome === 'lost') throw new Error(`${text} is lost`)
        ended++
      })
      if (refusal !== undefined) throw new Error(`${text} is refused: ${refusal}`)
    }
    this.passUntil(() => ended === texts.length)
  }

  /** All rows of a replica, as its state machine reads them. */
  rows(id: number, lastIndex: number): string[] {
    const replica = this.replica(id)
    const found = [`sum ${replica.getRow('sum')?.toString('hex')}`]
    for (let index = 1; index <= lastIndex; index++) {
      const row = replica.getRow(`entry/${index}`)
      if (row !== undefined) found.push(`${index} ${crc32(row)}`)
    }
    return found
  }
}

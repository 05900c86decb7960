import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { noMetrics, Prng, type RingsetError, silentLog } from '@ringset/base'
import {
  createReplica,
  type RaftMessage,
  type ReplicaApi,
  type ReplicaStore,
  type StateMachine
} from '@ringset/raft'
import { type Database, openDatabase } from '@ringset/raft/storage'
import { decodeRaftMessage, encodeRaftMessage } from '../../src/raft/codec.ts'
import type { ProposeOutcome } from '../../src/raft/replica/replica-api.ts'
import type { TrimLimits } from '../../src/raft/replica/trim.ts'
import { groupRaftConfig, JournalMachine } from '../../src/raft/testing/replica-group.ts'

export interface LevelNode {
  readonly id: number
  readonly directory: string
  readonly machine: StateMachine
  readonly replica: ReplicaApi
  readonly database: Database
  /** One entry for each pending call of the store. */
  readonly waits: ReadonlySet<unknown>
}

export interface LevelGroupOptions {
  readonly machine?: () => StateMachine
  readonly trim?: TrimLimits
  readonly writeBufferBytes?: number
  /** Receives fatal errors; without it they are thrown. */
  onFatal?(error: RingsetError): void
}

interface Wire {
  readonly to: number
  readonly data: Buffer
}

const tickMs = 10

/**
 * A group of three replicas, each with its own LevelDB. Time is virtual and is paused during disk
 * operations, so that results do not depend on the speed of the disk.
 */
export class LevelGroup {
  readonly nodes = new Map<number, LevelNode>()
  readonly folder: string
  /** Returns true to drop a message. */
  lose: (message: RaftMessage) => boolean = () => false
  /** Called at the end of each turn. */
  onTurn: () => void = () => {}
  readonly #options: LevelGroupOptions
  #nowMs = 0
  #wires: Wire[] = []
  #lives = 0

  /** @param folder contains one folder per node, named by its number. */
  constructor(folder: string, options: LevelGroupOptions = {}) {
    this.folder = folder
    this.#options = options
  }

  directory(id: number): string {
    return join(this.folder, `${id}`)
  }

  node(id: number): LevelNode {
    const node = this.nodes.get(id)
    if (node === undefined) throw new Error(`node ${id} is down`)
    return node
  }

  async start(...ids: number[]): Promise<void> {
    for (const id of ids) await this.#start(id)
  }

  async #start(id: number): Promise<void> {
    const { trim = { trailingEntries: 1_000, trailingBytes: 1 << 20 } } = this.#options
    const { writeBufferBytes = 1 << 20 } = this.#options
    const directory = this.directory(id)
    const database = await openDatabase({
      directory,
      log: silentLog,
      metrics: noMetrics,
      clusterNodeIdentity: `cluster/node-${id}`,
      writeBufferBytes,
      onFatal: error => {
        if (this.#options.onFatal === undefined) throw error
        this.#options.onFatal(error)
      }
    })
    const machine = this.#options.machine?.() ?? new JournalMachine()
    const life = ++this.#lives
    const waits = new Set<unknown>()
    const replica = createReplica({
      config: { ...groupRaftConfig, id },
      tickMs,
      store: watched(await database.group('g'), waits),
      machine,
      bootstrap: { voters: [1, 2, 3], outgoing: [], learners: [] },
      clock: { nowMs: () => this.#nowMs, wallMs: () => this.#nowMs },
      random: new Prng(1, `${id} ${life}`),
      log: silentLog,
      metrics: noMetrics,
      trim,
      send: message => this.#send(message),
      wake: () => {}
    })
    this.nodes.set(id, { id, directory, machine, replica, database, waits })
  }

  /**
   * Closes the database cleanly. Otherwise the effect is that of a kill, except for queued writes.
   */
  async stop(...ids: number[]): Promise<void> {
    for (const id of ids) {
      const { database } = this.node(id)
      this.nodes.delete(id)
      await database.close()
    }
  }

  /** Copies a node's folder. The node must be down, because files of an open database change. */
  async copy(id: number, to: string): Promise<void> {
    await this.stop(id)
    rmSync(to, { recursive: true, force: true })
    cpSync(this.directory(id), to, { recursive: true })
    await this.start(id)
  }

  #send(message: RaftMessage): void {
    if (this.lose(message)) return
    this.#wires.push({ to: message.to, data: encodeRaftMessage(message) })
  }

  /**
   * One turn: sent messages arrive, all replicas flush, and disk operations continue. Time advances
   * only if nothing else happens.
   */
  async turn(): Promise<void> {
    const wires = this.#wires
    this.#wires = []
    for (const { to, data } of wires) this.nodes.get(to)?.replica.step(decodeRaftMessage(data))
    for (const { replica } of this.nodes.values()) replica.flush()
    await new Promise(resolve => setImmediate(resolve))
    this.onTurn()
    const waiting = [...this.nodes.values()].some(({ waits }) => waits.size > 0)
    if (waiting || this.#wires.length > 0) return
    this.#nowMs += tickMs
    for (const { replica } of this.nodes.values()) replica.tick()
  }

  /** @param withinMs virtual time. */
  async until(reached: () => boolean, withinMs = 20_000): Promise<void> {
    const endMs = this.#nowMs + withinMs
    while (!reached()) {
      if (this.#nowMs > endMs) throw new Error(`not reached in ${withinMs} ms: ${reached}`)
      await this.turn()
    }
  }

  async pass(timeMs: number): Promise<void> {
    const endMs = this.#nowMs + timeMs
    await this.until(() => this.#nowMs >= endMs, timeMs + tickMs)
  }

  leading(): LevelNode | undefined {
    const leaders = [...this.nodes.values()].filter(({ replica }) => replica.leading())
    return leaders.sort((a, b) => b.replica.term() - a.replica.term()).at(0)
  }

  async leader(): Promise<LevelNode> {
    await this.until(() => this.leading() !== undefined)
    return this.leading()!
  }

  /**
   * Proposes until acknowledged. Retries if the outcome is unknown, so a text may be applied twice.
   */
  async write(data: string | Buffer): Promise<number> {
    for (;;) {
      const { replica } = await this.leader()
      let outcome: ProposeOutcome | undefined
      const refusal = replica.propose(Buffer.from(data as string), it => {
        outcome = it
      })
      if (refusal === undefined) await this.until(() => outcome !== undefined)
      if (outcome !== undefined && outcome !== 'lost') return outcome.results[0] as number
      await this.turn()
    }
  }
}

/**
 * Wraps a store, and tracks its pending calls in `waits` so that virtual time can pause for them.
 */
function watched(store: ReplicaStore, waits: Set<unknown>): ReplicaStore {
  const chunks: unknown[] = []
  const wait = <T extends unknown[]>(done: (...args: T) => void): ((...args: T) => void) => {
    const answered = (...args: T): void => {
      waits.delete(answered)
      done(...args)
    }
    waits.add(answered)
    return answered
  }
  /** After an install has ended, its pending chunks get no response. */
  const forgetChunks = (): void => {
    for (const answered of chunks.splice(0)) waits.delete(answered)
  }
  const changed: Partial<ReplicaStore> = {
    write: (what, done) => store.write(what, wait(done)),
    readRange: (range, done) => store.readRange(range, wait(done)),
    beginInstall: (meta, snapshotId) => {
      const held = store.beginInstall(meta, snapshotId)
      if (held === 0) forgetChunks()
      return held
    },
    installChunk: (chunk, data, done = () => {}) => {
      const answered = wait(done)
      chunks.push(answered)
      store.installChunk(chunk, data, answered)
    },
    dropInstall: () => {
      forgetChunks()
      store.dropInstall()
    },
    finishInstall: (hardState, done) => {
      forgetChunks()
      store.finishInstall(hardState, wait(done))
    },
    openSnapshot: () => {
      const source = store.openSnapshot()
      return {
        meta: source.meta,
        next: (maxBytes, done) => source.next(maxBytes, wait(done)),
        close: () => source.close()
      }
    }
  }
  return new Proxy(store, {
    get: (target, property) => {
      if (property in changed) return Reflect.get(changed, property)
      const value = Reflect.get(target, property, target)
      return typeof value === 'function' ? value.bind(target) : value
    }
  })
}

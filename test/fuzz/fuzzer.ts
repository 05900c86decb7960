import { Prng } from '@ringset/core/base/prng.ts'
import { within } from '@ringset/core/base/wait.ts'
import type { BasicClient } from '@ringset/sdk/client/api.ts'
import type { HostileClient } from '../contract/hostile-client.ts'
import { eventually } from '../support/eventually.ts'
import { bystanderCases } from './corpus.ts'
import { type FuzzCase, perform } from './fuzz-case.ts'
import type { FuzzTarget } from './fuzz-target.ts'
import type { Memory, WatchedProcess } from './watched-process.ts'

/** Of the end of a log, in a finding. */
const logCharacters = 4_000
const parallelCases = 24
/** Limit of the connections that have stalled or are half-closed. The oldest one is reset. */
const lingeringMax = 200
const servedWithinMs = 30_000
/** It exceeds the longest time for which a node keeps the state of a client that has gone. */
const returnWithinMs = 75_000
/** Compiled code, caches and the stored data of the cases may stay. */
const growthBytesMax = 64 * 2 ** 20
/** Lazy parts, such as the thread of parsers, have streams. A leak has one for each case. */
const streamsGrowthMax = 12

/** A busy machine causes these errors, and so does the pause for the measurement of memory. */
const ofMachine = /"event":"shortage_began"/

interface Baseline extends Memory {
  readonly descriptors: number
}

/** Runs cases against a target, and checks it. Each check rejects with what it has found. */
export class Fuzzer {
  /** The cases that began last, which include the cause of a crash. */
  recent: FuzzCase[] = []
  readonly #target: FuzzTarget
  readonly #bystander: BasicClient
  readonly #lingering = new Set<HostileClient>()
  readonly #baselines = new Map<WatchedProcess, Baseline>()

  constructor(target: FuzzTarget) {
    this.#target = target
    this.#bystander = target.client('bystander')
  }

  /** Measures the processes before the attack. */
  async begin(): Promise<void> {
    await this.#bystander.connect()
    await this.checkServed()
    for (const watched of this.#target.processes) {
      const memory = await watched.memory()
      // On a busy machine, the measurement pauses a process until the links time out.
      await this.#target.waitLinked()
      this.#baselines.set(watched, { ...memory, descriptors: watched.descriptors().length })
    }
  }

  /** Runs the cases, several at a time, until a process ends. */
  async attack(cases: readonly FuzzCase[]): Promise<void> {
    this.recent = this.recent.slice(-4 * parallelCases)
    const waiting = cases.values()
    const work = async (): Promise<void> => {
      for (const fuzzCase of waiting) {
        if (this.#target.processes.some(({ isAlive }) => !isAlive)) return
        this.recent.push(fuzzCase)
        this.#linger((await perform(fuzzCase, this.#target)).client)
      }
    }
    const done = Promise.all(Array.from({ length: parallelCases }, work))
    const isDone = (await within(returnWithinMs, done)) !== undefined
    this.checkAlive()
    if (!isDone) throw new Error('a connection or a TLS handshake was neither served nor closed')
  }

  checkAlive(): void {
    const ended = this.#target.processes.find(({ isAlive }) => !isAlive)
    if (ended) throw new Error(`the ${ended.name} has ended:\n${ended.log.slice(-logCharacters)}`)
  }

  /** A connected user can send, and each port serves a new connection. */
  async checkServed(): Promise<void> {
    const cases = bystanderCases(new Prng(1), this.#target, servedWithinMs)
    const served = cases.map(async ([fuzzCase, answer]) => {
      const { client, received } = await perform(fuzzCase, this.#target)
      const isOver = () => answer.test(received()) || client.tcp.readableEnded || client.tcp.closed
      await eventually('an answer', servedWithinMs, isOver).catch(() => {})
      client.reset()
      const text = JSON.stringify(received().slice(0, 400))
      return answer.test(received()) ? [] : [`${fuzzCase.port}, ${fuzzCase.exchange}: ${text}`]
    })
    const sent = this.#bystander.send({ to: 'neighbour' }, 'still there').then(
      () => [],
      error => [`a message: ${error}`]
    )
    const all = await within(3 * servedWithinMs, Promise.all([...served, sent]))
    const failures = all?.flat() ?? ['no answer']
    this.checkAlive()
    if (failures.length === 0) return
    const logs = this.#target.processes.map(({ log }) => log.slice(-logCharacters))
    throw new Error(['a bystander was not served:', ...failures, ...logs].join('\n'))
  }

  /** Ends all connections of the cases. Then descriptors and memory must return. */
  async checkReturned(): Promise<void> {
    this.close()
    for (const [watched, before] of this.#baselines) {
      let excess = ''
      const hasReturned = async (): Promise<boolean> => {
        excess = watched.isAlive ? await excessOf(this.#target, watched, before) : ''
        return excess === ''
      }
      await eventually('the return', returnWithinMs, hasReturned).catch(() => {})
      this.checkAlive()
      if (excess !== '') throw new Error(`the ${watched.name} keeps ${excess}`)
    }
  }

  /** Any input must get a coded refusal. The level `error` in a log means a bug. */
  checkLogs(): void {
    const lines = this.#target.processes.flatMap(({ log }) => log.split('\n'))
    const errors = lines.filter(line => line.includes('"level":"error"') && !ofMachine.test(line))
    if (errors.length > 0) throw new Error(`errors were logged:\n${errors.slice(0, 9).join('\n')}`)
  }

  close(): void {
    for (const client of this.#lingering) client.reset()
    this.#lingering.clear()
  }

  #linger(client: HostileClient): void {
    if (client.tcp.destroyed) return
    this.#lingering.add(client)
    client.tcp.once('close', () => this.#lingering.delete(client))
    if (this.#lingering.size <= lingeringMax) return
    const [oldest] = this.#lingering
    this.#lingering.delete(oldest!)
    oldest!.reset()
  }
}

/** What a process has more than before; empty if nothing. */
async function excessOf(
  target: FuzzTarget,
  watched: WatchedProcess,
  before: Baseline
): Promise<string> {
  const descriptors = watched.descriptors()
  if (descriptors.length > before.descriptors) {
    const connections = watched
      .sockets()
      .filter(({ isListening }) => !isListening)
      .map(({ port, remotePort }) => `${target.nameOf(port)} to ${target.nameOf(remotePort)}`)
    const files = descriptors.filter(name => name.startsWith('/'))
    const open = [...connections, ...files].join('\n')
    return `${descriptors.length} descriptors instead of ${before.descriptors}, among them:\n${open}`
  }
  const { streams, sizeBytes } = await watched.memory()
  if (streams > before.streams + streamsGrowthMax) {
    return `${streams} streams instead of ${before.streams}`
  }
  const isLarger = sizeBytes > before.sizeBytes + growthBytesMax
  return isLarger ? `${sizeBytes} bytes instead of ${before.sizeBytes}` : ''
}

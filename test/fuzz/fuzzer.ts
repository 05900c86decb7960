import { Prng } from '@ringset/base'
import { waitUntil, within } from '@ringset/base/async'
import { defaultPeerLimits } from '@ringset/net'
import type { BasicClient } from '@ringset/sdk/internal/client'
import type { HostileClient } from '../contract/hostile-client.ts'
import { eventually } from '../support/eventually.ts'
import { bystanderCases } from './corpus.ts'
import { type FuzzCase, perform } from './fuzz-case.ts'
import type { FuzzTarget } from './fuzz-target.ts'
import type { Memory, WatchedProcess } from './watched-process.ts'

/** How much of a log's tail to include in a finding. */
const logCharacters = 4_000
const parallelCases = 24
/** Maximum number of connections that have stalled or are half-closed. The oldest one is reset. */
const lingeringMax = 200
const servedWithinMs = 30_000
/** The shortest timeout of a handshake. A client that is closed sooner was refused. */
const refusedWithinMs = defaultPeerLimits.handshakeTimeoutMs
const bystanderAttempts = 3
/** A measurement reads all sockets of the machine, or pauses a process. */
const measureEveryMs = 2_000
/** Longer than a node keeps the state of a client that has gone. */
const returnWithinMs = 75_000
/** Compiled code, caches and the stored data of the cases may remain in memory. */
const growthBytesMax = 64 * 2 ** 20
/**
 * Lazily started components, such as the parser thread, open some streams. A leak would add one per
 * case.
 */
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
      // On a busy machine, the previous measurement pauses a process until the links time out.
      await this.#target.waitLinked()
      const memory = await watched.memory()
      const descriptors = this.#target.descriptorsOf(watched).length
      this.#baselines.set(watched, { ...memory, descriptors })
    }
  }

  /** Runs the cases, several at a time, until a process exits. */
  async attack(cases: readonly FuzzCase[]): Promise<void> {
    this.recent = this.recent.slice(-4 * parallelCases)
    const waiting = cases.values()
    const hanging: string[] = []
    const work = async (): Promise<void> => {
      for (const fuzzCase of waiting) {
        if (this.#target.processes.some(({ isAlive }) => !isAlive)) return
        this.recent.push(fuzzCase)
        const performed = await within(returnWithinMs, perform(fuzzCase, this.#target))
        if (performed === undefined) hanging.push(`${fuzzCase.port}, ${fuzzCase.exchange}`)
        else this.#linger(performed.client)
        if (hanging.length > 0) return
      }
    }
    await Promise.all(Array.from({ length: parallelCases }, work))
    this.checkAlive()
    if (hanging.length > 0) throw new Error(`neither served nor closed:\n${hanging.join('\n')}`)
  }

  checkAlive(): void {
    const ended = this.#target.processes.find(({ isAlive }) => !isAlive)
    if (ended) throw new Error(`the ${ended.name} has ended:\n${ended.log.slice(-logCharacters)}`)
  }

  /** Checks that a connected user can send, and that each port serves a new connection. */
  async checkServed(): Promise<void> {
    const cases = bystanderCases(new Prng(1), this.#target, servedWithinMs)
    const served = cases.map(([fuzzCase, answer]) =>
      failuresOf(`${fuzzCase.port}, ${fuzzCase.exchange}`, async () => {
        const { client, received } = await perform(fuzzCase, this.#target)
        const { tcp } = client
        const isOver = () => answer.test(received()) || tcp.readableEnded || tcp.closed
        await eventually('an answer', servedWithinMs, isOver).catch(() => {})
        client.reset()
        if (!answer.test(received())) throw new Error(JSON.stringify(received().slice(0, 400)))
      })
    )
    const send = () => this.#bystander.send({ to: 'neighbour' }, 'still there')
    const all = Promise.all([...served, failuresOf('a message', send)])
    const failures = (await within(2 * bystanderAttempts * servedWithinMs, all))?.flat() ?? [
      'no answer'
    ]
    this.checkAlive()
    if (failures.length === 0) return
    const logs = this.#target.processes.map(({ log }) => log.slice(-logCharacters))
    throw new Error(['a bystander was not served:', ...failures, ...logs].join('\n'))
  }

  /**
   * Closes all connections of the cases, and checks that descriptors and memory return to their
   * baseline.
   */
  async checkReturned(): Promise<void> {
    this.close()
    for (const [watched, before] of this.#baselines) {
      let excess = ''
      const hasReturned = async (): Promise<boolean> => {
        excess = await excessOf(this.#target, watched, before).catch(error =>
          watched.isAlive ? Promise.reject(error) : ''
        )
        return excess === ''
      }
      await waitUntil(hasReturned, { timeoutMs: returnWithinMs, intervalMs: measureEveryMs })
      this.checkAlive()
      if (excess === '') continue
      const open = (await watched.memory()).accepted.map(
        ({ port, from = 'a client that had reset it' }) =>
          `${this.#target.nameOf(port)} from ${from}`
      )
      const finding = `the ${watched.name} keeps ${excess}`
      throw new Error([finding, 'its accepted connections, with the links:', ...open].join('\n'))
    }
  }

  /** Invalid input must be rejected with an error code. The level `error` in a log means a bug. */
  checkLogs(): void {
    const lines = this.#target.processes.flatMap(({ log }) => log.split('\n'))
    const errors = lines.filter(line => line.includes('"level":"error"') && !ofMachine.test(line))
    if (errors.length > 0) throw new Error(`errors were logged:\n${errors.slice(0, 9).join('\n')}`)
  }

  close(): void {
    for (const client of this.#lingering) client.reset()
    this.#lingering.clear()
  }

  [Symbol.dispose](): void {
    this.close()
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

/**
 * Runs an exchange of a bystander. On a busy machine, a correct client can also hit a node's
 * timeouts, and then reconnects. A refusal fails at once.
 */
async function failuresOf(name: string, attempt: () => Promise<unknown>): Promise<string[]> {
  const failures: string[] = []
  while (failures.length < bystanderAttempts) {
    const startMs = performance.now()
    try {
      await attempt()
      return []
    } catch (error) {
      const elapsedMs = Math.round(performance.now() - startMs)
      failures.push(`${name}, after ${elapsedMs} ms: ${error}`)
      if (elapsedMs < refusedWithinMs) break
    }
  }
  return failures
}

/** The resources that a process holds beyond its baseline; empty if there are none. */
async function excessOf(
  target: FuzzTarget,
  watched: WatchedProcess,
  before: Baseline
): Promise<string> {
  const descriptors = target.descriptorsOf(watched)
  if (descriptors.length > before.descriptors) {
    const files = descriptors.filter(name => name.startsWith('/')).join('\n')
    return `${descriptors.length} descriptors instead of ${before.descriptors}, among them:\n${files}`
  }
  const { streams, sizeBytes } = await watched.memory()
  if (streams > before.streams + streamsGrowthMax) {
    return `${streams} streams instead of ${before.streams}`
  }
  const isLarger = sizeBytes > before.sizeBytes + growthBytesMax
  return isLarger ? `${sizeBytes} bytes instead of ${before.sizeBytes}` : ''
}

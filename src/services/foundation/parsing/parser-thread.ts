import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { FairQueue } from '@ringset/base/collections'
import { packagePath } from '@ringset/control/machine'
import { Limiter, type LimiterEnv } from '@ringset/limits'
import { resetHeapFlags } from '@ringset/net/server'
import type { ParseAnswer, ParserTable } from './serve-parsers.ts'

/** The bundled parser file of each feature, keyed by feature name. Defined at build time. */
declare const PARSER_FILES: Readonly<Record<string, string>> | undefined

export const parsingLimits = {
  /** Parsing time per page or post. At the limit: `BAD_REQUEST`. */
  timeoutMs: 2_000,
  /** Parser thread heap size (MiB). At the limit: `BAD_REQUEST`. */
  heapMiB: 64,
  /**
   * Size of queued input; one user may use a quarter of the free space. At the limit:
   * `RATE_LIMITED`.
   */
  queueBytes: 16 * 1024 * 1024,
  /** The share of one core that the thread may use. */
  busyPercent: 10,
  /**
   * The longest pause after a job. If `busyPercent` requires a longer pause, that is charged to the
   * job's user, so that it does not delay other users.
   */
  pauseMs: 500,
  idleMs: 60_000
}
/** The fixed queue cost of a job, in addition to its input. */
const jobBytes = 4_096

interface Job {
  readonly uid: string
  readonly name: PropertyKey
  readonly input: Uint8Array
  readonly args: readonly unknown[]
  resolve(value: unknown): void
  reject(error: RingsetError): void
}

type ArgumentsOf<F> = F extends (input: Buffer, ...args: infer A) => unknown ? A : never

/**
 * Runs parsers for untrusted content in one worker thread, one job at a time. The thread starts
 * with the first job, and exits when it is idle or has exceeded a limit. A parser can need far more
 * time or memory than its input suggests, and the event loop also runs Raft.
 */
export class ParserThread<P extends ParserTable> {
  readonly #limits: typeof parsingLimits
  readonly #file: string
  readonly #queue = new FairQueue<Job>(16 * jobBytes)
  readonly #closing = new AbortController()
  /**
   * A token bucket of parser time for each user, in ms. A slow job is charged the pause that it
   * would have required, and the user's jobs are refused until the bucket is out of debt.
   */
  readonly #debts: Limiter
  #worker: Worker | undefined
  #idleTimer: NodeJS.Timeout | undefined
  #isDraining = false

  /** @param file a module that calls `serveParsers`: see `parserProgram`. */
  constructor(file: string, env: LimiterEnv, limits = parsingLimits) {
    this.#debts = new Limiter('contentParsing', env, 1_000)
    this.#limits = limits
    this.#file = file
  }

  /**
   * Resolves with a copy of the result. Rejects with the error of the parser, with BAD_REQUEST if
   * it exceeds a limit, and with RATE_LIMITED if too much of this user's input is waiting, or has
   * taken too long.
   */
  async parse<N extends keyof P>(
    uid: string,
    name: N,
    input: Uint8Array,
    ...args: ArgumentsOf<P[N]>
  ): Promise<Awaited<ReturnType<P[N]>>> {
    const queue = this.#queue
    const costBytes = input.length + jobBytes
    // Use a dynamic threshold (Choudhury, Hahne 1998), so that large inputs leave room for small
    // ones.
    if (queue.costOf(uid) + costBytes > (this.#limits.queueBytes - queue.cost) / 4)
      throw this.#debts.of(uid).refuse(this.#limits.timeoutMs)
    const result = await new Promise((resolve, reject) => {
      queue.add(uid, { uid, name, input, args, resolve, reject }, costBytes)
      void this.#drain()
    })
    return result as Awaited<ReturnType<P[N]>>
  }

  /** Pending and future jobs reject with OVERLOADED. */
  async close(): Promise<void> {
    this.#closing.abort()
    await this.#stop()
  }

  async #drain(): Promise<void> {
    if (this.#isDraining) return
    this.#isDraining = true
    clearTimeout(this.#idleTimer)
    for (let job = this.#queue.take(); job !== undefined; job = this.#queue.take()) {
      const budget = this.#debts.of(job.uid)
      if (budget.debtMs > 0) {
        job.reject(budget.refuse(budget.debtMs))
        continue
      }
      const worker = await this.#start().catch(cause => {
        job.reject(new RingsetError('OVERLOADED', 'the parser is not available', {}, cause))
      })
      if (worker === undefined) continue
      const busyMs = await this.#run(worker, job)
      const restMs = busyMs * (100 / this.#limits.busyPercent - 1)
      if (restMs > this.#limits.pauseMs) this.#debts.of(job.uid).charge(restMs)
      await pause(Math.min(restMs, this.#limits.pauseMs), this.#closing.signal)
    }
    this.#isDraining = false
    this.#idleTimer = setTimeout(() => void this.#stop(), this.#limits.idleMs).unref()
  }

  async #start(): Promise<Worker> {
    this.#closing.signal.throwIfAborted()
    if (this.#worker !== undefined) return this.#worker
    resetHeapFlags()
    const resourceLimits = {
      maxOldGenerationSizeMb: this.#limits.heapMiB,
      maxYoungGenerationSizeMb: 8
    }
    const worker = new Worker(this.#file, { execArgv: [], resourceLimits })
    this.#worker = worker
    const forget = (): void => {
      if (this.#worker === worker) this.#worker = undefined
    }
    worker.on('error', forget).on('exit', forget)
    await nextMessage(worker)
    worker.unref()
    return worker
  }

  /** Completes the job, and returns the time that it has taken in the thread. */
  async #run(worker: Worker, { name, input, args, resolve, reject }: Job): Promise<number> {
    const startMs = performance.now()
    const deadline = setTimeout(() => void this.#stop(), this.#limits.timeoutMs)
    try {
      // Copy the input. If it is a view of a larger buffer, that whole buffer would be sent.
      const copy = new Uint8Array(input)
      worker.postMessage({ name, input: copy, args }, [copy.buffer])
      const { value, error, busyMs } = (await nextMessage(worker)) as ParseAnswer
      if (error === undefined) resolve(value)
      else reject(new RingsetError(error.code, error.text))
      return busyMs
    } catch {
      reject(
        this.#closing.signal.aborted
          ? new RingsetError('OVERLOADED', 'the parser is not available')
          : new RingsetError('BAD_REQUEST', 'the content needs too much time or memory to parse')
      )
      return performance.now() - startMs
    } finally {
      clearTimeout(deadline)
    }
  }

  async #stop(): Promise<void> {
    const worker = this.#worker
    this.#worker = undefined
    await worker?.terminate()
  }
}

/** The path of a feature's `parsers.ts`, which the build bundles as a program of its own. */
export function parserProgram(feature: string): string {
  if (typeof PARSER_FILES === 'object') return join(import.meta.dirname, PARSER_FILES[feature]!)
  return packagePath('src', 'features', feature, 'parsers.ts')
}

/** Rejects if the thread exits first. */
function nextMessage(worker: Worker): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const endWith = (settle: (value: unknown) => void) => (value: unknown) => {
      worker.off('message', succeed).off('error', fail).off('exit', fail)
      settle(value)
    }
    const succeed = endWith(resolve)
    const fail = endWith(reject)
    worker.on('message', succeed).on('error', fail).on('exit', fail)
  })
}

import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { RingsetError, reasonOf } from '@ringset/base'
import { resetHeapFlags } from '@ringset/net/server'
import type { HookRequest } from './hook-format.ts'

/**
 * The worker's code. A message without a request is a probe, which is answered immediately. The
 * worker reports its startup as a reply with id 0.
 */
const workerCode = `
import('node:worker_threads').then(async ({ parentPort, workerData }) => {
  const { beforeSend: hook } = await import(workerData)
  if (typeof hook !== 'function') throw new Error('it does not export a function beforeSend')
  parentPort.on('message', async ({ id, request }) => {
    try {
      parentPort.postMessage({ id, answer: request && (await hook(request)) })
    } catch (error) {
      parentPort.postMessage({ id, error: String(error) })
    }
  })
  parentPort.postMessage({ id: 0 })
})`

const loadMs = 20_000
/** A thread that does not respond for this long is replaced, at most once per such interval. */
const probeMs = 1_000
/**
 * Hook module heap size (MiB). At the limit: `hook.onFailure` applies, and the module's thread is
 * replaced.
 */
const heapMb = 256

interface Reply {
  readonly id: number
  readonly answer?: unknown
  readonly error?: string
}

/** One worker thread with the module. */
class HookThread {
  readonly startedAtMs = performance.now()
  readonly loaded: Promise<unknown>
  /** Why the thread exited. */
  failure: Error | undefined
  readonly #worker: Worker
  readonly #waiting = new Map<number, (reply: Reply | Error) => void>()
  #nextId = 0
  /** True while the thread is loading the module, or has an unanswered probe. */
  #isWatched = false

  constructor(path: string) {
    resetHeapFlags()
    const resourceLimits = { maxOldGenerationSizeMb: heapMb }
    const workerData = pathToFileURL(path).href
    this.#worker = new Worker(workerCode, { eval: true, workerData, resourceLimits })
      .on('message', (reply: Reply) => this.#waiting.get(reply.id)?.(reply))
      .on('error', (error: Error) => void this.end(error))
      .on('exit', () => void this.end(new Error("the module's worker thread exited")))
    this.loaded = this.#watch(loadMs)
    this.loaded.catch(() => {})
  }

  call(request: HookRequest, signal: AbortSignal): Promise<unknown> {
    const id = this.#nextId++
    this.#worker.postMessage({ id, request })
    signal.addEventListener('abort', () => {
      this.#waiting.get(id)?.(signal.reason)
      if (this.#isWatched) return
      this.#worker.postMessage({ id: this.#nextId })
      this.#watch(probeMs).catch(() => {})
    })
    return this.#reply(id)
  }

  async end(failure: Error): Promise<void> {
    this.failure ??= failure
    for (const settle of this.#waiting.values()) settle(this.failure)
    await this.#worker.terminate()
  }

  /** Terminates the thread unless the reply with the next id arrives in time. */
  #watch(withinMs: number): Promise<unknown> {
    this.#isWatched = true
    const timer = setTimeout(
      () => void this.end(new Error('the module is blocking its thread')),
      withinMs
    )
    return this.#reply(this.#nextId++).finally(() => {
      clearTimeout(timer)
      this.#isWatched = false
    })
  }

  #reply(id: number): Promise<unknown> {
    if (this.failure !== undefined) return Promise.reject(this.failure)
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, reply => {
        this.#waiting.delete(id)
        if (reply instanceof Error) reject(reply)
        else if (reply.error !== undefined) reject(new Error(reply.error))
        else resolve(reply.answer)
      })
    })
  }
}

/**
 * Calls a hook implemented as a JavaScript module. It runs in a thread of its own, so that an
 * infinite loop or an uncaught error does not stop the node's roles.
 */
export class ModuleHook {
  readonly #path: string
  #thread: HookThread
  #isClosed = false

  private constructor(path: string) {
    this.#path = path
    this.#thread = new HookThread(path)
  }

  /** Throws CONFIG_INVALID. */
  static async load(path: string): Promise<ModuleHook> {
    const hook = new ModuleHook(path)
    await hook.#thread.loaded.catch(error => {
      const text = `the hook ${path} cannot be loaded: ${reasonOf(error)}`
      throw new RingsetError('CONFIG_INVALID', text, { file: path })
    })
    return hook
  }

  call(request: HookRequest, _id: string, signal: AbortSignal): Promise<unknown> {
    const { failure, startedAtMs } = this.#thread
    if (failure !== undefined) {
      if (this.#isClosed || performance.now() - startedAtMs < probeMs)
        return Promise.reject(failure)
      this.#thread = new HookThread(this.#path)
    }
    return this.#thread.call(request, signal)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#thread.end(new Error('the node is stopping'))
  }
}

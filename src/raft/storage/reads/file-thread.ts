import { Worker } from 'node:worker_threads'
import type { Extent } from '../recovery/level-table.ts'

interface Request {
  readonly path: string
  readonly extent: Extent
  resolve(bytes: Buffer): void
  reject(error: Error): void
}

/**
 * The extents are stored back to back in `memory`. A result is a number of bytes, or an error code.
 */
interface Answer {
  readonly memory: ArrayBuffer
  readonly results: readonly (number | string)[]
}

/** The approximate maximum number of bytes requested per message. */
const messageBytes = 4 * 1024 * 1024

/** The worker thread's source code. It has one file open at a time. */
const program = `
const { closeSync, openSync, readSync } = require('node:fs')
const { parentPort } = require('node:worker_threads')
parentPort.on('message', ({ reads, totalBytes }) => {
  const bytes = Buffer.allocUnsafeSlow(totalBytes)
  const results = []
  for (let i = 0, at = 0; i < reads.length; at += reads[i + 2], i += 3) {
    let descriptor
    try {
      descriptor = openSync(reads[i], 'r')
      results.push(readSync(descriptor, bytes, at, reads[i + 2], reads[i + 1]))
    } catch (error) {
      results.push(String(error.code))
    }
    if (descriptor !== undefined) closeSync(descriptor)
  }
  parentPort.postMessage({ memory: bytes.buffer, results }, [bytes.buffer])
})`

/**
 * Reads parts of files in a thread of its own, which the first read starts. All reads in one event
 * loop turn share one message. In Node's thread pool, each read would wake a thread, which costs
 * several times as much as the read, and the next log write would wait behind them.
 */
export class FileThread {
  #worker: Worker | undefined
  #collected: Request[] = []
  #collectedBytes = 0
  /** The requests of each message that is not answered yet, oldest first. */
  readonly #sent: Request[][] = []
  #isClosed = false

  /**
   * Reads an extent of a file, or fewer bytes at the end of the file. Rejects with an error that
   * has a `code`.
   */
  read(path: string, extent: Extent): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.#collected.push({ path, extent, resolve, reject }) === 1) {
        // Send after all other microtasks, which is when a `nextTick` callback queued from a
        // microtask runs.
        queueMicrotask(() => process.nextTick(() => this.#send()))
      }
      this.#collectedBytes += extent.sizeBytes
      if (this.#collectedBytes >= messageBytes) this.#send()
    })
  }

  /** Rejects all pending and future reads. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#worker?.terminate()
  }

  #send(): void {
    const requests = this.#collected
    const totalBytes = this.#collectedBytes
    if (requests.length === 0) return
    this.#collected = []
    this.#collectedBytes = 0
    const reads = requests.flatMap(({ path, extent }) => [path, extent.offset, extent.sizeBytes])
    this.#sent.push(requests)
    try {
      if (this.#isClosed) throw new Error('the database is closed')
      this.#worker ??= this.#start()
      this.#worker.ref()
      this.#worker.postMessage({ reads, totalBytes })
    } catch (error) {
      for (const { reject } of this.#sent.pop()!) reject(error as Error)
    }
  }

  #start(): Worker {
    const resourceLimits = { maxYoungGenerationSizeMb: 3 }
    const worker = new Worker(program, { eval: true, execArgv: [], env: {}, resourceLimits })
    let failure = new Error('the table reader thread exited')
    worker.on('message', (answer: Answer) => {
      settle(this.#sent.shift()!, answer)
      if (this.#sent.length === 0) worker.unref()
    })
    worker.on('error', (error: Error) => {
      failure = error
    })
    worker.on('exit', () => {
      this.#worker = undefined
      for (const { reject } of this.#sent.splice(0).flat()) reject(failure)
    })
    return worker
  }
}

function settle(requests: readonly Request[], { memory, results }: Answer): void {
  let at = 0
  for (const [i, { path, extent, resolve, reject }] of requests.entries()) {
    const result = results[i]!
    if (typeof result === 'number') resolve(Buffer.from(memory, at, result))
    else reject(Object.assign(new Error(`${result}: cannot read ${path}`), { code: result }))
    at += extent.sizeBytes
  }
}

import { createHash } from 'node:crypto'
import { RingsetError } from '@ringset/core/base/errors.ts'
import type { Log } from '@ringset/core/base/ports.ts'
import { handlerLimits } from '@ringset/core/protocol/handlers/handler-kinds.ts'
import type { PayloadOf } from '@ringset/core/protocol/packets/kinds.ts'
import { type Handler, HandlerError } from './handler-api.ts'
import { ServedUsers } from './served-users.ts'

type Request = PayloadOf<'HANDLE'>
type Result = PayloadOf<'HANDLE_OK'>
type Reply = (result: Result) => void

/** Attempts that wait for one run of a handler. The oldest ones have usually been given up. */
const repliesMax = 32

interface Running {
  readonly digest: string
  readonly deadlineAtMs: number
  readonly replies: Reply[]
}

const only = (outcome: Result['outcome']): Result => ({
  outcome,
  reason: '',
  data: Buffer.alloc(0)
})

/** Runs the handlers of one instance, each request at most once while its result is kept. */
export class HandlerRunner {
  readonly #handlers: ReadonlyMap<string, Handler>
  readonly #concurrency: number
  readonly #log: Log
  readonly #users = new ServedUsers()
  readonly #running = new Map<string, Running>()

  constructor(handlers: ReadonlyMap<string, Handler>, concurrency: number, log: Log) {
    this.#handlers = handlers
    this.#concurrency = concurrency
    this.#log = log
  }

  /** Whether no handler runs whose deadline has not passed. */
  isIdle(nowMs: number): boolean {
    return [...this.#running.values()].every(({ deadlineAtMs }) => deadlineAtMs <= nowMs)
  }

  sweep(nowMs: number): void {
    this.#users.sweep(nowMs)
  }

  /** Calls `reply` at most once. */
  take(request: Request, reply: Reply): void {
    const result = this.#take(request, reply)
    if (result !== undefined) reply(result)
  }

  /** Returns the result if no handler has to run for it. */
  #take(request: Request, reply: Reply): Result | undefined {
    const { uid, name, mode, onlyIfKnown } = request
    const nowMs = performance.now()
    if (onlyIfKnown && !this.#users.has(uid)) return only('stranger')
    this.#users.touch(uid, nowMs)
    const isKeyed = mode === 'keyed'
    const id = `${name} ${request.id}`
    const runId = JSON.stringify([uid, isKeyed, id])
    const digest = createHash('sha256').update(request.data).digest('base64')
    const earlier = this.#running.get(runId) ?? this.#users.find(uid, isKeyed, id)
    if (earlier !== undefined) {
      if (earlier.digest !== digest) return only('reused')
      if ('result' in earlier) return earlier.result
      if (earlier.replies.push(reply) > repliesMax) earlier.replies.shift()
      return undefined
    }
    if (mode === 'recover') return only('forgotten')
    if (this.#running.size >= this.#concurrency) return only('busy')
    const running = { digest, deadlineAtMs: nowMs + request.timeoutMs, replies: [reply] }
    this.#running.set(runId, running)
    void this.#run(request).then(result => {
      this.#running.delete(runId)
      this.#users.keep(uid, isKeyed, id, { digest, result }, performance.now())
      for (const waiting of running.replies) waiting(result)
    })
    return undefined
  }

  /** Never rejects. */
  async #run({ name, uid, deviceId, tenant, mode, id, ...request }: Request): Promise<Result> {
    let data: unknown
    try {
      data = JSON.parse(request.data.toString())
    } catch {
      return only('malformed')
    }
    const deadline = new AbortController()
    const timer = setTimeout(() => deadline.abort(new RingsetError('TIMEOUT')), request.timeoutMs)
    const key = mode === 'keyed' ? id : undefined
    const given = { name, uid, deviceId, tenant: tenant || undefined, data, key }
    try {
      const value = await this.#handlers.get(name)!({ ...given, signal: deadline.signal })
      const json = ownBytes(JSON.stringify(value) ?? 'null')
      if (json.length > handlerLimits.resultBytes) {
        throw new RangeError(`the result has more than ${handlerLimits.resultBytes} bytes`)
      }
      return { outcome: 'done', reason: '', data: json }
    } catch (error) {
      if (error instanceof HandlerError) {
        return { outcome: 'refused', reason: error.reason, data: ownBytes(error.message) }
      }
      this.#log.error('handler_failed', { name, uid, error })
      return only('failed')
    } finally {
      clearTimeout(timer)
    }
  }
}

/** A kept result in the shared pool of `Buffer.from` would keep the whole pool in memory. */
function ownBytes(text: string): Buffer {
  return Buffer.alloc(Buffer.byteLength(text), text)
}

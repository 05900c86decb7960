import { createHash } from 'node:crypto'
import { Tally } from '@ringset/core/base/collections/tally.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { parseJson, withSortedKeys } from '@ringset/core/base/parse-json.ts'
import type { Log } from '@ringset/core/base/ports.ts'
import { handlerLimits, isTooDeep } from '@ringset/core/protocol/handlers/handler-kinds.ts'
import type { PayloadOf } from '@ringset/core/protocol/packets/kinds.ts'
import { type Handler, HandlerError } from './handler-api.ts'
import { ServedUsers } from './served-users.ts'

type Request = PayloadOf<'HANDLE'>
type Result = PayloadOf<'HANDLE_OK'>
type Reply = (result: Result) => void

/** Attempts that wait for one run of a handler. The oldest ones have usually been given up. */
const repliesMax = 32
/** The handlers of one user that run at once, also after their deadlines. */
const userRunsMax = { count: 32, shareOfConcurrency: 1 / 4 } as const

interface Running {
  readonly digest: string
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
  readonly #concurrencyOfUser: number
  readonly #log: Log
  readonly #users = new ServedUsers()
  readonly #running = new Map<string, Running>()
  readonly #runningOfUsers = new Tally()

  constructor(handlers: ReadonlyMap<string, Handler>, concurrency: number, log: Log) {
    this.#handlers = handlers
    this.#concurrency = concurrency
    const share = Math.ceil(concurrency * userRunsMax.shareOfConcurrency)
    this.#concurrencyOfUser = Math.min(share, userRunsMax.count)
    this.#log = log
  }

  /** The handlers that have not returned, also those whose deadline has passed. */
  get running(): number {
    return this.#running.size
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
    const { uid, name, mode, accepts } = request
    const runsOfUser = this.#runningOfUsers.get(uid)
    if (accepts !== 'any' && runsOfUser === 0 && !this.#users.has(uid)) return only('stranger')
    const isKeyed = mode === 'keyed'
    const id = `${name} ${request.id}`
    const runId = JSON.stringify([uid, isKeyed, id])
    const earlier = this.#running.get(runId) ?? this.#users.find(uid, isKeyed, id)
    if (earlier === undefined && accepts === 'knownRequest') return only('forgotten')
    this.#users.touch(uid, performance.now())
    const data = parsed(request.data)
    if (data === undefined) return only('malformed')
    // An application that repeats a request may encode the same value in another way.
    const content = isKeyed ? JSON.stringify(withSortedKeys(data)) : request.data
    const digest = createHash('sha256').update(content).digest('base64')
    if (earlier !== undefined) {
      if (earlier.digest !== digest) return only('reused')
      if ('result' in earlier) return earlier.result
      if (earlier.replies.push(reply) > repliesMax) earlier.replies.shift()
      return undefined
    }
    if (mode === 'recover') return only('forgotten')
    const isFull = this.running >= this.#concurrency || runsOfUser >= this.#concurrencyOfUser
    if (isFull) return only('busy')
    const running = { digest, replies: [reply] }
    this.#running.set(runId, running)
    this.#runningOfUsers.add(uid, 1)
    void this.#run(request, data).then(result => {
      this.#running.delete(runId)
      this.#runningOfUsers.add(uid, -1)
      this.#users.keep(uid, isKeyed, id, { digest, result }, performance.now())
      for (const waiting of running.replies) waiting(result)
    })
    return undefined
  }

  /** Never rejects. */
  async #run(request: Request, data: unknown): Promise<Result> {
    const { name, uid, deviceId, tenant, mode, id } = request
    const deadline = new AbortController()
    const timer = setTimeout(() => deadline.abort(new RingsetError('TIMEOUT')), request.timeoutMs)
    const key = mode === 'keyed' ? id : undefined
    const given = { name, uid, deviceId, tenant: tenant || undefined, data, key }
    try {
      const value = await this.#handlers.get(name)!({ ...given, signal: deadline.signal })
      const text = JSON.stringify(value) ?? 'null'
      const json = ownBytes(text)
      if (json.length > handlerLimits.resultBytes) {
        throw new RangeError(`the result has more than ${handlerLimits.resultBytes} bytes`)
      }
      if (isTooDeep(text)) {
        throw new RangeError(`the result has more than ${handlerLimits.depth} levels`)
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

/** Undefined if the data is not JSON, or has too many levels. */
function parsed(data: Buffer): unknown {
  const text = data.toString()
  return isTooDeep(text) ? undefined : parseJson(text)
}

/** A kept result in the shared pool of `Buffer.from` would keep the whole pool in memory. */
function ownBytes(text: string): Buffer {
  return Buffer.alloc(Buffer.byteLength(text), text)
}

import { assert, type ErrorCode } from '@ringset/base'
import { atOnce, FairQueue } from '@ringset/base/collections'
import { type EndpointId, isFrom } from '@ringset/protocol'
import { answerTo, type Packet, prices } from '@ringset/protocol/packets'
import { tenantOf, tenantOfSlot } from '@ringset/routing-table'
import type { RouterLimits } from '#kernel/limits.ts'
import type { Admission } from '../admission.ts'
import type { KernelHost } from '../host.ts'
import { refusalCode } from '../proposals.ts'
import type { Replies } from '../replies.ts'
import type { Wait } from '../tasks.ts'
import type { KernelTerm, LeaderRules } from '../term.ts'
import type { Answer, HandledKind, LongRead, ReadHandler, ReadSteps } from './handler.ts'

type ReadPacket = Packet<HandledKind>

interface PendingRead {
  readonly from: EndpointId
  readonly request: ReadPacket
  readonly handler: ReadHandler
}

interface DueRead extends PendingRead {
  /** The term in which leadership was confirmed; 0 if it was not. */
  readonly term: number
  /** The time at which the caller stops waiting for the response. */
  readonly lateMs: number
  /** The remaining steps of a long read in progress. */
  rest: ReadSteps<Answer> | undefined
  /** The work done by the read's earlier steps. */
  workBytes: number
}

/** The time slice for reads. After each slice, other work gets the same amount of time. */
const sliceMs = 2
/**
 * The minimum time given to a read, even at the end of a slice, so that a short read finishes in
 * one turn.
 */
const turnMinMs = 0.5

/**
 * Linearizable reads. The reads of one turn share one ReadIndex round, and are answered from the
 * rows after it is confirmed. Admission is checked on receipt and whenever work on the response
 * continues, because the slot may have moved in the meantime. Each kind has a `ReadHandler`.
 */
export class Reads {
  hasWork = false
  readonly #host: KernelHost
  readonly #admission: Admission
  readonly #replies: Replies
  readonly #limits: RouterLimits
  readonly #rules: LeaderRules
  #batch: PendingRead[] = []
  /** Reads that are confirmed or refused but still unanswered, queued fairly by user. */
  readonly #due = new FairQueue<DueRead>(1)
  /** The long reads in `#due`, by `attemptKey`. */
  readonly #longReads = new Set<string>()
  /** The long reads that have left `#due` to wait for an event. */
  readonly #waiting = new Set<DueRead>()
  #hasEnded = false
  #pending = 0
  /** The time until which reads have exceeded their 50% share of the running time. */
  #busyUntilMs = 0
  #wakesAtMs = 0

  constructor(term: KernelTerm) {
    const { limits, admission, replies } = term
    this.#host = term
    this.#admission = admission
    this.#replies = replies
    this.#limits = limits
    this.#rules = term.rules
  }

  /** Handles a read. Throws RingsetError if it is malformed. */
  take(from: EndpointId, request: ReadPacket, handler: ReadHandler): void {
    const read = { from, request, handler }
    if (handler.delay?.(request, this.#resuming(read)) !== true) this.#enqueue(read)
  }

  #resuming(read: PendingRead): () => void {
    return () => {
      try {
        this.#enqueue(read)
      } catch (error) {
        this.#fail(read, error)
      }
      this.#host.env.flushIn(0)
    }
  }

  #enqueue(read: PendingRead): void {
    const { from, request, handler } = read
    const verdict = handler.admit(request)
    const { slot } = verdict
    const code = verdict.code ?? (this.#hasEnded ? 'NO_LEADER' : handler.refusal?.(request, from))
    if (code !== undefined) {
      this.#refuse(from, request, code, slot)
      return
    }
    if (this.#pending >= this.#limits.pendingReads) {
      this.#refuse(from, request, 'OVERLOADED', slot)
      return
    }
    this.#pending++
    this.#batch.push(read)
    this.hasWork = true
  }

  /** Refuses all reads, so that their callers ask the new leader at once. */
  end(): void {
    this.#hasEnded = true
    for (const read of [...this.#batch.splice(0), ...this.#waiting]) this.#abandon(read)
    this.#waiting.clear()
    while (this.#due.size > 0) this.#abandon(this.#due.take()!)
  }

  #abandon({ from, request, handler }: PendingRead): void {
    const verdict = this.#host.damage.run(() => handler.admit(request))
    this.#refuse(from, request, verdict?.code ?? 'NO_LEADER', verdict?.slot ?? request.slot)
  }

  /** Refuses a read that has met a damaged row. */
  #fail({ from, request }: PendingRead, error: unknown): void {
    this.#replies.error(from, request, this.#host.damage.report(error).code)
  }

  submit(): void {
    if (this.#batch.length === 0) return
    const batch = this.#batch
    this.#batch = []
    const { env, replica } = this.#host
    env.metrics.count('router_reads_total', batch.length)
    const term = replica.term()
    const nowMs = env.nowMs()
    const refusal = replica.read(confirmed => {
      for (const read of batch) {
        if (this.#isRepeated(read)) {
          this.#pending--
          continue
        }
        const lateMs = nowMs + (read.request.deadlineMs || Number.POSITIVE_INFINITY)
        this.#addDue({ ...read, term: confirmed ? term : 0, lateMs, rest: undefined, workBytes: 0 })
      }
    })
    if (refusal === undefined) return
    this.#pending -= batch.length
    for (const { from, request } of batch) {
      this.#refuse(from, request, refusalCode(refusal), request.slot)
    }
  }

  /**
   * Whether a read duplicates a read in progress. Callers retry slow reads, and one response serves
   * all attempts. Executing every attempt would make a busy leader even slower.
   */
  #isRepeated(read: PendingRead): boolean {
    if (!isLong(read.handler)) return false
    const { size } = this.#longReads
    return this.#longReads.add(attemptKey(read)).size === size
  }

  /** Answers confirmed reads for one time slice; the remaining reads are answered later. */
  flush(): void {
    this.hasWork = this.#batch.length + this.#due.size > 0
    const { background = atOnce } = this.#host.env
    if (this.#due.size > 0) background.measure('reads', () => this.#serveSlice())
  }

  #serveSlice(): void {
    const { env, work } = this.#host
    const startMs = env.runningMs()
    let nowMs = startMs
    const untilMs = startMs + sliceMs - Math.max(this.#busyUntilMs - startMs, 0)
    while (nowMs < untilMs) {
      const read = this.#due.take()
      if (read === undefined) break
      work.begin(read.workBytes)
      const isOver = nowMs >= read.lateMs || this.#serve(read, Math.max(untilMs, nowMs + turnMinMs))
      read.workBytes = work.end()
      if (isOver) {
        this.#pending--
        if (isLong(read.handler)) this.#longReads.delete(attemptKey(read))
      } else if (!this.#waiting.has(read)) this.#addDue(read)
      nowMs = env.runningMs()
    }
    this.#busyUntilMs = Math.max(this.#busyUntilMs, startMs) + 2 * (nowMs - startMs)
    if (this.#due.size > 0 && nowMs >= this.#wakesAtMs) {
      this.#wakesAtMs = Math.max(this.#busyUntilMs, nowMs)
      env.flushIn(this.#wakesAtMs - nowMs)
    }
  }

  #addDue(read: DueRead): void {
    if (this.#hasEnded) {
      this.#abandon(read)
      return
    }
    const { payload } = read.request
    // A tenant's unfinished reads share one fair-queue key. Otherwise a tenant could delay every
    // other read by one slice for each of its users.
    const caller = 'uid' in payload ? payload.uid : read.from
    const { table } = this.#host.env.table()
    const tenant = read.rest && (tenantOfSlot(table!, read.request.slot) ?? tenantOf(caller, table))
    this.#due.add(tenant ? `\n${tenant.id}` : caller, read, 1)
    this.hasWork = true
  }

  /**
   * Executes or continues a read. The rows only advance after the confirmation, so they may be used
   * while this replica still leads in the same term.
   * @returns true once the read is answered.
   */
  #serve(read: DueRead, untilMs: number): boolean {
    try {
      return this.#execute(read, untilMs)
    } catch (error) {
      this.#waiting.delete(read)
      this.#fail(read, error)
      return true
    }
  }

  #execute(read: DueRead, untilMs: number): boolean {
    const { from, request, handler } = read
    const { replica } = this.#host
    const { code, slot } = handler.admit(request)
    const leads = read.term === replica.term()
    const refusal = code ?? (leads ? this.#accessRefusal(read) : 'NO_LEADER')
    if (refusal !== undefined) {
      this.#refuse(from, request, refusal, slot)
      return true
    }
    if (isLong(handler)) return this.#continue(read, handler, untilMs)
    if ('read' in handler) this.#answer(from, request, handler.read(request))
    else {
      const answer = this.#answerLater(from, request)
      try {
        handler.readLater(request, answer)
      } catch (error) {
        answer(this.#host.damage.report(error).code)
      }
    }
    return true
  }

  #accessRefusal({ from, request, handler }: PendingRead): ErrorCode | undefined {
    const { payload } = request
    if (!('uid' in payload)) return undefined
    if (!handler.skipsBanCheck && this.#admission.isBanned(from, payload.uid)) return 'BANNED'
    // Routers are exempt, because they read to update their copies. A back end that names a user
    // reads as that user.
    if (isFrom(from, 'router')) return undefined
    return this.#rules.isOutsideTenant(request) ? 'OUTSIDE_TENANT' : undefined
  }

  /**
   * Continues a long read until `untilMs`.
   * @returns true once the read is answered.
   */
  #continue(read: DueRead, handler: LongRead, untilMs: number): boolean {
    read.rest ??= handler.steps(read.request, read.from)
    do {
      this.#host.work.bytes += prices.step
      const { done, value } = read.rest.next()
      if (!done && value === undefined) continue
      if (!done) {
        this.#wait(read, value as Wait)
        return false
      }
      this.#answer(read.from, read.request, value)
      return true
    } while (this.#host.env.runningMs() < untilMs)
    return false
  }

  #wait(read: DueRead, wait: Wait): void {
    let isWaiting = false
    this.#waiting.add(read)
    wait(() => {
      // If the wait ends at once, `#serveSlice` makes the read due.
      if (!this.#waiting.delete(read) || !isWaiting) return
      // The archive's callback resumes the request.
      read.workBytes = Math.max(read.workBytes, this.#host.work.ofRequest)
      this.#addDue(read)
    })
    isWaiting = true
  }

  #refuse(from: EndpointId, request: ReadPacket, code: ErrorCode, slot: number): void {
    this.#replies.error(from, request, code, this.#admission.hint(code, slot))
  }

  #answer(from: EndpointId, request: ReadPacket, result: Answer): void {
    if (typeof result === 'string') this.#replies.error(from, request, result as ErrorCode)
    else this.#replies.ok(from, request, answerTo[request.kind], result)
  }

  /** The read stays pending until the returned function is called. */
  #answerLater(from: EndpointId, request: ReadPacket): (result: Answer) => void {
    this.#pending++
    let isAnswered = false
    return result => {
      assert(!isAnswered, 'a read is answered once', { kind: request.kind })
      isAnswered = true
      this.#pending--
      this.#answer(from, request, result)
    }
  }
}

/** A key that is the same for all attempts of a request. */
function attemptKey({ from, request }: PendingRead): string {
  return `${from} ${request.bootId} ${request.sequence}`
}

function isLong(handler: ReadHandler): handler is LongRead {
  return 'steps' in handler
}

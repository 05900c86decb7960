import { randomBytes } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { Limiter, limiterEnv } from '@ringset/limits'
import { p2pSession } from '@ringset/protocol'
import { callLimits } from '@ringset/protocol/features'
import type { ValueOfCollection } from '@ringset/protocol/records'
import type { ServiceContext } from '@ringset/services/foundation'
import type { Collection } from '@ringset/services/records'
import { type CallTarget, callTargetOf } from '../call-access.ts'
import { phoneNumber } from '../call-requests.ts'
import type { CallStore } from '../call-store.ts'
import { trunkOf } from '../media/media-servers.ts'
import { rateLimits } from '../rate-limits.ts'
import { callRecords } from '../records.ts'
import { signallingLimits } from '../signalling.ts'
import { DialOutPollers } from './dial-out-pollers.ts'
import { type DialOut, shortestLimitMs } from './dial-out-rules.ts'

type Receipt = ValueOfCollection<typeof callRecords.receipt>

export interface DialRequest {
  readonly uid: string
  readonly numbers: readonly string[]
  readonly ringMs: number
  readonly limitMs: number
  /**
   * The request's ids. `id` is the same in each retry, and `contentId` also depends on the
   * request's content.
   */
  readonly idempotency: { readonly id: string; readonly contentId: string }
}

interface Dialed {
  readonly id: string
  readonly place: string
  readonly limitAtMs: number
}

const receiptKeptMs = 86_400_000

/** Starts phone conferences for the server API: see docs/build/calls.md. */
export class DialOuts {
  readonly #config: ServiceContext['config']
  readonly #store: CallStore
  readonly #pollers: DialOutPollers
  readonly #receipts: Collection<Receipt>
  readonly #starts: Limiter

  constructor(context: ServiceContext, store: CallStore) {
    this.#config = context.config
    this.#store = store
    this.#pollers = new DialOutPollers(context, store)
    this.#receipts = context.records.collection(callRecords.receipt)
    this.#starts = new Limiter(
      rateLimits.callStarts,
      limiterEnv(context),
      signallingLimits.startsPerMinute
    )
  }

  /**
   * Starts a phone conference, and resolves when the call is stored. Only the attempt that has
   * stored it dials, so each number is dialed at most once. Rejects with BAD_REQUEST,
   * CALL_NOT_ALLOWED, LINE_BUSY, MEDIA_FAILED, RATE_LIMITED, IDEMPOTENCY_KEY_REUSED, and any error
   * with which the user's messages would be refused.
   */
  async start(request: DialRequest): Promise<Dialed> {
    const { uid, numbers, idempotency } = request
    checkNumbers(numbers)
    const place = callTargetOf(p2pSession(uid, uid))
    const { id, limitAtMs, contentId } =
      (await this.#receipts.get(uid, idempotency.id))?.value ?? (await this.#begin(place, request))
    if (contentId !== idempotency.contentId) throw new RingsetError('IDEMPOTENCY_KEY_REUSED')
    return { id, place: place.id, limitAtMs }
  }

  /** Stops polling. The calls continue, and are taken over by their record tasks. */
  close(): void {
    this.#pollers.close()
  }

  async #begin(place: CallTarget, request: DialRequest): Promise<Receipt> {
    const { uid, numbers, idempotency } = request
    await this.#store.access.checkStart(uid, place, numbers)
    this.#starts.of(uid).take()
    const trunk = trunkOf(this.#config)
    const call = await this.#newCall(place, request)
    const { contentId } = idempotency
    const own = { id: call.id, limitAtMs: call.dialOut.limitAtMs, contentId }
    const receipt = await this.#write(place, call, idempotency.id, own).catch(async error => {
      // Look for the receipt: a concurrent retry may have won, or the write may have succeeded and
      // its response been lost.
      const stored = await this.#receipts.get(uid, idempotency.id).catch(() => {})
      if (stored) return stored.value
      if (error.code !== 'STORAGE_QUOTA_EXCEEDED') throw error
      const text = `a user can start at most ${callLimits.dialOutsPerDay} conferences in 24 hours`
      throw new RingsetError('CALL_NOT_ALLOWED', text)
    })
    if (receipt.id === call.id) this.#pollers.dial(call, trunk)
    return receipt
  }

  async #newCall(place: CallTarget, request: DialRequest): Promise<DialOut> {
    const { uid, numbers, ringMs, limitMs } = request
    const id = randomBytes(8).toString('hex')
    const { server, linkTimeoutMs } = await this.#store.servers.chooseMixer(id)
    const shortestMs = shortestLimitMs(ringMs, linkTimeoutMs)
    if (limitMs < shortestMs) {
      const text = `with this ring time, the duration must be at least ${shortestMs / 1_000} s`
      throw new RingsetError('BAD_REQUEST', text)
    }
    const nowMs = this.#store.nowMs()
    return {
      id,
      place: place.id,
      kind: 'phone',
      from: uid,
      hasVideo: false,
      startedAtMs: nowMs,
      members: [],
      formerLegs: [],
      unrevoked: [],
      announced: 0,
      checkedAtMs: nowMs,
      resumedAtMs: 0,
      server,
      generation: 1,
      dialOut: {
        telephones: numbers.map(number => ({ number })),
        steps: [],
        ringsUntilMs: nowMs + ringMs,
        limitAtMs: nowMs + limitMs,
        linkTimeoutMs,
        poller: id
      }
    }
  }

  /** Stores the call and its receipt in one write, which fails if the receipt exists. */
  async #write(place: CallTarget, call: DialOut, key: string, receipt: Receipt): Promise<Receipt> {
    const dueAtMs = call.startedAtMs + receiptKeptMs
    const change = this.#receipts.putting(key, receipt, { version: 0, dueAtMs })
    // Retry, because the first attempts may only end the previous call and announce that it ended.
    for (let attempt = 0; attempt < 3; attempt++) {
      const { id } = await this.#store.apply(place, { type: 'dial-out', call }, change)
      if (id === call.id) return receipt
    }
    throw new RingsetError('OVERLOADED', 'the previous call is still ending')
  }
}

/**
 * Validates the phone numbers. Error messages omit the number, because they are stored in the audit
 * log.
 */
function checkNumbers(numbers: readonly string[]): void {
  const { length } = numbers
  if (length < 2 || length > callLimits.telephones || new Set(numbers).size < length) {
    const text = `a conference needs 2 to ${callLimits.telephones} different numbers`
    throw new RingsetError('BAD_REQUEST', text)
  }
  if (!numbers.every(number => phoneNumber.test(number)))
    throw new RingsetError(
      'BAD_REQUEST',
      'a phone number must be + followed by the country code and digits'
    )
}

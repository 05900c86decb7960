import { randomBytes } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { Limiter, limiterEnv } from '@ringset/limits'
import { p2pSession } from '@ringset/protocol'
import { callLimits } from '@ringset/protocol/features'
import type { ValueOfCollection } from '@ringset/protocol/records'
import { featureLevels, hasLevel } from '@ringset/routing-table'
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

type Counted = ValueOfCollection<typeof callRecords.counted>

export interface DialRequest {
  readonly uid: string
  readonly numbers: readonly string[]
  readonly ringMs: number
  readonly limitMs: number
  /** Only for servers of 5.0.0: see `DialOuts`. */
  readonly idempotency: { readonly id: string; readonly contentId: string }
}

interface Dialed {
  readonly id: string
  readonly place: string
  readonly limitAtMs: number
}

const countedMs = 86_400_000

/**
 * Starts phone conferences for the server API: see docs/build/calls.md. The API's receipts keep a
 * retry from getting here. Each conference leaves a record for a day, which counts towards the
 * user's quota.
 *
 * A server of 5.0.0 knows no receipts. It stores that record under the request's id, and looks for
 * it there. So the record has that key until the upgrade is finalized, and is still read later.
 */
export class DialOuts {
  readonly #context: ServiceContext
  readonly #store: CallStore
  readonly #pollers: DialOutPollers
  readonly #counted: Collection<Counted>
  readonly #starts: Limiter

  constructor(context: ServiceContext, store: CallStore) {
    this.#context = context
    this.#store = store
    this.#pollers = new DialOutPollers(context, store)
    this.#counted = context.records.collection(callRecords.counted)
    this.#starts = new Limiter(
      rateLimits.callStarts,
      limiterEnv(context),
      signallingLimits.startsPerMinute
    )
  }

  /**
   * Starts a phone conference, and resolves when the call is stored. Rejects with BAD_REQUEST,
   * CALL_NOT_ALLOWED, LINE_BUSY, MEDIA_FAILED, RATE_LIMITED, IDEMPOTENCY_KEY_REUSED, and any error
   * with which the user's messages would be refused.
   */
  async start(request: DialRequest): Promise<Dialed> {
    const { uid, numbers, idempotency } = request
    checkNumbers(numbers)
    const place = callTargetOf(p2pSession(uid, uid))
    const ofFormerRelease = await this.#counted.get(uid, idempotency.id)
    const { id, limitAtMs, contentId } =
      ofFormerRelease?.value ?? (await this.#begin(place, request))
    if (contentId !== idempotency.contentId) throw new RingsetError('IDEMPOTENCY_KEY_REUSED')
    return { id, place: place.id, limitAtMs }
  }

  /** Stops polling. The calls continue, and are taken over by their record tasks. */
  close(): void {
    this.#pollers.close()
  }

  async #begin(place: CallTarget, request: DialRequest): Promise<Counted> {
    const { uid, numbers, idempotency } = request
    await this.#store.access.checkStart(uid, place, numbers)
    this.#starts.of(uid).take()
    const trunk = trunkOf(this.#context.config)
    const call = await this.#newCall(place, request)
    const { contentId } = idempotency
    const own = { id: call.id, limitAtMs: call.dialOut.limitAtMs, contentId }
    const isFinalized = hasLevel(this.#context.table().table, featureLevels.retryIds)
    const key = isFinalized ? call.id : idempotency.id
    const counted = await this.#write(place, call, key, own).catch(async error => {
      // The write may have succeeded although its response was lost.
      const stored = await this.#counted.get(uid, key).catch(() => {})
      if (stored) return stored.value
      if (error.code !== 'STORAGE_QUOTA_EXCEEDED') throw error
      const text = `a user can start at most ${callLimits.dialOutsPerDay} conferences in 24 hours`
      throw new RingsetError('CALL_NOT_ALLOWED', text)
    })
    if (counted.id === call.id) this.#pollers.dial(call, trunk)
    return counted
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

  /** Stores and counts the call in one write, which fails if `key` exists. */
  async #write(place: CallTarget, call: DialOut, key: string, counted: Counted): Promise<Counted> {
    const dueAtMs = call.startedAtMs + countedMs
    const change = this.#counted.putting(key, counted, { version: 0, dueAtMs })
    // Retry, because the first attempts may only end the previous call and announce that it ended.
    for (let attempt = 0; attempt < 3; attempt++) {
      const { id } = await this.#store.apply(place, { type: 'dial-out', call }, change)
      if (id === call.id) return counted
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

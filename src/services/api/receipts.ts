/*
 * A receipt is a record of one call with an `Idempotency-Key`, so that a retry at any server gets
 * the first answer instead of running again.
 *
 * An attempt first *claims* the receipt, by creating it. It renews the claim while it runs, and
 * then stores its answer. The answer may contain a secret, so it is encrypted.
 *
 * The receipt belongs to a name in the request. So it is stored in a set that the call needs
 * anyway, and moves and is restored together with what the call has changed.
 *
 * Invariants:
 * - A call whose answer is stored never runs again, until its receipt expires.
 * - Only the caller who has made a call can get its answer, unless the method has `sharesKeys`.
 * - Nothing that keeps a receipt from being stored also blocks a revocation.
 */

import { randomInt } from 'node:crypto'
import { type ErrorCode, isRetryId, RingsetError, reasonOf, retryIdMs } from '@ringset/base'
import { isUid } from '@ringset/protocol'
import { afterEffect, recordLimits } from '@ringset/protocol/packets'
import { receiptRecords, type ValueOfCollection } from '@ringset/protocol/records'
import { currentWork, stepBytes, uncharged } from '../foundation/budgets/call-work.ts'
import type { Collection, Item } from '../foundation/records/collection.ts'
import { hashOf, type Idempotency, type Retry } from '../foundation/routes/idempotency.ts'
import type { Caller } from './callers.ts'
import type { ApiPorts } from './method.ts'
import { openText, type Seal, sealText } from './sealed-text.ts'

/** An attempt that has not renewed its claim for this long counts as interrupted. */
export const claimMs = 10_000
/** What remains of a record beside the names of its fields. */
const partChars = recordLimits.valueBytes - 64

/** With these errors, a claim was certainly not stored. */
const unstorable: readonly ErrorCode[] = ['TOO_MANY_KEYS', 'DISK_NEARLY_FULL', 'SET_UNAVAILABLE']

type Ports = Pick<ApiPorts, 'records' | 'tokenKeys' | 'log'> & {
  readonly config: { readonly limits: { readonly idempotencyWindowMs: number } }
}
type Stored = ValueOfCollection<typeof receiptRecords.ofUser>

export interface KeyedCall {
  readonly caller: Pick<Caller, 'name' | 'via' | 'key' | 'actsAs' | 'tenant'>
  readonly retry: Retry
  readonly sharesKeys?: true | undefined
  readonly idempotency: Idempotency
  /** The users, groups and rooms in the request. */
  readonly names: readonly string[]
}

export interface Answered {
  readonly answer: object
  readonly isReplayed?: boolean
}

/**
 * Runs a call, unless an earlier attempt has. Rejects with IDEMPOTENCY_KEY_REUSED,
 * IDEMPOTENCY_KEY_IN_USE, CALL_INTERRUPTED, TOO_MANY_KEYS, and the errors of `run`.
 * @param run resolves with the answer in its JSON form.
 */
export async function withReceipt(
  ports: Ports,
  call: KeyedCall,
  run: () => Promise<object>
): Promise<Answered> {
  const receipt = new Receipt(ports, call)
  // The receipt's writes must not count as effects of the call, so they have a fixed price.
  currentWork()?.debit(2 * stepBytes)
  try {
    const earlier = await uncharged(() => receipt.claim())
    if (earlier !== undefined) return { answer: earlier, isReplayed: true }
  } catch (error) {
    const { code } = error as RingsetError
    // A call without names needs no particular set (I-5), and its key must not change that.
    const needsNoSet = call.caller.actsAs === undefined && !call.names.some(isUid)
    const mayRun = call.retry === 'revokes' || (needsNoSet && code === 'SET_UNAVAILABLE')
    if (mayRun && unstorable.includes(code)) return { answer: await run() }
    throw error
  }
  const renewal = uncharged(() => setInterval(() => receipt.renew(), claimMs / 3))
  const ended = (end: () => Promise<void>): Promise<void> => {
    clearInterval(renewal)
    return uncharged(end)
  }
  try {
    const answer = await run()
    await ended(() => receipt.answer(answer))
    return { answer }
  } catch (thrown) {
    const error = afterEffect(thrown, currentWork()?.effect)
    const isUndone = error instanceof RingsetError && error.outcome === 'not-done'
    await ended(() => (call.retry === 'once' && !isUndone ? receipt.abandon() : receipt.release()))
    throw thrown
  }
}

/** One attempt's access to the receipt of its call. Only `claim` rejects. */
class Receipt {
  readonly #ports: Ports
  readonly #call: KeyedCall
  readonly #records: Collection<Stored>
  readonly #owner: string
  readonly #key: string
  readonly #seal: Seal
  readonly #dueAtMs: number
  readonly #attempt = randomInt(2 ** 47)

  constructor(ports: Ports, call: KeyedCall) {
    const { caller, idempotency, names, sharesKeys } = call
    const { actsAs, key, via, name, tenant } = caller
    const { records, tokenKeys, config } = ports
    this.#ports = ports
    this.#call = call
    this.#records = records.collection(receiptRecords[actsAs ? 'ofUser' : 'ofBackEnd'])
    const backEnd = sharesKeys ? [] : (key?.hash ?? [via, name])
    this.#key = hashOf([actsAs ?? backEnd, idempotency.id])
    this.#owner = actsAs ?? names.find(isUid) ?? `${tenant?.prefix ?? ''}#receipts-${this.#key[0]}`
    this.#seal = { secrets: tokenKeys.value, purpose: 'receipt', subject: this.#key }
    const lifetimeMs = isRetryId(idempotency.given) ? retryIdMs : config.limits.idempotencyWindowMs
    this.#dueAtMs = records.wallMs() + lifetimeMs
  }

  /** Resolves with the answer of an earlier attempt, or with undefined if this one may run. */
  async claim(): Promise<object | undefined> {
    if (await this.#claimAfter(0)) return undefined
    const parts = await Array.fromAsync(this.#records.all(this.#owner, this.#key))
    const answer = parts.length > 0 ? this.#answerIn(parts) : undefined
    if (answer !== undefined || (await this.#claimAfter(parts[0]?.version ?? 0))) return answer
    throw new RingsetError('IDEMPOTENCY_KEY_IN_USE')
  }

  async renew(): Promise<void> {
    await this.#replaceClaim(this.#claimed())
  }

  /** Lets a retry run. */
  async release(): Promise<void> {
    await this.#replaceClaim(undefined)
  }

  /** Tells a retry at once that no answer will come. */
  async abandon(): Promise<void> {
    await this.#replaceClaim({ sealed: this.#sealed() })
  }

  async answer(answer: object): Promise<void> {
    const whole = this.#sealed(answer)
    const sealed = whole.length > partChars * recordLimits.changes ? this.#sealed() : whole
    const changes = sealed.match(new RegExp(`.{1,${partChars}}`, 'g'))!.map((part, at) => {
      const key = at === 0 ? this.#key : `${this.#key}/${`${at}`.padStart(2, '0')}`
      return this.#records.putting(key, { sealed: part }, { dueAtMs: this.#dueAtMs })
    })
    await this.#ports.records.write(this.#owner, changes).catch(this.#warn)
  }

  /** Returns the stored answer, or undefined if this attempt may take over. Otherwise throws. */
  #answerIn(parts: readonly Item<Stored>[]): object | undefined {
    const { claim } = parts[0]!.value
    const text = openText(this.#seal, parts.map(({ value }) => value.sealed).join(''))
    // After a new cluster secret, it is known only that the key was used.
    const [contentId, answer] = text === undefined ? [] : (JSON.parse(text) as [string, object?])
    if (contentId !== undefined && contentId !== this.#call.idempotency.contentId) {
      throw new RingsetError('IDEMPOTENCY_KEY_REUSED')
    }
    if (answer) return answer
    if (claim === undefined) throw new RingsetError('CALL_INTERRUPTED')
    if (claim.untilMs > this.#ports.records.wallMs())
      throw new RingsetError('IDEMPOTENCY_KEY_IN_USE')
    if (this.#call.retry === 'once') throw new RingsetError('CALL_INTERRUPTED')
    return undefined
  }

  async #claimAfter(version: number): Promise<boolean> {
    const options = { version, dueAtMs: this.#dueAtMs }
    return await this.#records
      .put(this.#owner, this.#key, this.#claimed(), options)
      .catch(error => {
        throw error.code === 'STORAGE_QUOTA_EXCEEDED' ? new RingsetError('TOO_MANY_KEYS') : error
      })
  }

  /** Has no effect once the answer is stored, or another attempt has taken over. */
  async #replaceClaim(next: Stored | undefined): Promise<void> {
    const change = (stored: Stored | undefined): Stored | undefined =>
      stored?.claim?.attempt === this.#attempt ? next : stored
    await this.#records.update(this.#owner, this.#key, change).catch(this.#warn)
  }

  #claimed(): Stored {
    const untilMs = this.#ports.records.wallMs() + claimMs
    return { claim: { attempt: this.#attempt, untilMs }, sealed: this.#sealed() }
  }

  #sealed(answer?: object): string {
    return sealText(this.#seal, JSON.stringify([this.#call.idempotency.contentId, answer]))
  }

  /** The caller still gets its result. To a retry, the attempt looks interrupted. */
  readonly #warn = (error: unknown): void => {
    this.#ports.log.warn('receipt_not_stored', { reason: reasonOf(error) })
  }
}

import { RingsetError } from '@ringset/core/base/errors.ts'
import { networkOf, RateLimit } from '@ringset/core/base/rate-limit.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'
import { PrefixQueue, prefixesOf, type QueuePath, waitMaxMs } from './prefix-queue.ts'

const pollMs = 100

/** It counts as refused until its result is known: otherwise many parallel ones would all pass. */
export interface Attempt {
  /** Its place in the queue of the verifier. */
  readonly path: QueuePath
  forget(): void
}

/** Requests with this kind of path get every second turn of a verifier, and users share them. */
export const reservedPath = (user: string): QueuePath => ['known', user]

/** The budgets of refused sign-ins (ADR 150). All methods fail with RATE_LIMITED. */
export class GuessLimits {
  readonly #ofAddress: RateLimit
  readonly #ofName: RateLimit
  readonly #ofKnown: RateLimit
  readonly #queue = new PrefixQueue('RATE_LIMITED')
  #timer: NodeJS.Timeout | undefined

  constructor(settings: ClusterConfig['entry'], nowMs: () => number) {
    this.#ofAddress = new RateLimit(() => settings.failuresPerMinutePerAddress, nowMs)
    this.#ofName = new RateLimit(() => settings.failuresPerMinutePerUser, nowMs)
    this.#ofKnown = new RateLimit(() => settings.failuresPerMinutePerUser, nowMs)
  }

  countRefusal(address: string): void {
    this.#ofAddress.take(networkOf(address))
  }

  /** @param source a device or network of the user. Only its own refusals limit it. */
  admitKnown(name: string, address: string, source: string): Attempt {
    const key = `${name} ${source}`
    const network = networkOf(address)
    this.#ofKnown.take(key)
    const isCounted = this.#ofAddress.tryTake(network) === 0
    const forget = (): void => {
      this.#ofKnown.giveBack(key)
      if (isCounted) this.#ofAddress.giveBack(network)
    }
    return { path: [...reservedPath(name), source], forget }
  }

  /** All other sources share the budget of the name, and take turns when it is used up. */
  async admitUnknown(name: string, address: string): Promise<Attempt> {
    const network = networkOf(address)
    const prefixes = prefixesOf(address)
    this.#ofAddress.take(network)
    try {
      if (name !== '') await this.#turn(name, prefixes)
    } catch (error) {
      this.#ofAddress.giveBack(network)
      throw error
    }
    const forget = (): void => {
      this.#ofAddress.giveBack(network)
      this.#ofName.giveBack(name)
    }
    return { path: ['unknown', ...prefixes], forget }
  }

  #turn(name: string, prefixes: QueuePath): Promise<void> {
    const waitMs = this.#waitMs(name)
    if (waitMs > waitMaxMs) {
      // The client must be in the queue in time, and may wait twice the requested delay.
      const retryAfterMs = Math.ceil((waitMs - waitMaxMs) / 2) + pollMs
      throw new RingsetError('RATE_LIMITED', 'too many sign-ins', { retryAfterMs })
    }
    const turn = this.#queue.wait([name, ...prefixes], () => this.#waitMs(name) === 0)
    this.#startAllowed()
    return turn
  }

  #startAllowed(): void {
    for (let name = this.#queue.startNext(); name; name = this.#queue.startNext()) {
      this.#ofName.tryTake(name)
    }
    clearTimeout(this.#timer)
    if (!this.#queue.isEmpty) this.#timer = setTimeout(() => this.#startAllowed(), pollMs).unref()
  }

  #waitMs(name: string): number {
    const waitMs = this.#ofName.tryTake(name)
    if (waitMs === 0) this.#ofName.giveBack(name)
    return waitMs
  }
}

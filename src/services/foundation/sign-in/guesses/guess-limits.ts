import { networkOf } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { Limiter, type LimiterEnv } from '@ringset/limits'
import { PrefixQueue, prefixesOf, type QueuePath, waitMaxMs } from './prefix-queue.ts'

const pollMs = 100

/**
 * A sign-in attempt. It counts as failed until it completes, so that parallel attempts cannot
 * bypass the limit.
 */
export interface Attempt {
  /** The attempt's path in the verifier's queue. */
  readonly path: QueuePath
  forget(): void
}

/** Requests with this kind of path get half of the verifier's capacity, which their users share. */
export const reservedPath = (user: string): QueuePath => ['known', user]

/** Rate limits on failed sign-ins. All methods fail with RATE_LIMITED. */
export class GuessLimits {
  readonly #ofAddress: Limiter
  readonly #ofName: Limiter
  readonly #ofKnown: Limiter
  readonly #queue = new PrefixQueue('RATE_LIMITED')
  #timer: NodeJS.Timeout | undefined

  constructor(settings: ClusterConfig['entry'], env: LimiterEnv) {
    this.#ofAddress = new Limiter('addressGuesses', env, () => settings.failuresPerMinutePerAddress)
    this.#ofName = new Limiter('nameGuesses', env, () => settings.failuresPerMinutePerUser)
    this.#ofKnown = new Limiter('deviceGuesses', env, () => settings.failuresPerMinutePerUser)
  }

  countRefusal(address: string): void {
    this.#ofAddress.of(networkOf(address)).take()
  }

  /**
   * @param source one of the user's known devices or networks. Only its own failed attempts count
   * against it.
   */
  admitKnown(name: string, address: string, source: string): Attempt {
    const key = `${name} ${source}`
    const network = networkOf(address)
    this.#ofKnown.of(key).take()
    const isCounted = this.#ofAddress.of(network).debtMs === 0
    if (isCounted) this.#ofAddress.of(network).charge(1)
    const forget = (): void => {
      this.#ofKnown.of(key).charge(-1)
      if (isCounted) this.#ofAddress.of(network).charge(-1)
    }
    return { path: [...reservedPath(name), source], forget }
  }

  /**
   * Unknown sources share the user name's budget, and are served round-robin once it is used up.
   */
  async admitUnknown(name: string, address: string): Promise<Attempt> {
    const network = networkOf(address)
    const prefixes = prefixesOf(address)
    this.#ofAddress.of(network).take()
    try {
      if (name !== '') await this.#turn(name, prefixes)
    } catch (error) {
      this.#ofAddress.of(network).charge(-1)
      throw error
    }
    const forget = (): void => {
      this.#ofAddress.of(network).charge(-1)
      this.#ofName.of(name).charge(-1)
    }
    return { path: ['unknown', ...prefixes], forget }
  }

  #turn(name: string, prefixes: QueuePath): Promise<void> {
    const waitMs = this.#waitMs(name)
    if (waitMs > waitMaxMs) {
      // Halve the delay, because the client may wait twice as long and must be queued in time.
      const retryAfterMs = Math.ceil((waitMs - waitMaxMs) / 2) + pollMs
      throw this.#ofName.of(name).refuse(retryAfterMs)
    }
    const turn = this.#queue.wait([name, ...prefixes], () => this.#waitMs(name) === 0)
    this.#startAllowed()
    return turn
  }

  #startAllowed(): void {
    for (let name = this.#queue.startNext(); name; name = this.#queue.startNext()) {
      this.#ofName.of(name).tryTake()
    }
    clearTimeout(this.#timer)
    if (!this.#queue.isEmpty) this.#timer = setTimeout(() => this.#startAllowed(), pollMs).unref()
  }

  #waitMs(name: string): number {
    return this.#ofName.of(name).debtMs
  }
}

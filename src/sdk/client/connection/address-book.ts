import { preferringTcp } from '@ringset/core/base/host-port.ts'
import type { Random } from '@ringset/core/base/ports.ts'

const maxPreferred = 64

/**
 * Selects the addresses of the next connection attempt: first the gateways of the user's set that a
 * gateway or the entry point has reported, then the configured addresses.
 */
export class AddressBook {
  /** Addresses of the relays that the entry point has assigned, best first. */
  relays: readonly string[] = []
  #configuredAddresses: readonly string[]
  #preferredAddresses: readonly string[] = []
  /** Where each list starts. Random, so that the clients spread over the gateways. */
  #startIndex: number
  /** Failed attempts since the last success. */
  #failures = 0
  readonly #select: typeof preferringTcp

  /**
   * Begins with the configured addresses.
   * @param select chooses among the addresses that the entry point assigns.
   */
  constructor(configured: readonly string[], random: Random, select = preferringTcp) {
    this.#select = select
    this.#configuredAddresses = configured
    // Larger than both lists: with the length of one list as the limit, all clients would start at
    // the same address of the other.
    this.#startIndex = random.below(2 ** 32)
  }

  get isEmpty(): boolean {
    return this.#preferredAddresses.length + this.#configuredAddresses.length === 0
  }

  /** All known addresses have failed since the last connection, or there are none. */
  get isExhausted(): boolean {
    const count = this.#preferredAddresses.length + this.#configuredAddresses.length
    return count === 0 || (this.#failures > 0 && this.#failures % count === 0)
  }

  /** Whether it is known as a gateway of the user's set. */
  isPreferred(address: string): boolean {
    return this.#preferredAddresses.includes(address)
  }

  /** Gateways that serve the user now. */
  learn(addresses: readonly string[]): void {
    if (addresses.length > 0) this.#preferredAddresses = addresses.slice(0, maxPreferred)
  }

  /**
   * Gateways in the order in which this user must try them.
   * @param fallbacks replace the configured addresses unless there are none.
   */
  assigned(
    gateways: readonly string[],
    fallbacks: readonly string[],
    relays: readonly string[] = []
  ): void {
    this.relays = relays
    this.learn(this.#select(gateways))
    if (fallbacks.length > 0) this.#configuredAddresses = this.#select(fallbacks)
    this.#startIndex = -1
  }

  /** The gateway redirects the client, to one of these addresses if there are any. */
  redirected(addresses: readonly string[]): void {
    if (addresses.length === 0) return
    this.learn(addresses)
    this.#failures = 0
  }

  connected(): void {
    this.#failures = 0
  }

  /**
   * The next address to try. The configured addresses follow when all preferred ones have failed.
   */
  next(): string {
    this.#startIndex++
    return this.#address(this.#startIndex, this.#failures++)
  }

  /** The address that follows in `count` attempts. */
  later(count: number): string {
    return this.#address(this.#startIndex + count, this.#failures - 1 + count)
  }

  #address(at: number, failures: number): string {
    const preferred = this.#preferredAddresses.length
    const wanted = failures % (preferred + this.#configuredAddresses.length)
    const list = wanted < preferred ? this.#preferredAddresses : this.#configuredAddresses
    return list[at % list.length]!
  }
}

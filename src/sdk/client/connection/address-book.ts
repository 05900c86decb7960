import { preferringTcp, type Random } from '@ringset/base'

const maxPreferred = 64
const maxFormer = 2

/**
 * Selects the addresses of the next connection attempt: first the gateways of the user's set that a
 * gateway or the entry point has reported, then the former and the configured addresses.
 */
export class AddressBook {
  /** Addresses of the relays that the entry point has assigned, best first. */
  relays: readonly string[] = []
  #configuredAddresses: readonly string[]
  #preferredAddresses: readonly string[] = []
  /** Gateways that were reported earlier. They may have returned while nobody could say so. */
  #formerAddresses: readonly string[] = []
  /** Where each list starts. Random, so that the clients spread over the gateways. */
  #startIndex: number
  /** Failed attempts since the last success, or since a new gateway was reported. */
  #failures = 0
  readonly #select: typeof preferringTcp

  /**
   * Begins with the configured addresses.
   * @param select a function that chooses among the addresses that the entry point assigns.
   */
  constructor(configured: readonly string[], random: Random, select = preferringTcp) {
    this.#select = select
    this.#configuredAddresses = configured
    // Use a range larger than both lists. If it were the length of one list, all clients would
    // start at the same address in the other list.
    this.#startIndex = random.below(2 ** 32)
  }

  get isEmpty(): boolean {
    return this.#preferredAddresses.length + this.#configuredAddresses.length === 0
  }

  /** Whether no address is known, or all have failed since the last connection. */
  get isExhausted(): boolean {
    const count = this.#preferredAddresses.length + this.#otherAddresses.length
    return count === 0 || (this.#failures > 0 && this.#failures % count === 0)
  }

  /** Whether the address is a known gateway of the user's set. */
  isPreferred(address: string): boolean {
    return this.#preferredAddresses.includes(address)
  }

  /** Records the gateways that currently serve the user. */
  learn(addresses: readonly string[]): void {
    if (addresses.length === 0) return
    if (addresses.some(one => !this.isPreferred(one))) this.#failures = 0
    const known = [...this.#preferredAddresses, ...this.#formerAddresses]
    this.#formerAddresses = known.filter(one => !addresses.includes(one)).slice(0, maxFormer)
    this.#preferredAddresses = addresses.slice(0, maxPreferred)
  }

  /**
   * Records the assigned gateways, in the order in which to try them.
   * @param fallbacks if not empty, these addresses replace the configured addresses.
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

  /** Records the target addresses of a gateway's redirect, if any. */
  redirected(addresses: readonly string[]): void {
    if (addresses.length === 0) return
    this.learn(addresses)
    this.#failures = 0
  }

  connected(): void {
    this.#failures = 0
  }

  /**
   * The next address to try. The others are tried once all preferred addresses have failed.
   */
  next(): string {
    this.#startIndex++
    return this.#address(this.#startIndex, this.#failures++)
  }

  /** Returns the address that will be tried `count` attempts from now. */
  later(count: number): string {
    return this.#address(this.#startIndex + count, this.#failures - 1 + count)
  }

  get #otherAddresses(): readonly string[] {
    return [...new Set([...this.#configuredAddresses, ...this.#formerAddresses])]
  }

  #address(at: number, failures: number): string {
    const preferred = this.#preferredAddresses.length
    const others = this.#otherAddresses
    const list =
      failures % (preferred + others.length) < preferred ? this.#preferredAddresses : others
    return list[at % list.length]!
  }
}

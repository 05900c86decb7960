/** A tenant may hold this multiple of the free capacity: 80 % of a pool that it uses alone. */
const heldPerFreePlace = 4

/**
 * Tracks permits in a pool that tenants share, such as the uploads in progress. A tenant's limit is
 * a multiple of what is still free, like the dynamic threshold of a switch's shared buffer. So no
 * tenant can fill the pool, and idle tenants need no reservation.
 */
export class SharedPool {
  readonly #capacity: () => number
  /** The number of permits that each tenant holds. */
  readonly #held = new Map<string | undefined, number>()
  #used = 0

  constructor(capacity: () => number) {
    this.#capacity = capacity
  }

  /**
   * Acquires a permit. Returns the function that releases it, or undefined if none is available to
   * the tenant.
   * @param tenant the tenant's id, or undefined for the operator's own users, who may take any free
   *   permit.
   */
  tryAcquire(tenant: string | undefined): (() => void) | undefined {
    const free = this.#capacity() - this.#used
    const held = tenant === undefined ? 0 : (this.#held.get(tenant) ?? 0)
    if (held >= heldPerFreePlace * free) return undefined
    this.#add(tenant, 1)
    let isHeld = true
    return () => {
      if (isHeld) this.#add(tenant, -1)
      isHeld = false
    }
  }

  #add(tenant: string | undefined, count: number): void {
    const held = (this.#held.get(tenant) ?? 0) + count
    this.#used += count
    if (held === 0) this.#held.delete(tenant)
    else this.#held.set(tenant, held)
  }
}

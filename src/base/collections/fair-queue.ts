import { getOrInsert } from './lookup.ts'

interface Flow<T> {
  /** The cost of each item, in order. */
  readonly waiting: Map<T, number>
  cost: number
  deficit: number
}

/**
 * Deficit round robin (Shreedhar, Varghese 1996): each key with waiting items gets the same share
 * of cost, regardless of how much it has waiting. Items of one key keep their order. An item can be
 * in the queue only once.
 */
export class FairQueue<T> {
  readonly #quantum: number
  /** In the order of their turns. */
  #flows = new Map<string, Flow<T>>()
  #size = 0
  #cost = 0

  /** @param quantum cost that a key may take per turn; an item above it waits for several turns. */
  constructor(quantum: number) {
    this.#quantum = quantum
  }

  get size(): number {
    return this.#size
  }

  /** Cost of all items. */
  get cost(): number {
    return this.#cost
  }

  costOf(key: string): number {
    return this.#flows.get(key)?.cost ?? 0
  }

  /** The oldest item of a key. */
  first(key: string): T | undefined {
    return this.#flows.get(key)?.waiting.keys().next().value
  }

  add(key: string, item: T, cost: number): void {
    const flow = getOrInsert(this.#flows, key, () => ({
      waiting: new Map(),
      cost: 0,
      deficit: this.#quantum
    }))
    flow.waiting.set(item, cost)
    flow.cost += cost
    this.#cost += cost
    this.#size++
  }

  /** False when the item is not in the queue. */
  remove(key: string, item: T): boolean {
    const flow = this.#flows.get(key)
    const cost = flow?.waiting.get(item)
    if (flow === undefined || cost === undefined) return false
    flow.waiting.delete(item)
    flow.cost -= cost
    this.#cost -= cost
    this.#size--
    if (flow.waiting.size === 0) this.#flows.delete(key)
    // A map that is used for long keeps deleted items from the garbage collector (ADR 78).
    if (this.#size === 0) this.#flows = new Map()
    return true
  }

  /** Removes the next item. */
  take(): T | undefined {
    const item = this.peek()
    if (item === undefined) return undefined
    const [key, flow] = this.#flows.entries().next().value!
    flow.deficit -= flow.waiting.get(item)!
    this.remove(key, item)
    return item
  }

  /** The next item. Its flow is the first one afterwards. */
  peek(): T | undefined {
    for (const [key, flow] of this.#flows) {
      const [item, cost] = flow.waiting.entries().next().value!
      if (flow.deficit >= cost) return item
      flow.deficit += this.#quantum
      // Moves the flow to the end: the iteration reaches it again after all others.
      this.#flows.delete(key)
      this.#flows.set(key, flow)
    }
    return undefined
  }
}

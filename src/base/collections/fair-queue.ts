import { SmallMap } from './small-map.ts'

/** The position of an item in a `FairQueue`. */
export interface Queued<T> {
  readonly item: T
  readonly cost: number
  /** Undefined after the item has left the queue. */
  flow: Flow<T> | undefined
  previous: Queued<T> | undefined
  next: Queued<T> | undefined
}

/** The queued items for one key. Non-empty flows form a ring, in round-robin order. */
class Flow<T> {
  readonly key: string
  first: Queued<T> | undefined
  last: Queued<T> | undefined
  previous: Flow<T> = this
  next: Flow<T> = this
  cost = 0
  deficit: number

  constructor(key: string, deficit: number) {
    this.key = key
    this.deficit = deficit
  }
}

/**
 * Deficit round robin (Shreedhar, Varghese 1996): each key with waiting items gets the same share
 * of the total cost, regardless of its backlog. Items of one key keep their order.
 */
export class FairQueue<T> {
  #size = 0
  #cost = 0
  readonly #quantum: number
  readonly #flows = new SmallMap<string, Flow<T>>()
  /** The flow that is currently being served. */
  #current: Flow<T> | undefined

  /** @param quantum the cost allowed per key and round. A costlier item waits several rounds. */
  constructor(quantum: number) {
    this.#quantum = quantum
  }

  /** Number of items. */
  get size(): number {
    return this.#size
  }

  /** The total cost of the queued items. */
  get cost(): number {
    return this.#cost
  }

  costOf(key: string): number {
    return this.#flows.get(key)?.cost ?? 0
  }

  /** The oldest item of a key. */
  first(key: string): T | undefined {
    return this.#flows.get(key)?.first?.item
  }

  add(key: string, item: T, cost: number): Queued<T> {
    const flow = this.#flows.get(key) ?? this.#addFlow(key)
    const queued: Queued<T> = { item, cost, flow, previous: flow.last, next: undefined }
    if (flow.last === undefined) flow.first = queued
    else flow.last.next = queued
    flow.last = queued
    flow.cost += cost
    this.#cost += cost
    this.#size++
    return queued
  }

  /** Removes an item. Returns false if it has already left the queue. */
  remove(queued: Queued<T>): boolean {
    const { flow, previous, next, cost } = queued
    if (flow === undefined) return false
    if (previous === undefined) flow.first = next
    else previous.next = next
    if (next === undefined) flow.last = previous
    else next.previous = previous
    // Unlink it: a removed item in the GC's old generation would keep all later items alive.
    queued.flow = queued.previous = queued.next = undefined
    flow.cost -= cost
    this.#cost -= cost
    this.#size--
    if (flow.first === undefined) this.#removeFlow(flow)
    return true
  }

  /** Removes the next item. */
  take(): T | undefined {
    const item = this.peek()
    const flow = this.#current
    if (flow === undefined) return undefined
    flow.deficit -= flow.first!.cost
    this.remove(flow.first!)
    return item
  }

  /** Returns the next item without removing it. */
  peek(): T | undefined {
    let flow = this.#current
    if (flow === undefined) return undefined
    for (; flow.deficit < flow.first!.cost; flow = flow.next) flow.deficit += this.#quantum
    this.#current = flow
    return flow.first!.item
  }

  /** Adds a flow at the end of the round-robin order. */
  #addFlow(key: string): Flow<T> {
    const flow = new Flow<T>(key, this.#quantum)
    this.#flows.set(key, flow)
    this.#current ??= flow
    flow.next = this.#current
    flow.previous = this.#current.previous
    flow.previous.next = flow.next.previous = flow
    return flow
  }

  #removeFlow(flow: Flow<T>): void {
    this.#flows.delete(flow.key)
    if (this.#current === flow) this.#current = flow.next === flow ? undefined : flow.next
    flow.previous.next = flow.next
    flow.next.previous = flow.previous
    flow.previous = flow.next = flow
  }
}

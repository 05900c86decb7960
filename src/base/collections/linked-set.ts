/**
 * An item's node in a `LinkedSet`. An item needs a separate link for each set that it can be in.
 */
export class Link<T> {
  readonly item: T
  isListed = false
  previous: Link<T> | undefined
  next: Link<T> | undefined

  constructor(item: T) {
    this.item = item
  }
}

/**
 * An insertion-ordered set, implemented as an intrusive doubly linked list. No operation allocates.
 * In contrast, a `Set` or an array that is filled and emptied for each message allocates its table
 * each time.
 */
export class LinkedSet<T> {
  #first: Link<T> | undefined
  #last: Link<T> | undefined

  /** The oldest item. */
  get first(): T | undefined {
    return this.#first?.item
  }

  get isEmpty(): boolean {
    return this.#first === undefined
  }

  /** Appends an item. If it is already in the set, it keeps its position. */
  add(link: Link<T>): void {
    if (link.isListed) return
    link.isListed = true
    link.previous = this.#last
    if (this.#last === undefined) this.#first = link
    else this.#last.next = link
    this.#last = link
  }

  /** Removes an item. Returns false if it was not in the set. */
  delete(link: Link<T>): boolean {
    if (!link.isListed) return false
    const { previous, next } = link
    if (previous === undefined) this.#first = next
    else previous.next = next
    if (next === undefined) this.#last = previous
    else next.previous = previous
    link.isListed = false
    link.previous = undefined
    link.next = undefined
    return true
  }

  clear(): void {
    while (this.#first !== undefined) this.delete(this.#first)
  }

  find(holds: (item: T) => boolean): T | undefined {
    for (let link = this.#first; link !== undefined; link = link.next) {
      if (holds(link.item)) return link.item
    }
    return undefined
  }

  toArray(): T[] {
    const items: T[] = []
    for (let link = this.#first; link !== undefined; link = link.next) items.push(link.item)
    return items
  }
}

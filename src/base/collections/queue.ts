/** The capacity that an empty queue retains. */
const keptPlaces = 4_096

/**
 * A FIFO queue for the work of one event loop turn. Unlike an array that is emptied or replaced, it
 * allocates nothing once it has grown.
 */
export class Queue<T extends {}> {
  #size = 0
  #items: (T | undefined)[] = []
  #first = 0

  /** Number of items. */
  get size(): number {
    return this.#size
  }

  push(item: T): void {
    this.#items[this.#first + this.#size++] = item
  }

  peek(): T | undefined {
    return this.#items[this.#first]
  }

  shift(): T | undefined {
    if (this.#size === 0) return undefined
    const item = this.#items[this.#first]
    this.#items[this.#first++] = undefined
    if (--this.#size === 0 || this.#first > keptPlaces + this.#size) {
      if (this.#first > keptPlaces)
        this.#items = this.#items.slice(this.#first, this.#first + this.#size)
      this.#first = 0
    }
    return item
  }
}

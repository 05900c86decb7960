import type { Attempt, ReadPlan } from './state-machine.ts'
import type { ReplicaStore } from './store.ts'

/** Reports whether all rows that a `ReadPlan` needs are in memory. */
export interface Readiness {
  readonly isReady: boolean
}

type Store = Pick<ReplicaStore, 'getState' | 'isAbsent' | 'readStates'>

interface Waiting {
  readonly plan: ReadPlan
  isReady: boolean
  roundsLeft: number
}

export const ready: Readiness = { isReady: true }

/**
 * The maximum rounds of reads per plan. A plan may need several, because one row's key may depend
 * on another row. For example, the roster determines which members' connections are read.
 */
const roundsMax = 4
/** Maximum number of keys per round. Beyond it, callers read their rows synchronously. */
const wantedKeysMax = 16_384
/** Prefetched rows are cached in two generations, which rotate at this size. */
const generationBytes = 512 * 1024
const rowOverheadBytes = 200
/** Thrown to abort an attempt. It is not an `Error`, whose stack would cost more than the read. */
const notInMemory = Symbol('not in memory')

/**
 * Prefetches rows in another thread, so that a read from disk does not block the event loop.
 *
 * A `ReadPlan` is a dry run of the reads of some work. It runs on the rows in memory, and each
 * missing row is noted for the next batch of reads, called a round. One round is in progress while
 * the next collects keys. Changing a row discards its prefetched value, so this class affects only
 * speed, never results.
 */
export class ReadAhead {
  readonly #store: Store
  readonly #wake: () => void
  #young = new Map<string, Buffer | undefined>()
  #old = new Map<string, Buffer | undefined>()
  #youngBytes = 0
  /** The keys of the next round, and the plans that wait for it. */
  #wanted = new Set<string>()
  #waiting: Waiting[] = []
  /** The keys of the round in progress that have not changed since it began. */
  #reading: Set<string> | undefined
  #isAttempting = false
  #isIncomplete = false

  /**
   * Creates an empty cache.
   * @param wake called when a round ends, to request a call to `submit` soon.
   */
  constructor(store: Store, wake: () => void) {
    this.#store = store
    this.#wake = wake
  }

  /**
   * Reads a row from memory, or else from the store. The row must not have changed since it was
   * written to the store.
   */
  get(key: string): Buffer | undefined {
    const row = this.#young.get(key) ?? this.#old.get(key)
    if (row !== undefined || this.#has(key)) return row
    if (!this.#isAttempting) return this.#store.getState(key)
    if (this.#store.isAbsent(key)) return undefined
    this.#wanted.add(key)
    this.#isIncomplete = true
    throw notInMemory
  }

  /** Invalidates the prefetched value of a row that has changed. */
  forget(key: string): void {
    this.#young.delete(key)
    this.#old.delete(key)
    this.#wanted.delete(key)
    this.#reading?.delete(key)
  }

  /** Clears the cache after all rows have been replaced. */
  reset(): void {
    this.#young.clear()
    this.#old.clear()
    this.#wanted.clear()
    this.#reading?.clear()
  }

  /** Reads the rows of a plan in the background: see `ReplicaApi.readAhead`. */
  add(plan: ReadPlan): Readiness {
    if (this.#wanted.size >= wantedKeysMax || this.#tryPlan(plan)) return ready
    const waiting = { plan, isReady: false, roundsLeft: roundsMax }
    this.#waiting.push(waiting)
    return waiting
  }

  /** Begins the next round, if it is due. */
  submit(): void {
    if (this.#waiting.length === 0 || this.#reading !== undefined) return
    const keys = [...this.#wanted].filter(key => !this.#has(key))
    const served = this.#waiting
    this.#wanted = new Set()
    this.#waiting = []
    this.#reading = new Set(keys)
    this.#store.readStates(keys, values => {
      if (values !== undefined) this.#keep(keys, values)
      this.#reading = undefined
      for (const waiting of served) {
        // Ignore unreadable rows here. The code that needs such a row will report the error.
        const isOver = values === undefined || --waiting.roundsLeft === 0
        waiting.isReady = isOver || this.#tryPlan(waiting.plan)
        if (!waiting.isReady) this.#waiting.push(waiting)
      }
      this.#wake()
    })
  }

  #has(key: string): boolean {
    return this.#young.has(key) || this.#old.has(key)
  }

  #keep(keys: readonly string[], values: readonly (Buffer | undefined)[]): void {
    if (this.#youngBytes > generationBytes) {
      this.#old = this.#young
      this.#young = new Map()
      this.#youngBytes = 0
    }
    for (const [i, key] of keys.entries()) {
      if (!this.#reading!.has(key)) continue
      this.#young.set(key, values[i])
      this.#youngBytes += rowOverheadBytes + (values[i]?.length ?? 0)
    }
  }

  #tryPlan(plan: ReadPlan): boolean {
    this.#isIncomplete = false
    this.#isAttempting = true
    this.#attempt(() => plan(this.#attempt))
    this.#isAttempting = false
    return !this.#isIncomplete
  }

  /**
   * Runs an attempt, ignoring errors. The real read will hit the same error and can report it to
   * its caller.
   */
  readonly #attempt: Attempt = read => {
    try {
      return read()
    } catch {
      return undefined
    }
  }
}

import { networkOf, RingsetError } from '@ringset/base'
import { LRUCache } from 'lru-cache'

/** The groups to which a request belongs, widest first. */
export type QueuePath = readonly string[]

/**
 * The maximum time a request waits in the queue. Its client then retries it, with the same
 * priority.
 */
export const waitMaxMs = 7_000
/**
 * Sign-ins in each queue of an entry point. At the limit: `OVERLOADED` or `RATE_LIMITED`, for the
 * prefix with the most queued sign-ins.
 */
const waitingMax = 256
/** The maximum number of groups whose last service time is tracked. The oldest is evicted first. */
const turnsMax = 50_000

interface Waiting {
  readonly groups: readonly string[]
  mayStart(): boolean
  end(error?: RingsetError): void
}

/** The prefixes of an address: /8, /16, /24 and /32, or /32, /48, /56 and /64 for IPv6. */
export function prefixesOf(address: string): QueuePath {
  const network = networkOf(address)
  if (!network.includes(':')) return network.split('.')
  const [a, b, c, d] = network.split(':').map(group => Number.parseInt(group, 16))
  return [`${a}:${b}`, `${c}`, `${d! >> 8}`, `${d! & 255}`]
}

/**
 * Hierarchical round robin: at each level of the paths, the least recently served group goes next.
 * Unlike in `FairQueue`, a group keeps its position while it has no request. A full queue drops a
 * request from the largest group.
 */
export class PrefixQueue {
  readonly #waiting = new Set<Waiting>()
  readonly #turns = new LRUCache<string, number>({ max: turnsMax })
  readonly #refusal: 'OVERLOADED' | 'RATE_LIMITED'
  #turn = 0

  /** @param refusal the error code for a request that is dropped or has waited too long. */
  constructor(refusal: 'OVERLOADED' | 'RATE_LIMITED') {
    this.#refusal = refusal
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  /** Resolves when `startNext` has chosen this request. */
  wait(path: QueuePath, mayStart = () => true): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.#refuse(request), waitMaxMs).unref()
      const request: Waiting = {
        groups: path.map((_, level) => path.slice(0, level + 1).join('\n')),
        mayStart,
        end: error => {
          clearTimeout(timer)
          this.#waiting.delete(request)
          if (error) reject(error)
          else resolve()
        }
      }
      this.#waiting.add(request)
      if (this.#waiting.size <= waitingMax) return
      const rank = (size: number, turn: number): number => size + turn / (this.#turn + 1)
      this.#refuse(this.#highest([...this.#waiting].reverse(), rank)!)
    })
  }

  /**
   * Starts the next request and returns its top-level group, or undefined if no request may start.
   */
  startNext(): string | undefined {
    const ready = [...this.#waiting].filter(request => request.mayStart())
    const next = this.#highest(ready, (_, turn) => -turn)
    if (next === undefined) return undefined
    this.#turn++
    for (const group of next.groups) {
      this.#turns.set(group, this.#turn)
    }
    next.end()
    return next.groups[0]
  }

  /** Follows the group with the highest rank at each level. The first group wins ties. */
  #highest(
    requests: readonly Waiting[],
    rankOf: (size: number, turn: number) => number,
    level = 0
  ): Waiting | undefined {
    if (requests.length < 2 || level >= requests[0]!.groups.length) return requests[0]
    const groupOf = ({ groups }: Waiting): string => groups[level] ?? ''
    const sizes = new Map<string, number>()
    for (const group of requests.map(groupOf)) sizes.set(group, (sizes.get(group) ?? 0) + 1)
    const rank = (group: string): number => rankOf(sizes.get(group)!, this.#turns.peek(group) ?? 0)
    const best = [...sizes.keys()].reduce((a, b) => (rank(b) > rank(a) ? b : a))
    const members = requests.filter(request => groupOf(request) === best)
    return this.#highest(members, rankOf, level + 1)
  }

  #refuse(request: Waiting): void {
    request.end(new RingsetError(this.#refusal, 'too many sign-ins', { retryAfterMs: 1_000 }))
  }
}

/** Runs a limited number of tasks at once, in the order of a `PrefixQueue`. */
export class PrefixScheduler {
  readonly #queue = new PrefixQueue('OVERLOADED')
  #free: number

  constructor(runningMax: number) {
    this.#free = runningMax
  }

  /** Rejects like `task`, and with OVERLOADED. */
  async run<T>(path: QueuePath, task: () => Promise<T>): Promise<T> {
    const turn = this.#queue.wait(path)
    this.#startNext()
    await turn
    try {
      return await task()
    } finally {
      this.#free++
      this.#startNext()
    }
  }

  #startNext(): void {
    if (this.#free > 0 && this.#queue.startNext() !== undefined) this.#free--
  }
}

import type { Metrics } from '@ringset/base'

/** Limits on a node's sender. */
export const queueLimits = {
  /**
   * The queue capacity. When it is full, the oldest notification of the host with the longest queue
   * is dropped.
   */
  waiting: 16_384,
  /** The maximum concurrent requests, in total and per host. */
  requests: 384,
  /** Concurrent requests to one host. At the limit: notifications for that host wait. */
  requestsPerHost: 128,
  /**
   * The corresponding limits for new hosts, and for hosts whose last request failed or was slow.
   */
  doubtfulRequests: 128,
  requestsPerDoubtfulHost: 2,
  /** A notification is dropped after this long. */
  ageMs: 300_000
} as const
const retryDelaysMs = [2_000, 10_000, 60_000]
const slowMs = 3_000
/** The maximum number of idle hosts remembered as healthy. */
const idleHostsMax = 64

/**
 * The result of an attempt.
 * - `isHostFault`: no response, or status 5xx.
 * - `retryAfterMs`: the minimum delay before a retry. Set only if a retry may succeed.
 */
export interface Outcome {
  readonly isHostFault: boolean
  readonly retryAfterMs?: number | undefined
}

interface Job<T> {
  readonly key: string
  readonly host: Host<T>
  item: T
  addedAtMs: number
  attempts: number
  timer: NodeJS.Timeout | undefined
}

interface Host<T> {
  readonly name: string
  /** All of the host's jobs, and the subset that is ready to start, both oldest first. */
  readonly jobs: Set<Job<T>>
  readonly ready: Set<Job<T>>
  running: number
  isDoubtful: boolean
}

export interface SendQueueOptions<T> {
  /** Never rejects. @param waitedMs the time since the item was added. */
  attempt(item: T, waitedMs: number): Promise<Outcome>
  readonly metrics: Metrics
  nowMs(): number
}

/**
 * Sends items to hosts, with retries. Hosts are served round-robin, and those that are not known to
 * be healthy share a third of the requests. So a host that hangs delays only its own items.
 */
export class SendQueue<T> {
  readonly #options: SendQueueOptions<T>
  readonly #jobs = new Map<string, Job<T>>()
  readonly #hosts = new Map<string, Host<T>>()
  /** The hosts that have ready jobs, in round-robin order. */
  readonly #turns = new Set<Host<T>>()
  #running = 0
  #doubtfulRunning = 0
  #isScheduled = false

  constructor(options: SendQueueOptions<T>) {
    this.#options = options
  }

  /**
   * The number of queued items. Doubtful hosts are excluded, so that a hanging host does not slow
   * down the leaders.
   */
  get backlog(): number {
    let count = 0
    for (const { ready, isDoubtful } of this.#turns) if (!isDoubtful) count += ready.size
    return count
  }

  /**
   * Replaces a queued item with the same key. If that item is being sent, the new item waits for
   * it.
   */
  add(hostName: string, key: string, item: T): void {
    const fresh = { item, addedAtMs: this.#options.nowMs(), attempts: 0 }
    const known = this.#jobs.get(key)
    if (known !== undefined) {
      Object.assign(known, fresh)
      return
    }
    if (this.#jobs.size >= queueLimits.waiting) this.#makeRoom()
    const host = this.#hostOf(hostName)
    const job: Job<T> = { key, host, ...fresh, timer: undefined }
    this.#jobs.set(key, job)
    host.jobs.add(job)
    this.#options.metrics.gauge('push_waiting', this.#jobs.size)
    this.#makeReady(job)
  }

  close(): void {
    for (const job of this.#jobs.values()) this.#remove(job)
  }

  #hostOf(name: string): Host<T> {
    const known = this.#hosts.get(name)
    if (known !== undefined) return known
    const host: Host<T> = { name, jobs: new Set(), ready: new Set(), running: 0, isDoubtful: true }
    this.#hosts.set(name, host)
    return host
  }

  #makeRoom(): void {
    const fullest = [...this.#hosts.values()].reduce((a, b) => (b.jobs.size > a.jobs.size ? b : a))
    const [oldest] = fullest.jobs
    this.#drop(oldest!)
  }

  #makeReady(job: Job<T>): void {
    job.host.ready.add(job)
    this.#turns.add(job.host)
    this.#schedule()
  }

  /** Schedules one job per event loop turn, because encryption takes about a millisecond. */
  #schedule(): void {
    if (this.#isScheduled || this.#turns.size === 0) return
    this.#isScheduled = true
    setImmediate(() => {
      this.#isScheduled = false
      if (this.#startNext()) this.#schedule()
    })
  }

  #startNext(): boolean {
    if (this.#running >= queueLimits.requests) return false
    for (const host of this.#turns) {
      const [job] = host.ready
      if (job !== undefined && !this.#hasRoom(host)) continue
      this.#turns.delete(host)
      if (job === undefined) continue
      host.ready.delete(job)
      if (host.ready.size > 0) this.#turns.add(host)
      void this.#run(job)
      return true
    }
    return false
  }

  #hasRoom({ running, isDoubtful }: Host<T>): boolean {
    const { requestsPerHost, requestsPerDoubtfulHost, doubtfulRequests } = queueLimits
    if (!isDoubtful) return running < requestsPerHost
    return running < requestsPerDoubtfulHost && this.#doubtfulRunning < doubtfulRequests
  }

  async #run(job: Job<T>): Promise<void> {
    const { attempt, nowMs } = this.#options
    const { host, item } = job
    const startMs = nowMs()
    if (startMs - job.addedAtMs > queueLimits.ageMs) return this.#drop(job)
    const doubtful = Number(host.isDoubtful)
    const count = (step: number): void => {
      host.running += step
      this.#running += step
      this.#doubtfulRunning += doubtful * step
    }
    count(1)
    const { isHostFault, retryAfterMs } = await attempt(item, startMs - job.addedAtMs)
    count(-1)
    host.isDoubtful = isHostFault || nowMs() - startMs > slowMs
    this.#schedule()
    if (this.#jobs.get(job.key) !== job) return
    if (job.item !== item) return this.#makeReady(job)
    if (retryAfterMs === undefined) return this.#remove(job)
    const delayMs = Math.max(
      retryDelaysMs[job.attempts++] ?? Number.POSITIVE_INFINITY,
      retryAfterMs
    )
    if (delayMs > queueLimits.ageMs) return this.#drop(job)
    job.timer = setTimeout(() => this.#makeReady(job), delayMs).unref()
  }

  #drop(job: Job<T>): void {
    this.#options.metrics.count('push_dropped_total')
    this.#remove(job)
  }

  #remove(job: Job<T>): void {
    const { host } = job
    clearTimeout(job.timer)
    this.#jobs.delete(job.key)
    host.jobs.delete(job)
    host.ready.delete(job)
    this.#options.metrics.gauge('push_waiting', this.#jobs.size)
    const isKept = host.jobs.size > 0 || (!host.isDoubtful && this.#hosts.size <= idleHostsMax)
    if (!isKept) this.#hosts.delete(host.name)
  }
}

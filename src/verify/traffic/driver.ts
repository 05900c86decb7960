import { setMaxListeners } from 'node:events'
import { createToken } from '@ringset/sdk/internal/backend'
import type { BasicClient } from '@ringset/sdk/internal/client'
import pMap from 'p-map'

/** The code that the scripted users of drills, checks, `roll` and benchmarks share. */

const signInsAtOnce = 100
/** When behind schedule, the driver yields to socket I/O after this many operations. */
const startsPerTurn = 10_000
const sweepStepMs = 10
/** A duration longer than any drill or benchmark. */
export const runMs = 86_400_000

/** A connect token that does not expire during a run. */
export const longLivedToken = (secret: Buffer, uid: string): string =>
  createToken(secret, uid, Date.now() + runMs)

/**
 * Keeps retrying for the whole run, however long a fault lasts. Resolves with false if the client
 * stops.
 */
export const connectPatiently = (client: BasicClient): Promise<boolean> =>
  client.connect({ timeoutMs: runMs }).then(
    () => true,
    () => false
  )

export const isConnected = ({ client }: { readonly client: BasicClient }): boolean =>
  client.status.state === 'connected'

/** Closes the clients, and ignores errors, because some may have stopped already. */
export async function closeAll(clients: readonly { close(): Promise<unknown> }[]): Promise<void> {
  await Promise.allSettled(clients.map(client => client.close()))
}

/** Connects users, a limited number at a time. Starts no more sign-ins after a failure. */
export async function signInAll<User>(
  users: Iterable<User>,
  connect: (user: User) => Promise<unknown>,
  onProgress: (done: number) => void = () => {},
  atOnce = signInsAtOnce
): Promise<void> {
  let done = 0
  const signIn = async (user: User): Promise<void> => {
    await connect(user)
    if (++done % signInsAtOnce === 0) onProgress(done)
  }
  await pMap(users, signIn, { concurrency: atOnce })
  onProgress(done)
}

/**
 * Drives the scripted users of drills, `roll` and benchmarks. Their schedule does not depend on the
 * cluster (open loop), so a stall delays every operation that is due during it.
 */
export class Driver {
  /** Multiplies all rates from now on. */
  factor = 1
  readonly #underWay = new Set<Promise<void>>()
  #isPaused = false
  readonly #stop = new AbortController()
  readonly signal: AbortSignal = this.#stop.signal

  constructor() {
    // Lift the listener limit, because each rate and each waiting operation adds a listener.
    setMaxListeners(0, this.signal)
  }

  /**
   * Calls `start` at this rate, with the time when each call was due.
   * @param isFixed whether the rate ignores `factor`.
   */
  pace(perSecond: number, start: (dueMs: number) => Promise<void> | void, isFixed = false): void {
    if (perSecond === 0) return
    let dueMs = performance.now()
    const turn = (): void => {
      if (this.signal.aborted) return
      const nowMs = performance.now()
      for (let count = 0; dueMs <= nowMs && count < startsPerTurn; count++) {
        const operation = this.#isPaused ? undefined : start(dueMs)
        dueMs += 1_000 / (isFixed ? perSecond : perSecond * this.factor)
        if (operation !== undefined) this.track(operation)
      }
      timer = setTimeout(turn, Math.max(1, dueMs - performance.now()))
    }
    let timer: NodeJS.Timeout | undefined
    this.signal.addEventListener('abort', () => clearTimeout(timer))
    turn()
  }

  /** Makes `end` wait for an operation. */
  track(operation: Promise<void>): void {
    this.#underWay.add(operation)
    void operation.finally(() => this.#underWay.delete(operation))
  }

  /**
   * Visits each user once in each interval. Users are visited in batches, because visiting all at
   * once would delay the operations. After a stall, each user is visited at most once.
   * @param users the users to visit. The array may change during the sweep.
   */
  sweep<User>(users: readonly User[], intervalMs: number, visit: (user: User) => void): void {
    const groups = Math.ceil(intervalMs / sweepStepMs)
    let group = 0
    this.pace(1_000 / sweepStepMs, dueMs => {
      group = (group + 1) % groups
      if (performance.now() - dueMs >= intervalMs) return
      for (let i = group; i < users.length; i += groups) visit(users[i]!)
    })
  }

  /** Waits for the operations in progress, and skips those that are due until `work` ends. */
  async pauseFor<T>(work: () => Promise<T>): Promise<T> {
    this.#isPaused = true
    try {
      await Promise.all(this.#underWay)
      return await work()
    } finally {
      this.#isPaused = false
    }
  }

  /** Starts no new operations, and waits for those in progress. */
  async end(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#underWay)
  }
}

import type { Random } from '@ringset/base'
import { Patience, waitUntil } from '@ringset/base/async'
import { eraMessages } from '@ringset/protocol'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import pMap from 'p-map'
import type { Devices } from './devices.ts'
import type { RecordedReads } from './recorded-reads.ts'

const usersAtOnce = 20
const retryMs = 500
/**
 * Maximum number of messages to read back. In a longer run, random users read up to this limit,
 * because reading all would take longer than the run.
 */
const messagesMax = 60_000

/**
 * Reads all messages back after a run, with each public call. The checks then compare the result
 * with the acknowledged messages.
 */
export class ReadBack {
  readonly #devices: Devices
  readonly #reads: RecordedReads
  readonly #backend: LogicClient | undefined
  readonly #uids: readonly string[]

  /** @param backend the back end that also reads. If undefined, only users read. */
  constructor(
    devices: Devices,
    reads: RecordedReads,
    backend: LogicClient | undefined,
    uids: readonly string[],
    random: Random
  ) {
    this.#devices = devices
    this.#reads = reads
    this.#backend = backend
    this.#uids = drawn(uids, random, uid =>
      devices
        .sessionsOf(uid)
        .reduce((sum, session) => sum + (devices.latestOf(session) % eraMessages), 0)
    )
  }

  /**
   * Each user, and a backend on behalf of each, reads all sessions. A read that fails is retried
   * until no read has succeeded for `patienceMs`. Returns the first failures.
   * @param isSettled true if all replicas and devices have caught up, so no page or count may lag.
   */
  byCalls(isSettled = true, patienceMs = 0): Promise<string[]> {
    const patience = new Patience(patienceMs)
    return this.#forUsers(async uid => {
      for (const { failure, read } of this.#readsOf(uid, isSettled)) {
        const look = async () =>
          (await read()) ? 'read' : (patience.isOver || this.#devices.isClosed) && 'failed'
        if ((await waitUntil(look, { intervalMs: retryMs })) === 'failed') return [failure]
        patience.renew()
      }
      return []
    })
  }

  /**
   * Each user gets a new device that fetches everything from the leader of the user's set.
   * @param deviceId the id for the new devices, which must differ on each call.
   * @param patienceMs how long to wait while no device advances.
   * @returns what is missing on the first devices that do not receive everything.
   */
  byNewDevices(deviceId: string, patienceMs: number): Promise<string[]> {
    return this.#forUsers(async uid => {
      const device = this.#devices.add(uid, deviceId)
      this.#devices.connect(device)
      const missing = await this.#devices.settle(patienceMs, undefined, [device])
      await this.#devices.remove(device)
      return missing
    })
  }

  /** Yields the reads of a user. Each `read` resolves with false if it failed. */
  *#readsOf(
    uid: string,
    isSettled: boolean
  ): Generator<{ failure: string; read(): Promise<boolean> }> {
    const { groups } = this.#devices
    const { client } = this.#devices.of(uid)[0]!
    const reads = this.#reads
    const backend = this.#backend
    if (groups !== undefined && isSettled) {
      yield {
        failure: `${uid} could not read the conversation list`,
        read: () =>
          groups.recordCounts(uid).then(
            () => true,
            () => false
          )
      }
    }
    for (const session of this.#devices.sessionsOf(uid)) {
      yield {
        failure: `${uid} could not read ${session}`,
        read: () => reads.wholeByUser(client, session, isSettled)
      }
      if (backend === undefined) continue
      yield {
        failure: `a backend could not read ${session} as ${uid}`,
        read: async () =>
          (await reads.latest(backend, uid, session)) &&
          (await reads.wholeByBackend(backend, uid, session, isSettled))
      }
    }
  }

  /**
   * Skips the remaining users after a failure, because each failure may take a minute to detect.
   */
  async #forUsers(work: (uid: string) => Promise<string[]>): Promise<string[]> {
    const failed: string[] = []
    const unlessFailed = async (uid: string): Promise<void> => {
      if (failed.length === 0) failed.push(...(await work(uid)))
    }
    await pMap(this.#uids, unlessFailed, { concurrency: usersAtOnce })
    return failed
  }
}

/** Picks random users until their messages reach the limit. */
function drawn(
  uids: readonly string[],
  random: Random,
  messagesOf: (uid: string) => number
): string[] {
  const left = [...uids]
  const users: string[] = []
  for (let messages = 0; left.length > 0 && messages < messagesMax;) {
    const [uid] = left.splice(random.below(left.length), 1) as [string]
    users.push(uid)
    messages += messagesOf(uid)
  }
  return users
}

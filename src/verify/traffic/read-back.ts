import pMap from 'p-map'
import type { Random } from '../../base/ports.ts'
import type { LogicClient } from '../../sdk/backend/logic-client.ts'
import type { Devices } from './devices.ts'
import type { RecordedReads } from './recorded-reads.ts'

const usersAtOnce = 20
/**
 * Maximum number of messages to read back. In a longer run, random users read up to this limit,
 * because reading all would take longer than the run.
 */
const messagesMax = 60_000

/**
 * Reads all messages back after a run, with each public call. The checks compare the result with
 * the acknowledged messages.
 */
export class ReadBack {
  readonly #devices: Devices
  readonly #reads: RecordedReads
  readonly #backend: LogicClient | undefined
  readonly #uids: readonly string[]

  /** @param backend undefined: only users read. */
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
      devices.sessionsOf(uid).reduce((sum, session) => sum + devices.latestOf(session), 0)
    )
  }

  /** Each user, and a backend on behalf of each, reads all sessions. Returns the first failures. */
  byCalls(): Promise<string[]> {
    return this.#forUsers(async uid => {
      const failed: string[] = []
      await this.#devices.groups?.recordCounts(uid).catch(() => {
        failed.push(`${uid} could not read the conversation list`)
      })
      for (const session of this.#devices.sessionsOf(uid)) {
        const { client } = this.#devices.of(uid)[0]!
        const read = await this.#reads.wholeByUser(client, session)
        if (!read) failed.push(`${uid} could not read ${session}`)
        const served = await this.#readByBackend(uid, session)
        if (!served) failed.push(`a backend could not read ${session} as ${uid}`)
        if (failed.length > 0) break
      }
      return failed
    })
  }

  /**
   * Each user gets a new device that fetches everything from the leader of the user's set.
   * @param deviceId must be new for each call.
   * @param withinMs timeout for each device.
   * @returns what is missing on the first devices that do not receive everything.
   */
  byNewDevices(deviceId: string, withinMs: number): Promise<string[]> {
    return this.#forUsers(async uid => {
      const device = this.#devices.add(uid, deviceId, withinMs)
      await device.client.connect().catch(() => {})
      const missing = await this.#devices.settle(withinMs, undefined, [device])
      await this.#devices.remove(device)
      return missing
    })
  }

  async #readByBackend(uid: string, session: string): Promise<boolean> {
    if (this.#backend === undefined) return true
    const latest = await this.#reads.latest(this.#backend, uid, session)
    return latest && (await this.#reads.wholeByBackend(this.#backend, uid, session))
  }

  /** Starts no further user after a failure, because each failure may take a minute to detect. */
  async #forUsers(work: (uid: string) => Promise<string[]>): Promise<string[]> {
    const failed: string[] = []
    const unlessFailed = async (uid: string): Promise<void> => {
      if (failed.length === 0) failed.push(...(await work(uid)))
    }
    await pMap(this.#uids, unlessFailed, { concurrency: usersAtOnce })
    return failed
  }
}

/** Random users, until the limit of messages is reached. */
function drawn(
  uids: readonly string[],
  random: Random,
  messagesOf: (uid: string) => number
): string[] {
  const left = [...uids]
  const users: string[] = []
  for (let messages = 0; left.length > 0 && messages < messagesMax; ) {
    const [uid] = left.splice(random.below(left.length), 1) as [string]
    users.push(uid)
    messages += messagesOf(uid)
  }
  return users
}

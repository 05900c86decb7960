import { randomUUID } from 'node:crypto'
import type { ServiceContext } from '@ringset/services/foundation'
import { taskRetryMs } from '@ringset/services/records'
import pMap from 'p-map'
import { requestsAtOnce } from './origin.ts'
import { importRecords } from './records.ts'

/** The number of uids that fit in one record, even if JSON escapes every character. */
const uidsPerTask = 30

/**
 * Tracks which of the given users are erased, even if an erasure begins while the import writes.
 */
export class ErasedUsers {
  readonly #context: ServiceContext
  readonly #uids: readonly string[]
  readonly #erased = new Set<string>()

  constructor(context: ServiceContext, uids: Iterable<string>) {
    this.#context = context
    this.#uids = [...new Set(uids)]
  }

  /** Whether the user's erasure had started as of the last check. */
  has(uid: string): boolean {
    return this.#erased.has(uid)
  }

  /** Returns the users whose erasure has begun since the last check. */
  async check(): Promise<string[]> {
    const isErased = async (uid: string): Promise<boolean> =>
      !this.has(uid) && (await this.#context.asBackend().erasure(uid)).state !== 'none'
    const results = await pMap(this.#uids, isErased, requestsAtOnce)
    const found = this.#uids.filter((_, i) => results[i])
    for (const uid of found) this.#erased.add(uid)
    return found
  }

  /**
   * Runs a write that leaves out erased users. An erasure that begins meanwhile may miss what is
   * written, so it is restarted afterwards. A background task restarts it if this process exits
   * first. The same applies if the write fails, because an unanswered request may still take effect
   * later.
   */
  async around<T>(write: () => Promise<T>): Promise<T> {
    const { records, asBackend } = this.#context
    await this.check()
    const tasks = records.collection(importRecords.write)
    const key = randomUUID()
    const lists: string[][] = []
    for (const rest = this.#uids.filter(uid => !this.has(uid)); rest.length > 0;) {
      lists.push(rest.splice(0, uidsPerTask))
    }
    const store = (uids: string[]) =>
      tasks.put(uids[0]!, key, uids, { dueAtMs: records.wallMs() + taskRetryMs })
    const postpone = () => pMap(lists, store, requestsAtOnce)
    await postpone()
    const timer = setInterval(() => postpone().catch(() => {}), taskRetryMs / 3)
    let result: T
    try {
      result = await write()
    } finally {
      clearInterval(timer)
    }
    await pMap(await this.check(), uid => asBackend().eraseUser(uid), requestsAtOnce)
    await pMap(lists, uids => tasks.delete(uids[0]!, key), requestsAtOnce)
    return result
  }
}

/** Registers the task that cleans up after the writes of failed imports. */
export function handleImportTasks(context: ServiceContext): void {
  const { records, asBackend } = context
  records.onDue(records.collection(importRecords.write), async ({ value: uids }) => {
    for (const uid of await new ErasedUsers(context, uids).check()) {
      await asBackend().eraseUser(uid)
    }
  })
}

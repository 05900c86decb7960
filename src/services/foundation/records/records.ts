import { randomInt } from 'node:crypto'
import { type Log, RingsetError, reasonOf } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { FailureLog } from '@ringset/net'
import {
  erasureTask,
  type PayloadOf,
  parseRecordKey,
  type RecordChange,
  recordLimits,
  type StoredRecord,
  scopePrefix
} from '@ringset/protocol/packets'
import type { CollectionFormat } from '@ringset/protocol/records'
import { Collection, type Item, type RecordPort, writeRecords } from './collection.ts'
import { asHousekeeping } from './housekeeping.ts'
import type { Sets } from './sets.ts'
import { TaskLanes } from './task-lanes.ts'

/** Where the due records are found. */
export interface DueSource {
  readonly log: Log
  /** If set, this process runs only the tasks of these collections. */
  readonly tasks?: readonly string[] | undefined
  setIds(): readonly string[]
  /** The id of an owner's tenant; empty if it has none. */
  tenantOf(owner: string): string
  /** The id of the set that stores an owner's records. */
  setOf(owner: string): string
  findDue(setId: string, after: string): Promise<PayloadOf<'RECORDS_DUE_OK'>>
}

/** A task that has not succeeded runs again after this long. */
export const taskRetryMs = 30_000
/** The timeout for one run of a task, which ensures that it ends before the task is retried. */
export const taskTimeoutMs = 25_000
/** The interval at which an entry point polls each set for due records. */
export const duePollMs = 2_000
/** On average a poll reads at most this many records: a larger backlog is read less often. */
const duePerPoll = 10_000

/**
 * A task handler. `signal` aborts after `taskTimeoutMs`, and a handler with many steps should check
 * it between steps.
 */
type Handler<Task> = (task: Task, signal: AbortSignal) => Promise<void>
type FindDue = (after: string) => Promise<PayloadOf<'RECORDS_DUE_OK'>>

/**
 * Version 1.1.0 creates these tasks in each cluster. They are no-ops in a cluster created by that
 * version.
 */
const retiredTasks = ['index-backfill', 'group-backfill']

/** The durable store of the services: see docs/internals/records.md. */
export class Records {
  readonly #port: RecordPort
  readonly #targets = new Map<string, (task: StoredRecord) => string>()
  readonly #handlers = new Map<string, Handler<StoredRecord>>()
  readonly #erasers: ((uid: string) => Promise<void>)[] = []
  /** Maps each handler to the layout for which it last ran or is running. */
  readonly #layoutHandlers = new Map<(sets: Sets) => Promise<unknown>, number | undefined>()

  constructor(port: RecordPort) {
    this.#port = port
    this.#handlers.set(erasureTask, ({ owner }, signal) => this.#erase(owner, signal))
    for (const name of retiredTasks) this.#handlers.set(name, async () => {})
  }

  /** Undefined while the node has no routing table. */
  get sets(): Sets | undefined {
    return this.#port.sets?.()
  }

  /** Throws NO_TABLE. */
  requireSets(): Sets {
    const { sets } = this
    if (sets === undefined) throw new RingsetError('NO_TABLE')
    return sets
  }

  wallMs(): number {
    return this.#port.wallMs()
  }

  /** @param format the collection's declaration, from `protocol/records`. */
  collection<T>(format: CollectionFormat<T>): Collection<T> {
    return new Collection(this.#port, format)
  }

  /**
   * Changes several records of one owner atomically, even across collections. On a version
   * conflict, changes nothing and returns false. A record that has expired keeps its version for a
   * few seconds.
   * @param version the version to assign: a new random number of 48 bits, above 0.
   */
  write(owner: string, changes: readonly RecordChange[], version?: number): Promise<boolean> {
    return writeRecords(this.#port, owner, changes, version)
  }

  /**
   * Sets the task handler for a collection. The handler runs at least once for each due record, on
   * any entry point. If it resolves, the record is deleted, unless it was written in the meantime.
   * If it rejects or takes longer than `taskTimeoutMs`, it runs again.
   * @param targetOf the other owner that a task writes to. Tasks are queued by that owner's set
   *   too, so that a set which hangs delays only the tasks that need it.
   */
  onDue<T>(
    collection: Collection<T>,
    handler: Handler<Item<T>>,
    targetOf?: (task: Item<T>) => string
  ): void {
    if (targetOf) this.#targets.set(collection.name, task => targetOf(collection.decode(task)))
    this.#handlers.set(collection.name, (task, signal) => handler(collection.decode(task), signal))
  }

  /**
   * Registers a handler that runs at least once after the erasure of a user, before the user's
   * records of the scope `user` are deleted. It removes references to the user elsewhere.
   */
  onErase(handler: (uid: string) => Promise<void>): void {
    this.#erasers.push(handler)
  }

  /**
   * Registers a handler that runs after `start` and after slot moves, and is retried until it
   * succeeds.
   */
  onLayout(handler: (sets: Sets) => Promise<unknown>): void {
    this.#layoutHandlers.set(handler, undefined)
  }

  #runLayoutHandlers(): void {
    const { sets } = this
    for (const [handler, layout] of this.#layoutHandlers) {
      if (sets === undefined || sets.layout === layout) continue
      this.#layoutHandlers.set(handler, sets.layout)
      asHousekeeping(() => handler(sets)).catch(() => this.#layoutHandlers.set(handler, undefined))
    }
  }

  /** Handles the due records of all sets, until the returned function is called. */
  start(source: DueSource): () => void {
    const failures = new FailureLog(source.log, 'task_failed')
    const lanes = new TaskLanes(owner => source.tenantOf(owner))
    /** For each set, the number of polls to skip. */
    const pauses = new Map<string, number>()
    let isStopped = false
    const handle = async (collection: string, record: StoredRecord): Promise<void> => {
      if (isStopped || (record.isTask && source.tasks?.includes(collection) === false)) return
      await this.#handle(collection, record).catch(error =>
        failures.warn(collection, { collection, reason: reasonOf(error) })
      )
    }
    const poll = async (setId: string): Promise<void> => {
      pauses.set(setId, Number.POSITIVE_INFINITY)
      const find = async (after: string) =>
        isStopped ? { records: [], next: '' } : source.findDue(setId, after)
      // Ignore errors, because the health checks already report unresponsive sets.
      const found = await this.#queueDue(find, lanes, setId, handle, source.setOf).catch(() => 0)
      pauses.set(setId, Math.floor(found / duePerPoll))
    }
    const timer = setInterval(() => {
      this.#runLayoutHandlers()
      for (const setId of source.setIds()) {
        const pause = pauses.get(setId) ?? 0
        if (pause === 0) void poll(setId)
        else pauses.set(setId, pause - 1)
      }
    }, duePollMs).unref()
    return () => {
      isStopped = true
      clearInterval(timer)
    }
  }

  /** Handles the records of one set that are due now. Rejects if `find` does. */
  async runDue(
    find: FindDue,
    onFailure: (collection: string, error: unknown) => void
  ): Promise<void> {
    const lanes = new TaskLanes()
    const failures: [string, unknown][] = []
    await this.#queueDue(find, lanes, '', (collection, record) =>
      this.#handle(collection, record).catch(error => void failures.push([collection, error]))
    ).finally(() => lanes.ended())
    for (const failure of failures) onFailure(...failure)
  }

  /** Queues the due records, in one lane per handler and set. Returns the number of due records. */
  async #queueDue(
    find: FindDue,
    lanes: TaskLanes,
    setId: string,
    handle: (collection: string, record: StoredRecord) => Promise<void>,
    setOf = (_owner: string): string => ''
  ): Promise<number> {
    let found = 0
    for await (const { records } of pagesAfter(find, '')) {
      for (const record of records) {
        const { owner, key, version } = record
        const { collection } = parseRecordKey(key)
        const sets = `${setId}/${setOf(this.#targetOf(collection, record))}`
        const lane = `${sets}/${this.#handlers.has(collection) ? collection : ''}`
        lanes.add(lane, owner, JSON.stringify([owner, key, version]), () =>
          handle(collection, record)
        )
      }
      found += records.length
    }
    return found
  }

  #targetOf(collection: string, record: StoredRecord): string {
    try {
      return this.#targets.get(collection)?.(record) ?? record.owner
    } catch {
      // A damaged record must not block those behind it. Its handler reports the error.
      return record.owner
    }
  }

  /**
   * Runs a record's handler. Rejects with TIMEOUT even if the handler ignores its signal, so that
   * the lane is not blocked.
   */
  #handle(collection: string, record: StoredRecord): Promise<void> {
    return new Promise((resolve, reject) => {
      const deadline = new AbortController()
      const timer = setTimeout(() => {
        deadline.abort(new RingsetError('TIMEOUT', `the task took more than ${taskTimeoutMs} ms`))
        reject(deadline.signal.reason)
      }, taskTimeoutMs).unref()
      void asHousekeeping(() => this.#run(collection, record, deadline.signal))
        .then(resolve, reject)
        .finally(() => clearTimeout(timer))
    })
  }

  async #run(collection: string, record: StoredRecord, signal: AbortSignal): Promise<void> {
    const { owner, key, value, isTask } = record
    let { version } = record
    if (isTask) {
      // Postpone the task first, so that other entry points do not run it, and so that it is
      // retried after a crash.
      const content = { value, isTask, dueAtMs: this.#port.wallMs() + taskRetryMs }
      const id = randomInt(1, 2 ** 48)
      if (!(await writeRecords(this.#port, owner, [{ key, version, content }], id))) return
      version = id
      const handler = this.#handlers.get(collection)
      if (handler === undefined) throw new Error('this entry point has no handler for the task')
      await handler({ ...record, ...content, version }, signal)
    }
    await this.write(owner, [{ key, version, content: undefined }])
  }

  async #erase(uid: string, signal: AbortSignal): Promise<void> {
    for (const erase of this.#erasers) await erase(uid)
    const request = { owner: uid, key: scopePrefix('user'), after: '', limit: recordLimits.changes }
    for (;;) {
      signal.throwIfAborted()
      const { records } = await this.#port.call(uid, 'RECORDS_READ', request)
      if (records.length === 0) return
      const changes = records.map(({ key }) => ({ key, version: undefined, content: undefined }))
      await this.write(uid, changes)
    }
  }
}

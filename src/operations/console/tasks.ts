import { RingsetError } from '@ringset/base'
import { within } from '@ringset/base/async'
import { type AuditEntry, operatorRecords } from '@ringset/protocol/records'
import { AuditLog, type Collection, failureText, operatorsOwner } from '@ringset/services/records'
import type { Action } from './api/actions.ts'
import type { ListPage, Plan, Task } from './api/console-api.ts'
import type { ConsoleHost } from './console-host.ts'
import { forForm } from './manage/setting-errors.ts'

export interface Progress {
  readonly signal: AbortSignal
  /** @param share the completed fraction, from 0 to 1, if known. */
  show(text: string, share?: number): void
}

/** How an action is carried out. */
export type Prepared =
  | {
      /** Resolves with a sentence about the result. */
      run(progress: Progress): Promise<string>
      /**
       * Whether the action is long-running. If so, it honours the abort signal and is safe to
       * retry. Only one such action runs at a time.
       */
      readonly isLong?: boolean
    }
  /** Forwards a command. The command may kill this node, so its audit log entry is stored first. */
  | { send(): void }

const heartbeatMs = 1_000
/** A running action without a heartbeat for this long counts as interrupted. */
const silenceMs = 10_000
const storeWaitMs = 500
const recentCount = 8
const pageCount = 50
/** Running actions per node. At the limit: `OVERLOADED`. */
const runningMax = 16

/**
 * Runs console actions in this process, and lists the actions of all nodes. If a node stops, its
 * actions end like a command after Ctrl-C: the cluster is consistent, and they can be retried.
 */
export class Tasks {
  /** The number of this process's actions that have ended. */
  endedCount = 0
  readonly #place: ConsoleHost
  readonly #audit: AuditLog
  /** Stop requests from other entry points, keyed by action id. */
  readonly #stops: Collection<boolean>
  /** This process's newest actions. They are shown even while the audit log is unavailable. */
  readonly #own = new Map<string, { entry: AuditEntry; readonly stop: AbortController }>()
  #stored: { readonly version: number; readonly entries: readonly AuditEntry[] } | undefined
  #refreshing: Promise<void> | undefined
  #refreshedAtMs = Number.NEGATIVE_INFINITY

  constructor(place: ConsoleHost) {
    const { records } = place.routes
    this.#place = place
    this.#audit = new AuditLog(records, place.parts.log)
    this.#stops = records.collection(operatorRecords.stoppedTask)
  }

  /** Resolves when the action has started. Throws ACTION_IN_PROGRESS, OVERLOADED. */
  async start(actor: string, prepared: Plan & Prepared): Promise<Task> {
    const isLong = 'run' in prepared && prepared.isLong === true
    const others = await this.recent()
    const running = [...this.#own.values()].map(({ entry }) => taskOf(entry)).filter(isRunning)
    const rival = [...running, ...others].find(task => isRunning(task) && task.again !== undefined)
    if (isLong && rival !== undefined) {
      throw new RingsetError('ACTION_IN_PROGRESS', `"${rival.title}" is still running`)
    }
    if (running.length >= runningMax)
      throw new RingsetError('OVERLOADED', 'too many actions are in progress')
    const facts = { actor, node: this.#place.parts.node.id, title: prepared.title }
    const action = isLong ? prepared.action : undefined
    const entry = this.#audit.begin({ ...facts, via: 'console', action })
    const own = { entry, stop: new AbortController() }
    this.#own.set(entry.id, own)
    const old = [...this.#own.values()].slice(0, -recentCount)
    for (const { entry } of old) if (entry.state !== 'running') this.#own.delete(entry.id)
    // Wait for the entry to be stored, because another entry point needs it to resume the action.
    if (isLong) await within(storeWaitMs, this.#audit.write(entry))
    if ('run' in prepared) void this.#run(own, prepared.run)
    else {
      own.entry = { ...entry, state: 'done' }
      await within(storeWaitMs, this.#audit.write(own.entry))
      try {
        prepared.send()
      } catch (error) {
        own.entry = { ...entry, state: 'failed', text: adviceOf(error) }
        void this.#audit.write(own.entry)
        throw error
      }
    }
    return taskOf(own.entry)
  }

  /** Stops a long-running action, even one on another node. */
  async stop(id: string, actor: string): Promise<void> {
    const task = (await this.recent()).find(task => task.id === id)
    if (task?.again === undefined || !isRunning(task)) return
    const facts = { actor, node: this.#place.parts.node.id, title: `Stop "${task.title}"` }
    void this.#audit.write({ ...this.#audit.begin({ ...facts, via: 'console' }), state: 'done' })
    const own = this.#own.get(id)
    if (own !== undefined) own.stop.abort()
    else await this.#stops.put(operatorsOwner, id, true, { dueAtMs: Date.now() + 6 * silenceMs })
  }

  /** Returns the most recent tasks and all running tasks. Does not wait for an unavailable set. */
  async recent(): Promise<Task[]> {
    const ageMs = performance.now() - this.#refreshedAtMs
    if (ageMs > heartbeatMs / 2 && this.#refreshing === undefined) {
      this.#refreshing = this.#refresh()
      if (ageMs > silenceMs / 2) await within(storeWaitMs, this.#refreshing)
    }
    const tasks = this.#withOwn(this.#stored?.entries ?? [])
    // Always keep running and resumable actions, so that newer entries do not displace them.
    return tasks.filter((task, i) => i < recentCount || isRunning(task) || task.again !== undefined)
  }

  /** A page of the audit log. @param after the id of the last entry of the previous page. */
  async page(after: string | undefined): Promise<ListPage<Task>> {
    // One more entry shows whether there is a next page.
    const { entries, isPartial } = await this.#audit.list(pageCount + 1, after)
    const items = tasksOf(entries.slice(0, pageCount), this.#stored?.entries)
    return { items, next: entries.length > pageCount ? items.at(-1)!.id : undefined, isPartial }
  }

  close(): void {
    for (const { stop } of this.#own.values()) stop.abort()
    this.#audit.close()
  }

  #withOwn(stored: readonly AuditEntry[]): Task[] {
    const entries = new Map(stored.map(entry => [entry.id, entry]))
    for (const [id, { entry }] of this.#own) entries.set(id, { ...entry, updatedAtMs: Date.now() })
    return tasksOf([...entries.values()].sort((a, b) => (a.id < b.id ? -1 : 1)))
  }

  async #refresh(): Promise<void> {
    try {
      const version = await this.#audit.version()
      if (version !== this.#stored?.version) {
        this.#stored = { version, entries: await this.#audit.ofOperators(pageCount) }
      }
    } catch {
      // Ignore the error. The overview already reports unavailable sets.
    }
    this.#refreshedAtMs = performance.now()
    this.#refreshing = undefined
  }

  async #run(
    own: { entry: AuditEntry; readonly stop: AbortController },
    run: (progress: Progress) => Promise<string>
  ): Promise<void> {
    const { signal } = own.stop
    const change = (facts: Partial<AuditEntry>): void => {
      own.entry = { ...own.entry, ...facts, updatedAtMs: Date.now() }
    }
    const heartbeat = setInterval(async () => {
      change({})
      void this.#audit.write(own.entry)
      if (await this.#stops.get(operatorsOwner, own.entry.id).catch(() => false)) own.stop.abort()
    }, heartbeatMs)
    void this.#audit.write(own.entry)
    try {
      const text = await run({ signal, show: (text, share) => change({ text, share }) })
      change({ state: 'done', text, share: undefined })
    } catch (error) {
      change(signal.aborted ? { state: 'stopped' } : { state: 'failed', text: adviceOf(error) })
      const isExpected = signal.aborted || error instanceof RingsetError
      if (!isExpected) this.#place.parts.log.error('console_failed', { error })
    }
    this.endedCount++
    clearInterval(heartbeat)
    await this.#audit.write(own.entry)
  }
}

const isRunning = ({ state }: Task): boolean => state === 'running'

/** Says why an action has failed, and what to do next. */
function adviceOf(error: unknown): string {
  if (!(error instanceof RingsetError)) return failureText(error)
  return `${failureText(forForm(error))}. ${error.remedy}`
}

/**
 * A task can be resumed only until a later one has the same subject. Otherwise *Continue* would
 * remove a set that the operator has since decided to keep.
 * @param others further entries that may be later. A later entry has a smaller id.
 */
function tasksOf(entries: readonly AuditEntry[], others: readonly AuditEntry[] = []): Task[] {
  const actions = [...entries, ...others].filter(({ action }) => action !== undefined)
  return entries.map(entry => {
    const task = taskOf(entry)
    if (task.again === undefined || isRunning(task)) return task
    const isReplaced = actions.some(one => one.id < entry.id && subjectOf(one) === subjectOf(entry))
    return isReplaced ? { ...task, again: undefined } : task
  })
}

function subjectOf(entry: AuditEntry): string {
  const action = entry.action as Action
  return action.do === 'add-set' || action.do === 'remove-set' ? `set ${action.set}` : entry.title
}

function taskOf({ updatedAtMs, action, isAbandoned, ...entry }: AuditEntry): Task {
  const isSilent = entry.state === 'running' && Date.now() - updatedAtMs > silenceMs
  const again = entry.state === 'done' ? undefined : (action as Action | undefined)
  const title = isAbandoned ? `${entry.title} (abandoned history)` : entry.title
  return { ...entry, title, state: isSilent ? 'interrupted' : entry.state, again }
}

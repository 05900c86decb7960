import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Log, RingsetError } from '@ringset/base'
import { pagesAfter, within } from '@ringset/base/async'
import { type AuditEntry, operatorRecords } from '@ringset/protocol/records'
import { currentWork, uncharged } from '../budgets/call-work.ts'
import { type Collection, type FoundPage, newestFirst } from '../records/collection.ts'
import type { Records } from '../records/records.ts'
import { ignoreUnavailable, readAvailable } from '../records/sets.ts'

type AuditFacts = Pick<AuditEntry, 'actor' | 'via' | 'node' | 'title' | 'action'>

/** The record owner for the audit log and alerts. */
export const operatorsOwner = 'ringset-operators'
/** @limit Cluster: age of audit entries and past alerts (ms) → they are deleted */
export const auditKeepMs = 90 * 86_400_000
/** The maximum number of entries waiting to be stored. */
const unstoredMax = 10_000
/** Calls with API keys are rejected at this backlog, so that they cannot evict other entries. */
export const unstoredOfKeysMax = 5_000
const entriesPerWrite = 32
/** How long a call waits for its entry to be stored. */
const storeWaitMs = 1_000
const retryMs = 1_000
const textMax = 400
/** The window in which an API key's rejected calls are merged into one entry. */
export const refusalWindowMs = 60_000

/**
 * Records who changed what. While the audit log's set is down, another set stores the entries. An
 * action waits only briefly for its entry, because the action may be what repairs the sets. Each
 * entry is therefore also written to the node's log.
 */
export class AuditLog {
  readonly #records: Records
  readonly #entries: Collection<AuditEntry>
  readonly #ofKeys: Collection<AuditEntry>
  readonly #diverted: Collection<AuditEntry>
  /** A single record, updated with each entry. Reading it is cheaper than listing the entries. */
  readonly #head: Collection<string>
  readonly #log: Log
  readonly #unstored = new Map<string, AuditEntry>()
  /** For each API key, the number of refusals per error code since the window's first refusal. */
  readonly #refusals = new Map<string, Map<string, number>>()
  #storing: Promise<void> | undefined
  #isClosed = false

  constructor(records: Records, log: Log) {
    this.#records = records
    this.#entries = records.collection(operatorRecords.audit)
    this.#ofKeys = records.collection(operatorRecords.auditOfKeys)
    this.#diverted = records.collection(operatorRecords.divertedAudit)
    this.#head = records.collection(operatorRecords.auditHead)
    this.#log = log
  }

  /** Creates an entry in the running state, without writing it. */
  begin(facts: AuditFacts): AuditEntry {
    const atMs = Date.now()
    const id = newestFirst(atMs) + randomBytes(4).toString('hex')
    const title = shortened(facts.title)
    this.#log.info('operator_action', { id, actor: facts.actor, via: facts.via, title })
    return { ...facts, id, title, atMs, updatedAtMs: atMs, state: 'running', text: '' }
  }

  /**
   * Adds or replaces an entry. Resolves when all entries are stored or dropped, and never rejects.
   */
  write(entry: AuditEntry): Promise<void> {
    const text = shortened(entry.text)
    this.#unstored.set(entry.id, { ...entry, text, updatedAtMs: Date.now() })
    if (this.#unstored.size > unstoredMax)
      this.#unstored.delete(this.#unstored.keys().next().value!)
    this.#storing ??= uncharged(() => this.#store())
    return this.#storing
  }

  /** Runs a short action, and records its result. Also rejects with OVERLOADED. */
  async record<T>(facts: AuditFacts, action: () => Promise<T>): Promise<T> {
    if (facts.via === 'api' && this.#unstored.size >= unstoredOfKeysMax) {
      throw new RingsetError('OVERLOADED', 'the audit log cannot be written')
    }
    const isKey = facts.via === 'api'
    // Skip `begin` for a key whose calls are being refused, so that it cannot flood the node's log
    // either.
    const begun = isKey && this.#refusals.has(facts.actor) ? undefined : this.begin(facts)
    const finish = async (state: AuditEntry['state'], text = ''): Promise<void> => {
      // Wait for the write only if there is no backlog, which would suggest that the audit log's
      // set is down.
      const isIdle = this.#storing === undefined
      const stored = this.write({ ...(begun ?? this.begin(facts)), state, text })
      if (isIdle) await within(storeWaitMs, stored)
    }
    try {
      const result = await action()
      await finish('done')
      return result
    } catch (error) {
      const isRefusal =
        isKey &&
        error instanceof RingsetError &&
        error.outcome !== 'unknown' &&
        !currentWork()?.effect
      if (!isRefusal || !this.#aggregate(facts, error.code))
        await finish('failed', failureText(error))
      throw error
    }
  }

  /**
   * Counts a refusal. Returns false for the first refusal in a window, which gets its own entry.
   */
  #aggregate(facts: AuditFacts, code: string): boolean {
    const counts = this.#refusals.get(facts.actor)
    if (counts !== undefined) counts.set(code, (counts.get(code) ?? 0) + 1)
    else {
      this.#refusals.set(facts.actor, new Map())
      setTimeout(() => this.#writeRefusals(facts), refusalWindowMs).unref()
    }
    return counts !== undefined
  }

  #writeRefusals(facts: AuditFacts): void {
    const counts = [...this.#refusals.get(facts.actor)!]
    this.#refusals.delete(facts.actor)
    if (counts.length === 0 || this.#isClosed) return
    const title = `Further refused calls: ${counts.map(([code, n]) => `${n} ${code}`).join(', ')}`
    void this.write({ ...this.begin({ ...facts, title }), state: 'failed' })
  }

  /**
   * Returns a version that changes on every write, and continuously while the log's set is down.
   */
  version(): Promise<number> {
    return this.#head.get(operatorsOwner).then(head => head?.version ?? 0, Date.now)
  }

  /** The newest entries, excluding API key activity. */
  async ofOperators(limit: number): Promise<AuditEntry[]> {
    return (await this.#list([this.#entries], limit)).entries
  }

  /**
   * Lists entries, newest first. `isPartial` means that a set is down and its entries are missing.
   * @param after the id of the last entry of the previous page.
   */
  list(limit: number, after?: string): Promise<{ entries: AuditEntry[]; isPartial: boolean }> {
    return this.#list([this.#entries, this.#ofKeys], limit, after)
  }

  async #list(collections: Collection<AuditEntry>[], limit: number, first?: string) {
    const sources = collections.flatMap((collection): Source[] => {
      const prefix = `${collection.name}/`
      return [
        async (after = first) => ({
          ...(await collection.list(operatorsOwner, { limit, after })),
          isPartial: false
        }),
        (after = first && prefix + first) => this.#diverted.find({ prefix, limit, after })
      ]
    })
    const { found, hasGaps } = await readAvailable(sources, source => firstPages(source, limit))
    const all = found.flat().flatMap(page => page.items.map(({ value }) => value))
    // Several sets may hold the same entry in different states. The latest state wins.
    const hasEnded = ({ state }: AuditEntry): number => Number(state !== 'running')
    all.sort((a, b) => hasEnded(a) - hasEnded(b) || a.updatedAtMs - b.updatedAtMs)
    const entries = [...new Map(all.map(entry => [entry.id, entry])).values()]
    return {
      entries: entries.sort((a, b) => (a.id < b.id ? -1 : 1)).slice(0, limit),
      isPartial: hasGaps || found.flat().some(page => page.isPartial)
    }
  }

  close(): void {
    this.#isClosed = true
  }

  async #store(): Promise<void> {
    do {
      const batch = [...this.#unstored.values()].slice(0, entriesPerWrite)
      const isSettled = await this.#put(batch).then(
        () => true,
        error => error instanceof RingsetError && error.code === 'INVALID_ARGUMENT'
      )
      if (!isSettled) await sleep(retryMs, undefined, { ref: false })
      else
        for (const one of batch)
          if (this.#unstored.get(one.id) === one) this.#unstored.delete(one.id)
    } while (this.#unstored.size > 0 && !this.#isClosed)
    this.#storing = undefined
  }

  async #put(batch: readonly AuditEntry[]): Promise<void> {
    const records = this.#records
    const homeOf = ({ via }: AuditEntry) => (via === 'api' ? this.#ofKeys : this.#entries)
    const expiryOf = ({ atMs }: AuditEntry) => ({ dueAtMs: atMs + auditKeepMs })
    const changes = batch.map(one => homeOf(one).putting(one.id, one, expiryOf(one)))
    try {
      await records.write(operatorsOwner, [...changes, this.#head.putting('', batch[0]!.id)])
    } catch (error) {
      ignoreUnavailable(error)
      const diverted = batch.map(one =>
        this.#diverted.putting(`${homeOf(one).name}/${one.id}`, one, expiryOf(one))
      )
      const { sets } = records
      for (const id of sets?.ids() ?? []) {
        if (await records.write(sets!.ownerIn(id), diverted).catch(ignoreUnavailable)) return
      }
      throw error
    }
  }
}

type Source = (after?: string) => Promise<FoundPage<AuditEntry>>

/** Returns at least `limit` distinct entries, or all if fewer exist. */
async function firstPages(source: Source, limit: number): Promise<FoundPage<AuditEntry>[]> {
  const pages: FoundPage<AuditEntry>[] = []
  const keys = new Set<string>()
  for await (const page of pagesAfter(source)) {
    pages.push(page)
    for (const { key } of page.items) keys.add(key)
    if (keys.size >= limit) break
  }
  return pages
}

/**
 * Truncates and cleans text so that an entry always fits into a record, at up to 3 bytes of JSON
 * per character.
 */
const shortened = (text: string): string =>
  text
    .slice(0, textMax)
    .toWellFormed()
    .replaceAll(/\p{Cc}/gu, ' ')

export function failureText(error: unknown): string {
  const { message, code = 'INTERNAL' } = error as Partial<RingsetError>
  return `${message} (${code})`
}

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { RingsetError } from '../../base/errors.ts'
import type { Log } from '../../base/ports.ts'
import { type AuditEntry, operatorRecords } from '../../protocol/records/operator-records.ts'
import { type Collection, newestFirst } from '../records/collection.ts'
import type { Records } from '../records/records.ts'

type AuditFacts = Pick<AuditEntry, 'actor' | 'via' | 'node' | 'title' | 'action'>

/** The owner of the records of the audit log and of the alerts. */
export const operatorsOwner = 'ringset-operators'
export const auditKeepMs = 90 * 86_400_000
/** Entries that wait for their set. */
const unstoredMax = 10_000
/** API keys are refused at this number, so that they cannot displace an entry. */
export const unstoredOfKeysMax = 5_000
const entriesPerWrite = 32
/** A call waits this long for its entry. */
const storeWaitMs = 1_000
const retryMs = 1_000
const textMax = 400

/**
 * Who has changed what. An action does not wait for its entry: it may be the one that repairs the
 * set of the log. So each entry is also in the log of its node, and is stored when the set is back.
 */
export class AuditLog {
  readonly #records: Records
  readonly #entries: Collection<AuditEntry>
  readonly #ofKeys: Collection<AuditEntry>
  /** Its one record is written with each entry. Reading it is cheaper than a list. */
  readonly #head: Collection<string>
  readonly #log: Log
  readonly #unstored = new Map<string, AuditEntry>()
  #storing: Promise<void> | undefined
  #isClosed = false

  constructor(records: Records, log: Log) {
    this.#records = records
    this.#entries = records.collection(operatorRecords.audit)
    this.#ofKeys = records.collection(operatorRecords.auditOfKeys)
    this.#head = records.collection(operatorRecords.auditHead)
    this.#log = log
  }

  /** A running entry. It is not written yet. */
  begin(facts: AuditFacts): AuditEntry {
    const atMs = Date.now()
    const id = newestFirst(atMs) + randomBytes(4).toString('hex')
    const title = shortened(facts.title)
    this.#log.info('operator_action', { id, actor: facts.actor, via: facts.via, title })
    return { ...facts, id, title, atMs, updatedAtMs: atMs, state: 'running', text: '' }
  }

  /** Adds or replaces an entry. Resolves when all are stored or given up, and never rejects. */
  write(entry: AuditEntry): Promise<void> {
    const text = shortened(entry.text)
    this.#unstored.set(entry.id, { ...entry, text, updatedAtMs: Date.now() })
    if (this.#unstored.size > unstoredMax)
      this.#unstored.delete(this.#unstored.keys().next().value!)
    this.#storing ??= this.#store()
    return this.#storing
  }

  /** Runs a short action, and records its result. Also rejects with OVERLOADED. */
  async record<T>(facts: AuditFacts, action: () => Promise<T>): Promise<T> {
    if (facts.via === 'api' && this.#unstored.size >= unstoredOfKeysMax) {
      throw new RingsetError('OVERLOADED', 'the audit log cannot store its entries')
    }
    let entry: AuditEntry = { ...this.begin(facts), state: 'done' }
    try {
      return await action()
    } catch (error) {
      entry = { ...entry, state: 'failed', text: failureText(error) }
      throw error
    } finally {
      // With a backlog, the set of the log may be down.
      const isIdle = this.#storing === undefined
      const stored = this.write(entry)
      if (isIdle) await Promise.race([stored, sleep(storeWaitMs, undefined, { ref: false })])
    }
  }

  /** Changes whenever an entry is written. */
  async version(): Promise<number> {
    return (await this.#head.get(operatorsOwner))?.version ?? 0
  }

  /** The newest entries, without those of API keys. */
  async ofOperators(limit: number): Promise<AuditEntry[]> {
    const { items } = await this.#entries.list(operatorsOwner, { limit })
    return items.map(({ value }) => value)
  }

  /** Newest first. @param after the id of the last entry of the previous page. */
  async list(limit: number, after?: string): Promise<AuditEntry[]> {
    const read = async (collection: Collection<AuditEntry>): Promise<AuditEntry[]> => {
      const entries: AuditEntry[] = []
      let next = after
      do {
        const page = await collection.list(operatorsOwner, { limit, after: next })
        entries.push(...page.items.map(({ value }) => value))
        next = page.next
      } while (next !== undefined && entries.length < limit)
      return entries
    }
    const both = await Promise.all([read(this.#entries), read(this.#ofKeys)])
    return both
      .flat()
      .sort((a, b) => (a.id < b.id ? -1 : 1))
      .slice(0, limit)
  }

  close(): void {
    this.#isClosed = true
  }

  async #store(): Promise<void> {
    do {
      const batch = [...this.#unstored.values()].slice(0, entriesPerWrite)
      const isSettled = await this.#put(batch).then(
        () => true,
        error => error instanceof RingsetError && finalErrors.includes(error.code)
      )
      if (!isSettled) await sleep(retryMs, undefined, { ref: false })
      else
        for (const one of batch)
          if (this.#unstored.get(one.id) === one) this.#unstored.delete(one.id)
    } while (this.#unstored.size > 0 && !this.#isClosed)
    this.#storing = undefined
  }

  async #put(batch: readonly AuditEntry[]): Promise<void> {
    const changes = batch.map(entry => {
      const collection = entry.via === 'api' ? this.#ofKeys : this.#entries
      return collection.putting(entry.id, entry, { dueAtMs: entry.atMs + auditKeepMs })
    })
    await this.#records.write(operatorsOwner, [...changes, this.#head.putting('', batch[0]!.id)])
  }
}

/** At most 3 bytes for each character in JSON, so that an entry always fits into a record. */
const shortened = (text: string): string =>
  text
    .slice(0, textMax)
    .toWellFormed()
    .replaceAll(/\p{Cc}/gu, ' ')

export function failureText(error: unknown): string {
  const { message, code = 'INTERNAL' } = error as Partial<RingsetError>
  return `${message} (${code})`
}

/** A cluster has no records before feature level 2. */
const finalErrors: readonly string[] = ['FEATURE_DISABLED', 'INVALID_ARGUMENT']

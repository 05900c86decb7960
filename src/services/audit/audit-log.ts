import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { RingsetError } from '../../base/errors.ts'
import type { Log } from '../../base/ports.ts'
import { type AuditEntry, operatorRecords } from '../../protocol/records/operator-records.ts'
import { type Collection, newestFirst } from '../records/collection.ts'
import type { Records } from '../records/records.ts'

/** The owner of the records of the audit log and of the alerts. */
export const operatorsOwner = 'ringset-operators'
export const auditKeepMs = 90 * 86_400_000
/** Entries that wait for their set. */
const unstoredMax = 100
const retryMs = 1_000
const textMax = 400

/**
 * Who has changed what. An action does not wait for its entry: it may be the one that repairs the
 * set of the log. So each entry is also in the log of its node, and is stored when the set is back.
 */
export class AuditLog {
  readonly #records: Records
  readonly #entries: Collection<AuditEntry>
  /** Its one record is written with each entry. Reading it is cheaper than a list. */
  readonly #head: Collection<string>
  readonly #log: Log
  readonly #unstored = new Map<string, AuditEntry>()
  #storing: Promise<void> | undefined
  #isClosed = false

  constructor(records: Records, log: Log) {
    this.#records = records
    this.#entries = records.collection(operatorRecords.audit)
    this.#head = records.collection(operatorRecords.auditHead)
    this.#log = log
  }

  /** A running entry. It is not written yet. */
  begin(facts: Pick<AuditEntry, 'actor' | 'via' | 'node' | 'title' | 'action'>): AuditEntry {
    const atMs = Date.now()
    const id = newestFirst(atMs) + randomBytes(4).toString('hex')
    const title = facts.title.slice(0, textMax)
    this.#log.info('operator_action', { id, actor: facts.actor, via: facts.via, title })
    return { ...facts, id, title, atMs, updatedAtMs: atMs, state: 'running', text: '' }
  }

  /** Adds or replaces an entry. Resolves when all are stored or given up, and never rejects. */
  write(entry: AuditEntry): Promise<void> {
    const text = entry.text.slice(0, textMax)
    this.#unstored.set(entry.id, { ...entry, text, updatedAtMs: Date.now() })
    if (this.#unstored.size > unstoredMax) this.#unstored.delete([...this.#unstored.keys()][0]!)
    this.#storing ??= this.#store()
    return this.#storing
  }

  /** Changes whenever an entry is written. */
  async version(): Promise<number> {
    return (await this.#head.get(operatorsOwner))?.version ?? 0
  }

  /** Newest first. @param after the id of the last entry of the previous page. */
  async list(limit: number, after?: string): Promise<AuditEntry[]> {
    const { items } = await this.#entries.list(operatorsOwner, { limit, after })
    return items.map(({ value }) => value)
  }

  close(): void {
    this.#isClosed = true
  }

  async #store(): Promise<void> {
    do {
      const [entry] = this.#unstored.values()
      const isSettled = await this.#put(entry!).then(
        () => true,
        error => error instanceof RingsetError && finalErrors.includes(error.code)
      )
      if (!isSettled) await sleep(retryMs, undefined, { ref: false })
      else if (this.#unstored.get(entry!.id) === entry) this.#unstored.delete(entry!.id)
    } while (this.#unstored.size > 0 && !this.#isClosed)
    this.#storing = undefined
  }

  async #put(entry: AuditEntry): Promise<void> {
    await this.#records.write(operatorsOwner, [
      this.#entries.putting(entry.id, entry, { dueAtMs: entry.atMs + auditKeepMs }),
      this.#head.putting('', entry.id)
    ])
  }
}

/** A cluster has no records before feature level 2. */
const finalErrors: readonly string[] = ['FEATURE_DISABLED', 'INVALID_ARGUMENT']

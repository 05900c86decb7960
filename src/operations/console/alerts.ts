import { type Alert, operatorRecords } from '@ringset/core/protocol/records/operator-records.ts'
import type { ClusterConfig } from '@ringset/server/config/schema/schema.ts'
import { auditKeepMs, operatorsOwner } from '@ringset/server/services/foundation/audit/audit-log.ts'
import {
  type Collection,
  newestFirst
} from '@ringset/server/services/foundation/records/collection.ts'
import { asHousekeeping } from '@ringset/server/services/foundation/records/housekeeping.ts'
import type { Records } from '@ringset/server/services/foundation/records/records.ts'
import { alertRules } from './alert-rules.ts'
import type { Observation } from './observer.ts'

const pastListed = 100
/** A condition that was last seen longer ago may have ended in between. */
const gapMs = 90_000

/**
 * Applies the rules to observations. Alerts that fire are stored, so all entry points show the same
 * ones, also after a restart. Nothing is read or written while nothing changes.
 */
export class Alerts {
  readonly #records: Records
  readonly #open: Collection<Alert>
  readonly #past: Collection<Alert>
  #current = new Map<string, Alert>()
  #evaluatedAtMs = 0
  /** The states of the current alerts when the records last agreed with them. */
  #storedStates: string | undefined
  #storing: Promise<void> | undefined

  constructor(records: Records) {
    this.#records = records
    this.#open = records.collection(operatorRecords.openAlert)
    this.#past = records.collection(operatorRecords.pastAlert)
  }

  /** Returns the current alerts. `stored` resolves when the records agree, or cannot be reached. */
  evaluate(observation: Observation, config: ClusterConfig, nowMs = Date.now()) {
    const isContinued = nowMs - this.#evaluatedAtMs <= gapMs
    const before = isContinued ? this.#current : new Map<string, Alert>()
    if (!isContinued) this.#storedStates = undefined
    this.#evaluatedAtMs = nowMs
    this.#current = new Map()
    for (const [name, { cases, severity, forMs, remedy }] of Object.entries(alertRules)) {
      for (const [subject, text] of cases(observation, config)) {
        const key = `${name} ${subject}`
        const { beganAtMs = nowMs } = before.get(key) ?? {}
        const firing = nowMs - beganAtMs >= forMs
        this.#current.set(key, { name, subject, severity, text, remedy, beganAtMs, firing })
      }
    }
    const states = JSON.stringify([...this.#current].map(([key, { firing }]) => [key, firing]))
    if (states !== this.#storedStates)
      this.#storing ??= asHousekeeping(() => this.#store(states, nowMs))
    return { alerts: [...this.#current.values()], stored: this.#storing }
  }

  /** Newest first. */
  async past(): Promise<Alert[]> {
    const { items } = await this.#past.list(operatorsOwner, { limit: pastListed })
    return items.map(({ value }) => value)
  }

  async #store(states: string, nowMs: number): Promise<void> {
    try {
      const opened = new Set<string>()
      for await (const { key, value, version } of this.#open.all(operatorsOwner)) {
        const current = this.#current.get(key)
        opened.add(key)
        if (current !== undefined) {
          this.#current.set(key, { ...current, beganAtMs: value.beganAtMs, firing: true })
          continue
        }
        // The version makes sure that only one entry point ends it.
        const ended = { ...value, endedAtMs: nowMs }
        await this.#records.write(operatorsOwner, [
          this.#open.deleting(key, version),
          this.#past.putting(newestFirst(nowMs) + key, ended, { dueAtMs: nowMs + auditKeepMs })
        ])
      }
      for (const [key, alert] of this.#current) {
        if (alert.firing && !opened.has(key)) {
          await this.#open.put(operatorsOwner, key, alert, { version: 0 })
        }
      }
      this.#storedStates = states
    } catch {
      // The next evaluation tries again.
    }
    this.#storing = undefined
  }
}

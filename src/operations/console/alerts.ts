import { alertSeverity, type Check, type Health, sentence } from '@ringset/control/health'
import { type Alert, operatorRecords } from '@ringset/protocol/records'
import {
  asHousekeeping,
  auditKeepMs,
  type Collection,
  newestFirst,
  operatorsOwner,
  type Records
} from '@ringset/services/records'
import { withoutSecrets } from './without-secrets.ts'

const pastListed = 100
/** If a condition is not observed for longer than this, it may have cleared in the meantime. */
const gapMs = 90_000

/**
 * Turns findings into alerts. Alerts that fire are stored, so all entry points show the same
 * ones, even after a restart. Nothing is read or written while nothing changes.
 */
export class Alerts {
  readonly #records: Records
  readonly #checks: readonly Check[]
  readonly #open: Collection<Alert>
  readonly #past: Collection<Alert>
  #current = new Map<string, Alert>()
  #evaluatedAtMs = 0
  /** The alert states at the time when the stored records were last up to date. */
  #storedStates: string | undefined
  #storing: Promise<void> | undefined

  constructor(records: Records, checks: readonly Check[]) {
    this.#checks = checks
    this.#records = records
    this.#open = records.collection(operatorRecords.openAlert)
    this.#past = records.collection(operatorRecords.pastAlert)
  }

  /**
   * Returns the current alerts. `stored` resolves when the records are up to date, or turn out to
   * be unreachable.
   */
  evaluate({ findings }: Health, nowMs = Date.now()) {
    const isContinued = nowMs - this.#evaluatedAtMs <= gapMs
    const before = isContinued ? this.#current : new Map<string, Alert>()
    if (!isContinued) this.#storedStates = undefined
    this.#evaluatedAtMs = nowMs
    this.#current = new Map()
    for (const { code, subject = '', text, remedy } of findings) {
      const check = this.#checks.find(check => check.code === code)
      if (check?.alertMinutes === undefined) continue
      const key = `${code} ${subject}`
      const { beganAtMs = nowMs } = before.get(key) ?? {}
      const firing = nowMs - beganAtMs >= check.alertMinutes * 60_000
      const texts = { text: sentence(withoutSecrets(text)), remedy: sentence(remedy) }
      const severity = alertSeverity(check)
      this.#current.set(key, { name: check.code, subject, severity, ...texts, beganAtMs, firing })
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
        // The version check ensures that only one entry point resolves the alert.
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
      // Ignore the failure, because the next evaluation retries.
    }
    this.#storing = undefined
  }
}

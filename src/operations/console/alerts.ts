import {
  alertSeverity,
  type Check,
  type Health,
  remedyText,
  sentence
} from '@ringset/control/health'
import { type Alert, operatorRecords } from '@ringset/protocol/records'
import {
  asHousekeeping,
  auditKeepMs,
  type Collection,
  newestFirst,
  operatorsOwner,
  type Records
} from '@ringset/services/records'
import type { CurrentAlert } from './api/console-api.ts'
import { withoutSecrets } from './without-secrets.ts'

const pastListed = 100
/** If a condition is not observed for longer than this, it may have cleared in the meantime. */
const gapMs = 90_000
/** Ended alerts that wait for the records to be reachable. At the limit: the oldest are dropped. */
const endedMax = 1_000

const keyOf = ({ name, subject }: Pick<Alert, 'name' | 'subject'>): string => `${name} ${subject}`

const toStore = (alert: CurrentAlert): Alert => ({
  ...alert,
  remedy: sentence(remedyText(alert.remedy))
})

/** Whether two entry points have seen the same occurrence. Each notices it at its own time. */
const isSame = (a: Alert, b: Alert): boolean =>
  keyOf(a) === keyOf(b) &&
  a.beganAtMs < (b.endedAtMs ?? Infinity) &&
  b.beganAtMs < (a.endedAtMs ?? Infinity)

/**
 * Turns findings into alerts. Alerts that fire are stored, so all entry points show the same
 * ones, even after a restart. Nothing is read or written while nothing changes.
 *
 * The records may be in the very set that is down. An alert that ends is therefore kept in memory
 * until it is in the history, whether or not its beginning could be stored.
 */
export class Alerts {
  readonly #records: Records
  readonly #checks: readonly Check[]
  readonly #open: Collection<Alert>
  readonly #past: Collection<Alert>
  #current = new Map<string, CurrentAlert>()
  #ended: Alert[] = []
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
    const before = isContinued ? this.#current : new Map<string, CurrentAlert>()
    if (!isContinued) this.#storedStates = undefined
    this.#evaluatedAtMs = nowMs
    this.#current = new Map()
    for (const { code, subject = '', text, remedy, steps = remedy } of findings) {
      const check = this.#checks.find(check => check.code === code)
      if (check?.alertMinutes === undefined) continue
      const key = keyOf({ name: check.code, subject })
      const { beganAtMs = nowMs, firing: hasFired } = before.get(key) ?? {}
      const firing = hasFired || nowMs - beganAtMs >= check.alertMinutes * 60_000
      const texts = { text: sentence(withoutSecrets(text)), remedy: steps }
      const severity = alertSeverity(check)
      this.#current.set(key, { name: check.code, subject, severity, ...texts, beganAtMs, firing })
    }
    const ended = [...before].flatMap(([key, alert]) =>
      alert.firing && !this.#current.has(key) ? { ...toStore(alert), endedAtMs: nowMs } : []
    )
    this.#ended = [...this.#ended, ...ended].slice(-endedMax)
    const states = JSON.stringify([...this.#current].map(([key, { firing }]) => [key, firing]))
    if (states !== this.#storedStates || this.#ended.length > 0)
      this.#storing ??= asHousekeeping(() => this.#store(states, nowMs))
    return { alerts: [...this.#current.values()], stored: this.#storing }
  }

  /** Newest first. */
  async past(): Promise<Alert[]> {
    const { items } = await this.#past.list(operatorsOwner, { limit: pastListed })
    const all = items.map(({ value }) => value)
    // Two entry points may add the same alert at the same moment.
    return all.filter((alert, i) => !all.slice(0, i).some(later => isSame(later, alert)))
  }

  async #store(states: string, nowMs: number): Promise<void> {
    try {
      await this.#updateOpen(nowMs)
      await this.#storeEnded()
      this.#storedStates = states
    } catch {
      // Ignore the failure, because the next evaluation retries.
    }
    this.#storing = undefined
  }

  async #updateOpen(nowMs: number): Promise<void> {
    const opened = new Set<string>()
    for await (const { key, value, version } of this.#open.all(operatorsOwner)) {
      const current = this.#current.get(key)
      const ended = this.#ended.find(alert => isSame(alert, value))
      if (current !== undefined && ended === undefined) {
        opened.add(key)
        this.#current.set(key, { ...current, beganAtMs: value.beganAtMs, firing: true })
        continue
      }
      // The version check ensures that only one entry point resolves the alert.
      await this.#records.write(operatorsOwner, [
        this.#open.deleting(key, version),
        this.#puttingPast({ ...value, endedAtMs: ended?.endedAtMs ?? nowMs })
      ])
    }
    for (const [key, alert] of this.#current) {
      if (alert.firing && !opened.has(key)) {
        await this.#open.put(operatorsOwner, key, toStore(alert), { version: 0 })
      }
    }
  }

  /** Adds the ended alerts that the history lacks. */
  async #storeEnded(): Promise<void> {
    if (this.#ended.length === 0) return
    const past = await this.past()
    for (const alert of this.#ended) {
      if (!past.some(stored => isSame(stored, alert))) {
        await this.#records.write(operatorsOwner, [this.#puttingPast(alert)])
      }
      this.#ended = this.#ended.filter(other => other !== alert)
    }
  }

  #puttingPast(alert: Alert) {
    const atMs = alert.endedAtMs!
    const expiry = { dueAtMs: atMs + auditKeepMs }
    return this.#past.putting(newestFirst(atMs) + keyOf(alert), alert, expiry)
  }
}

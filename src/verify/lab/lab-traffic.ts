import { counted, reasonOf } from '@ringset/base'
import type { Checked, Incident, LabState } from '@ringset/operations/console-api'
import type { Probe } from '../traffic/probe.ts'

export type LabProbe = Pick<Probe, 'acked' | 'checks' | 'errors' | 'samples' | 'end'>

/** What the traffic needs from its surroundings. */
export interface TrafficGround {
  startProbe(): Promise<LabProbe>
  /** Whether any set has been unavailable since a given `performance.now` timestamp. */
  wasDown(sinceMs: number): boolean
  /** Writes to `lab.log`. */
  log(text: string): void
}

export type Effect = Pick<Incident, 'longestWaitMs' | 'checked'>

type Results = Pick<LabState, 'checked' | 'failed' | 'findings' | 'waits' | 'expiredAtMs'>

/** The messages of one probe. Times are `performance.now` timestamps. */
interface Round {
  readonly probe: LabProbe
  endMs?: number
  checked?: Checked
}

/** The effect of a fault. It holds on to its rounds until all of them have been checked. */
interface Measurement {
  readonly atMs: number
  rounds: Round[]
  result?: Effect
}

/** A period in which a set was down. `toMs` advances for as long as it lasts. */
interface Outage {
  readonly fromMs: number
  toMs: number
}

interface Wait {
  readonly dueMs: number
  readonly endMs: number
}

/** The length of a round. Traffic runs in rounds because the checker needs complete histories. */
const roundMs = 20_000
/** The effect of a fault is measured on the messages that are due within this time after it. */
const effectMs = 3_000
const chartMs = 40_000
const barMs = 200
const findingsMax = 10
const retryMs = 2_000

/** Test users who write to each other, and the checker's results for their messages. */
export class LabTraffic {
  readonly #ground: TrafficGround
  /** The rounds that are unchecked, or still in the chart. */
  #rounds: Round[] = []
  /** The measurements without a final result. */
  readonly #measurements = new Set<Measurement>()
  readonly #outages: Outage[] = []
  #isDown = false
  #isWanted = false
  #isConnecting = false
  /** The current round ends at this time, if the cluster is available then. */
  #dueMs = 0
  #checked: Checked
  #failed: number
  #findings: readonly string[]
  #expiredAtMs: number | null
  readonly #earlierWaits: LabState['waits']

  /** @param earlier the results of earlier lab processes, to which this one adds. */
  constructor(earlier: Results, ground: TrafficGround) {
    this.#ground = ground
    this.#checked = earlier.checked
    this.#failed = earlier.failed
    this.#findings = earlier.findings
    this.#expiredAtMs = earlier.expiredAtMs
    this.#earlierWaits = earlier.waits
  }

  get phase(): LabState['traffic'] {
    if (this.#isWanted) return this.#present === undefined ? 'starting' : 'on'
    return this.#isConnecting || this.#rounds.some(round => !round.checked) ? 'checking' : 'off'
  }

  get #present(): Round | undefined {
    return this.#rounds.find(({ endMs }) => endMs === undefined)
  }

  /** The chart ends with the traffic, so that it stays after the traffic has stopped. */
  get #chartFromMs(): number {
    return (this.#rounds.at(-1)?.endMs ?? performance.now()) - chartMs
  }

  set(isWanted: boolean): void {
    if (isWanted && !this.#isWanted) this.#dueMs = 0
    this.#isWanted = isWanted
    this.#expiredAtMs = null
    if (!isWanted) this.#endPresent()
  }

  /** Stops traffic that was left running, and records when. */
  expire(): void {
    if (!this.#isWanted) return
    this.set(false)
    this.#expiredAtMs = Date.now()
  }

  /**
   * Measures the effect of a fault, and returns a function that reads it. The round ends early, so
   * that the messages around the fault are checked promptly.
   */
  measure(atMs: number): () => Effect {
    const present = this.#present
    const measurement: Measurement = { atMs, rounds: present ? [present] : [] }
    this.#measurements.add(measurement)
    this.#dueMs = atMs + effectMs
    return () => measurement.result ?? effectOf(measurement, this.#outages)
  }

  tick(): void {
    const nowMs = performance.now()
    const isDown = this.#ground.wasDown(nowMs)
    if (this.#isDown) this.#outages.at(-1)!.toMs = nowMs
    else if (isDown) this.#outages.push({ fromMs: nowMs, toMs: nowMs })
    this.#isDown = isDown
    for (const measurement of this.#measurements) {
      const { atMs, rounds } = measurement
      if (isDown || nowMs <= atMs + effectMs || rounds.some(({ checked }) => !checked)) continue
      measurement.result = effectOf(measurement, this.#outages)
      measurement.rounds = []
      this.#measurements.delete(measurement)
    }
    const fromMs = this.#chartFromMs
    this.#rounds = this.#rounds.filter(({ checked, endMs = 0 }) => !checked || endMs > fromMs)
    if (!this.#isWanted || this.#isConnecting) return
    const mayEnd = nowMs >= this.#dueMs && !this.#ground.wasDown(nowMs - 1_000)
    if (this.#present === undefined ? nowMs >= this.#dueMs : mayEnd) void this.#startRound()
  }

  state(): Results & Pick<LabState, 'traffic' | 'acked'> {
    const fromMs = this.#chartFromMs
    const bars = new Map<number, number>()
    for (const { dueMs, endMs } of waitsOf(this.#rounds, this.#outages)) {
      if (dueMs < fromMs) continue
      const atMs = Math.floor((performance.timeOrigin + dueMs) / barMs) * barMs
      bars.set(atMs, Math.max(bars.get(atMs) ?? 0, Math.ceil(endMs - dueMs)))
    }
    const { messages, unknown } = this.#checked
    const unchecked = this.#rounds.filter(({ checked }) => checked === undefined)
    return {
      traffic: this.phase,
      acked: unchecked.reduce((total, { probe }) => total + probe.acked, messages + unknown),
      checked: this.#checked,
      failed: this.#failed,
      findings: this.#findings,
      expiredAtMs: this.#expiredAtMs,
      waits: this.#rounds.length === 0 ? this.#earlierWaits : [...bars].sort(([a], [b]) => a - b)
    }
  }

  async #startRound(): Promise<void> {
    this.#isConnecting = true
    const dueMs = this.#dueMs
    try {
      const round = { probe: await this.#ground.startProbe() }
      const startMs = performance.now()
      this.#endPresent()
      this.#rounds.push(round)
      for (const { atMs, rounds } of this.#measurements) {
        if (startMs <= atMs + effectMs) rounds.push(round)
      }
      if (this.#dueMs === dueMs) this.#dueMs = startMs + roundMs
      if (!this.#isWanted) this.#endPresent()
    } catch (error) {
      this.#dueMs = performance.now() + retryMs
      this.#note([`the test users could not connect: ${reasonOf(error)}`])
    } finally {
      this.#isConnecting = false
    }
  }

  #endPresent(): void {
    const round = this.#present
    if (round === undefined) return
    round.endMs = performance.now()
    void this.#check(round.probe).then(checked => {
      round.checked = checked
      this.#checked = sum(this.#checked, checked)
    })
  }

  async #check(probe: LabProbe): Promise<Checked> {
    const { wasDown, log } = this.#ground
    const { lost, duplicated, findings } = await probe.end(wasDown).catch(error => {
      return { lost: 0, duplicated: 0, findings: [reasonOf(error)] }
    })
    const { acked, checks } = probe
    const isDecided = typeof checks.find(({ name }) => name === 'loss')?.ok === 'boolean'
    for (const finding of findings) log(finding)
    this.#failed += probe.errors
    // Skip a round without messages, on which the checker gives no verdict.
    if (acked > 0) this.#note(findingsOf(probe, isDecided))
    return { messages: isDecided ? acked : 0, lost, duplicated, unknown: isDecided ? 0 : acked }
  }

  #note(findings: readonly string[]): void {
    this.#findings = [...new Set([...findings, ...this.#findings])].slice(0, findingsMax)
  }
}

/** Describes the problems of a round to an operator. The checker's own output is in the log. */
function findingsOf({ acked, checks }: LabProbe, isDecided: boolean): string[] {
  const details = "lab/lab.log in the cluster's data directory has the details"
  const broken = checks.filter(({ ok }) => ok === false)
  const unknown = `it is unknown whether any of ${counted(acked, 'message')} was lost, because the test users could not read all of them back; ${details}`
  return [
    ...broken.map(
      ({ name, violations }) =>
        `the check "${name}" found ${counted(violations, 'violation')}. Keep the data directories; ${details}`
    ),
    ...(isDecided ? [] : [unknown])
  ]
}

/** Both fields are null if there was no traffic at the time of the fault. */
function effectOf({ atMs, rounds }: Measurement, outages: readonly Outage[]): Effect {
  if (rounds.length === 0) return { longestWaitMs: null, checked: null }
  let longestWaitMs = 0
  for (const { dueMs, endMs } of waitsOf(rounds, outages)) {
    const isHit = dueMs <= atMs + effectMs && endMs >= atMs
    if (isHit) longestWaitMs = Math.max(longestWaitMs, endMs - dueMs)
  }
  const results = rounds.flatMap(({ checked }) => checked ?? [])
  const checked = results.length === rounds.length ? results.reduce(sum) : null
  return { longestWaitMs: Math.round(longestWaitMs), checked }
}

/**
 * How long each message has waited. One that failed in an outage counts as waiting until its end,
 * because otherwise no outage would seem longer than the client's timeout.
 */
function waitsOf(rounds: readonly Round[], outages: readonly Outage[]): Wait[] {
  const nowMs = performance.now()
  return rounds
    .flatMap(({ probe }) => probe.samples())
    .map(({ dueMs, ackedMs, failedMs }) => {
      if (!failedMs) return { dueMs, endMs: ackedMs || nowMs }
      const outage = outages.find(({ fromMs, toMs }) => fromMs <= failedMs && failedMs <= toMs)
      return { dueMs, endMs: outage?.toMs ?? failedMs }
    })
}

function sum(a: Checked, b: Checked): Checked {
  return {
    messages: a.messages + b.messages,
    lost: a.lost + b.lost,
    duplicated: a.duplicated + b.duplicated,
    unknown: a.unknown + b.unknown
  }
}

import { reasonOf } from '@ringset/base/errors.ts'
import type { Checked, LabState } from '@ringset/operations/console/api/console-api.ts'
import type { RolledCluster } from '@ringset/operations/roll/roll.ts'
import type { MessageSample } from '../traffic/message-sample.ts'
import { Probe } from '../traffic/probe.ts'

/** What the traffic needs to know about the cluster. */
export interface TrafficGround {
  cluster(): RolledCluster
  /** Whether any set has been unavailable since a given `performance.now` timestamp. */
  wasDown(sinceMs: number): boolean
}

/** The messages of one probe. Times are `performance.now` timestamps. */
interface Round {
  readonly probe: Probe
  readonly startMs: number
  endMs?: number
  checked?: Checked
}

/** The length of a round. Traffic runs in rounds because the checker needs complete histories. */
const roundMs = 20_000
/** The effect of a fault is measured on the messages that are due within this time after it. */
export const effectMs = 3_000
const chartMs = 40_000
const barMs = 200
const findingsMax = 10
const retryMs = 2_000

/** Test users who write to each other, and the checker's results for their messages. */
export class LabTraffic {
  readonly #ground: TrafficGround
  #rounds: Round[] = []
  #isWanted = false
  #isConnecting = false
  /** The current round ends at this time, if the cluster is available then. */
  #dueMs = 0
  #checked: Checked = { messages: 0, lost: 0, duplicated: 0 }
  #findings: string[] = []

  constructor(ground: TrafficGround) {
    this.#ground = ground
  }

  get phase(): LabState['traffic'] {
    if (this.#isWanted) return this.#present === undefined ? 'starting' : 'on'
    return this.#isConnecting || this.#rounds.some(round => !round.checked) ? 'checking' : 'off'
  }

  get #present(): Round | undefined {
    return this.#rounds.find(({ endMs }) => endMs === undefined)
  }

  set(isWanted: boolean): void {
    this.#isWanted = isWanted
    if (!isWanted) this.#endPresent()
  }

  /** Ends the round early, so that the messages around a fault are checked promptly. */
  onFault(atMs: number): void {
    this.#dueMs = atMs + effectMs
  }

  tick(): void {
    const nowMs = performance.now()
    this.#rounds = this.#rounds.filter(
      ({ checked, endMs = 0 }) => !checked || nowMs - endMs < chartMs
    )
    if (!this.#isWanted || this.#isConnecting) return
    const mayEnd = nowMs >= this.#dueMs && !this.#ground.wasDown(nowMs - 1_000)
    if (this.#present === undefined ? nowMs >= this.#dueMs : mayEnd) void this.#startRound()
  }

  /** Returns a fault's effect, or undefined if there was no traffic at that time. */
  effectAt(atMs: number): { longestWaitMs: number; checked: Checked | null } | undefined {
    const rounds = this.#rounds.filter(
      ({ startMs, endMs = atMs }) => startMs <= atMs + effectMs && endMs >= atMs
    )
    if (rounds.length === 0) return undefined
    let longestWaitMs = 0
    for (const sample of rounds.flatMap(({ probe }) => probe.samples())) {
      const isHit = sample.dueMs <= atMs + effectMs && (sample.ackedMs || atMs) >= atMs
      if (isHit) longestWaitMs = Math.max(longestWaitMs, waitOf(sample))
    }
    const results = rounds.flatMap(({ checked }) => checked ?? [])
    const checked = results.length === rounds.length ? results.reduce(sum) : null
    return { longestWaitMs: Math.round(longestWaitMs), checked }
  }

  state(): Pick<LabState, 'traffic' | 'acked' | 'checked' | 'findings' | 'waits'> {
    const nowMs = performance.now()
    const bars = new Map<number, number>()
    for (const sample of this.#rounds.flatMap(({ probe }) => probe.samples())) {
      if (nowMs - sample.dueMs > chartMs) continue
      const atMs = Math.floor((performance.timeOrigin + sample.dueMs) / barMs) * barMs
      bars.set(atMs, Math.max(bars.get(atMs) ?? 0, Math.ceil(waitOf(sample))))
    }
    const unchecked = this.#rounds.filter(({ checked }) => checked === undefined)
    return {
      traffic: this.phase,
      acked: unchecked.reduce((total, { probe }) => total + probe.acked, this.#checked.messages),
      checked: this.#checked,
      findings: this.#findings,
      waits: [...bars].sort(([a], [b]) => a - b)
    }
  }

  async #startRound(): Promise<void> {
    this.#isConnecting = true
    const dueMs = this.#dueMs
    try {
      const probe = await Probe.start(this.#ground.cluster())
      const startMs = performance.now()
      this.#endPresent()
      this.#rounds.push({ probe, startMs })
      if (this.#dueMs === dueMs) this.#dueMs = startMs + roundMs
      if (!this.#isWanted) this.#endPresent()
    } catch (error) {
      this.#dueMs = performance.now() + retryMs
      this.#note([`the test users cannot connect: ${reasonOf(error)}`])
    } finally {
      this.#isConnecting = false
    }
  }

  #endPresent(): void {
    const round = this.#present
    if (round === undefined) return
    round.endMs = performance.now()
    void round.probe.end(this.#ground.wasDown).then(({ acked, lost, duplicated, findings }) => {
      round.checked = { messages: acked, lost, duplicated }
      this.#checked = sum(this.#checked, round.checked)
      // Skip a round without messages, on which the checker gives no verdict.
      if (acked > 0) this.#note(findings.map(explained))
    })
  }

  #note(findings: readonly string[]): void {
    this.#findings = [...new Set([...findings, ...this.#findings])].slice(0, findingsMax)
  }
}

/** Rewords a finding in which the probe reports request errors only by their code. */
function explained(finding: string): string {
  return finding.replace(/^([A-Z_]+) (\d+) times$/, 'requests that have failed with $1: $2')
}

function waitOf({ dueMs, ackedMs }: MessageSample): number {
  return (ackedMs || performance.now()) - dueMs
}

function sum(a: Checked, b: Checked): Checked {
  return {
    messages: a.messages + b.messages,
    lost: a.lost + b.lost,
    duplicated: a.duplicated + b.duplicated
  }
}

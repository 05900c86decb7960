import { setTimeout as sleep } from 'node:timers/promises'
import { checksOf, type Health, healthOf } from '@ringset/control/health'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import {
  ClusterHistory,
  type ClusterStatus,
  clusterStatus,
  messageRates
} from '@ringset/control/status'
import type { ConsoleHost } from './console-host.ts'

/** A point-in-time view of the cluster. */
export interface Observation {
  readonly sample: ClusterSample
  readonly status: ClusterStatus
  readonly health: Health
  readonly history: ClusterHistory
  /** The recent rate of new messages per second, keyed by set id. */
  readonly rates: ReadonlyMap<string, number>
}

/**
 * All open pages share a sample until it is this old. In a large cluster, the limit is
 * `freshPerNodeMs` times the number of nodes.
 */
const freshMs = 300
const freshPerNodeMs = 20
const staleAfterMs = 250
const answerMs = 1_500
const historyEveryMs = 2_000
const rateWindowMs = 3_000

/** Reads the state of all nodes on demand. */
export class Observer {
  readonly history = new ClusterHistory()
  readonly #place: ConsoleHost
  #connected: { readonly control: ClusterControl; readonly source: readonly unknown[] } | undefined
  #newest: Observation | undefined
  #looking: Promise<Observation> | undefined
  #historyAtMs = Number.NEGATIVE_INFINITY
  #recent: ClusterSample[] = []

  constructor(place: ConsoleHost) {
    this.#place = place
  }

  /** The control client. It is recreated when the configuration file or the certificate changes. */
  get control(): ClusterControl {
    const source = [this.#place.fileConfig(), this.#place.parts.secrets.credential.value]
    if (this.#connected?.source.every((one, i) => one === source[i])) return this.#connected.control
    const former = this.#connected?.control
    void sleep(5 * answerMs, undefined, { ref: false }).then(() => former?.close())
    const control = this.#place.connect({ timeoutMs: answerMs, staleAfterMs })
    this.#connected = { control, source }
    return control
  }

  look(): Promise<Observation> {
    const newest = this.#newest
    const maxAgeMs = Math.max(freshMs, freshPerNodeMs * (newest?.sample.nodes.length ?? 0))
    if (newest && performance.now() - newest.sample.atMs < maxAgeMs) return Promise.resolve(newest)
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined
    })
    return this.#looking
  }

  close(): void {
    this.#connected?.control.close()
  }

  async #look(): Promise<Observation> {
    const { control, history } = this
    const ageMs = performance.now() - (this.#newest?.sample.atMs ?? Number.NEGATIVE_INFINITY)
    // Take a fresh sample after a pause, because a slow node's previous result would be stale.
    const isCold = ageMs > rateWindowMs
    const sample = await control.sample({ isFresh: isCold })
    if (sample.atMs - this.#historyAtMs > historyEveryMs) {
      this.#historyAtMs = sample.atMs
      const fetched = history.fetch(control, sample)
      if (isCold) await fetched
    }
    const status = clusterStatus(sample)
    const health = healthOf(sample, checksOf(this.#place.parts.features))
    this.#newest = { sample, status, health, history, rates: this.#rates(sample) }
    return this.#newest
  }

  #rates(sample: ClusterSample): Map<string, number> {
    this.#recent = [...this.#recent.filter(one => sample.atMs - one.atMs <= rateWindowMs), sample]
    return messageRates(this.#recent[0]!, sample)
  }
}

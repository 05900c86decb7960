import { randomBytes } from 'node:crypto'
import { isWebSocket, sdkAddresses } from '@ringset/base'
import type { RolledCluster } from '@ringset/operations/roll'
import { probePrefix } from '@ringset/protocol/records'
import { compileTable } from '@ringset/routing-table/codec'
import { type Judgement, violationsOf } from '../check/check.ts'
import { calibrate } from './calibration.ts'
import {
  HistoryRecorder,
  judgementText,
  needsEveryMsgid,
  onlyMessages
} from './history-recorder.ts'
import type { MessageSample } from './message-sample.ts'
import { usersOfEachSet } from './user-names.ts'
import { Workload } from './workload.ts'

/** The results observed by the probe's users. */
export interface Proof {
  readonly acked: number
  readonly lost: number
  readonly duplicated: number
  /** The number of operations that failed after all retries. */
  readonly errors: number
  /** The longest time from the due time of a message to its acknowledgement or delivery. */
  readonly longestGapMs: number
  /** True if no message was lost, duplicated, out of order or rejected. */
  readonly ok: boolean
  /** Descriptions of all problems. */
  readonly findings: readonly string[]
}

const usersPerSet = 3
const messagesPerUserAndSecond = 10
const messagesPerSecondMax = 200
const settleMs = 30_000
const tokenSeconds = 7 * 86_400

/**
 * A few users in every set, on the public client library. They write to each other and record the
 * outcome.
 */
export class Probe {
  readonly #workload: Workload
  readonly #history: HistoryRecorder
  /** The results of the checks. It is empty until `end` has resolved. */
  checks: Judgement['checks'] = []

  private constructor(workload: Workload, history: HistoryRecorder) {
    this.#workload = workload
    this.#history = history
  }

  /** Connects the users and starts their traffic. Throws connection errors. */
  static async start({ control, config, hasSettings }: RolledCluster): Promise<Probe> {
    const table = compileTable(await control.any(node => node.table()))
    const history = new HistoryRecorder()
    // Use fresh names, because each conversation is checked from its first message.
    const prefix = `${probePrefix}${randomBytes(5).toString('hex')}-`
    const uids = usersOfEachSet(table, prefix, usersPerSet).flat()
    const tokens = new Map<string, string>()
    for (const uid of uids) {
      const request = { uid, ttlSeconds: tokenSeconds }
      tokens.set(uid, (await control.api.issueToken(request)).token)
    }
    const gateways = table.table?.sets.flatMap(({ transfers }) => transfers) ?? []
    const workload = new Workload({
      config,
      secret: undefined,
      token: uid => tokens.get(uid)!,
      table,
      history,
      seed: randomBytes(4).readUInt32BE(),
      uids,
      plan: {
        users: uids.length,
        tenants: 0,
        secondDevices: 0,
        messagesPerSecond: Math.min(uids.length * messagesPerUserAndSecond, messagesPerSecondMax),
        reconnectsPerSecond: 0,
        newDevicesPerSecond: 0,
        newUsersPerSecond: 0,
        webSocket: gateways.some(({ clientAddresses }) =>
          sdkAddresses(clientAddresses).every(isWebSocket)
        ),
        largeMessages: hasSettings ? 0.01 : 0,
        backends: 0,
        backendOperationsPerSecond: 1
      }
    })
    try {
      await workload.connect()
    } catch (error) {
      await workload.close()
      throw error
    }
    workload.start()
    return new Probe(workload, history)
  }

  /**
   * Sets the message rate.
   * @param rate the messages per second. By default, a short calibration chooses the rate.
   */
  async pace(rate?: number): Promise<void> {
    const workload = this.#workload
    const most = workload.rate
    if (rate === undefined) await calibrate(workload, { least: Math.ceil(most / 4), most })
    else workload.rate = rate
  }

  get acked(): number {
    return this.#workload.acked
  }

  /** The number of messages that are due but still unacknowledged. */
  get waiting(): number {
    return this.#workload.sent - this.#workload.acked
  }

  /** Error code → number of operations. */
  get errorCodes(): ReadonlyMap<string, number> {
    return this.#workload.errors
  }

  get errors(): number {
    return [...this.#workload.errors.values()].reduce((sum, times) => sum + times, 0)
  }

  samples(): MessageSample[] {
    return this.#workload.samples()
  }

  /**
   * Ends the traffic, waits until all messages have arrived, and checks the history.
   * @param wasDown returns whether any set has been unavailable since a `performance.now`
   *   timestamp. A message that is missing after such an outage may only be delayed, so the probe
   *   waits again.
   */
  async end(wasDown = (_sinceMs: number) => false): Promise<Proof> {
    try {
      await this.#workload.end()
      for (;;) {
        const startMs = performance.now()
        const missing = await this.#workload.settle(settleMs)
        // Only a read shows whether a message that a device lacks is stored or lost.
        if (missing.length > 0 && !wasDown(startMs)) await this.#workload.readBack().byCalls(false)
        if (missing.length === 0 || !wasDown(startMs)) return this.#proof(missing)
      }
    } finally {
      await this.close()
    }
  }

  close(): Promise<void> {
    return this.#workload.close()
  }

  #proof(missing: readonly string[]): Proof {
    const { acked, errors: codes, hasReachedRetention } = this.#workload
    this.#workload.recordUnfinished()
    const judgement = this.#history.judge([
      ...onlyMessages,
      ...(hasReachedRetention ? needsEveryMsgid : [])
    ])
    this.checks = judgement.checks
    const took = this.#workload
      .samples()
      .flatMap(({ dueMs, ackedMs, deliveredMs }) =>
        [ackedMs, deliveredMs].filter(atMs => atMs > 0).map(atMs => atMs - dueMs)
      )
    const { errors } = this
    const sound = judgement.verdict === 'pass' && missing.length === 0
    return {
      acked,
      lost: violationsOf(judgement, 'loss'),
      duplicated: violationsOf(judgement, 'duplicates'),
      errors,
      longestGapMs: Math.round(took.reduce((most, ms) => Math.max(most, ms), 0)),
      ok: sound && errors === 0,
      findings: [
        ...[...codes].map(([code, times]) => `${code} ${times} times`),
        ...missing.map(text => `not delivered: ${text}`),
        ...(sound ? [] : [judgementText(judgement)])
      ]
    }
  }
}

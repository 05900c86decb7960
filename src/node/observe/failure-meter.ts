/*
 * Counts the user requests that fail through no fault of their callers, whatever the cause. The
 * gateways, the entry point and the server API report how each request has ended.
 *
 * Each operation is judged separately, so that a thousand heartbeats cannot hide that every upload
 * fails. An operation is tracked only from its first failure on, so a healthy node does one map
 * lookup per request.
 */

import type { Fault } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'

const periodMs = 5_000
/** How long failures count. */
const recentMs = 15_000
/**
 * How long the failures of a dependency count if the operation has not succeeded since. On a quiet
 * cluster, a pause between two requests is no evidence of a repair.
 */
const unrepairedMs = 60_000
/** An operation is failing once this fraction of its recent requests has failed. */
const failedShareMin = 0.05
/** The most callers whose hook failures are told apart in a period. */
const callersMax = 16

interface Period {
  readonly fromMs: number
  requests: number
  readonly failures: Map<Fault, number>
  /** The failures of the hook, by caller. */
  readonly hookFailures: Map<string, number>
}

interface Operation {
  /** Oldest first. */
  periods: Period[]
  /** The dependencies that have failed since the latest success. */
  readonly unrepaired: Set<Fault>
}

interface Share {
  readonly failed: number
  /** The requests of the failing operations, from their first failure on. */
  readonly requests: number
}

/** The recent failures of one node's user requests, by fault. */
export class FailureMeter {
  readonly #nowMs: () => number
  readonly #operations = new Map<string, Operation>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** See `Metrics.finished`. */
  count(name: string, fault: Fault | undefined, caller = ''): void {
    const hasFailed = fault !== undefined && fault !== 'caller'
    if (!hasFailed && !this.#operations.has(name)) return
    const nowMs = this.#nowMs()
    const operation = getOrInsert(this.#operations, name, () => ({
      periods: [],
      unrepaired: new Set<Fault>()
    }))
    // A refused request may not have reached the dependency, so it proves nothing.
    if (fault === undefined) operation.unrepaired.clear()
    else if (hasFailed && fault !== 'cluster') operation.unrepaired.add(fault)
    let period = operation.periods.at(-1)
    if (period === undefined || nowMs - period.fromMs >= periodMs) {
      operation.periods = operation.periods.filter(({ fromMs }) => nowMs - fromMs < unrepairedMs)
      if (!hasFailed && operation.periods.every(({ failures }) => failures.size === 0)) {
        this.#operations.delete(name)
        return
      }
      period = { fromMs: nowMs, requests: 0, failures: new Map(), hookFailures: new Map() }
      operation.periods.push(period)
    }
    period.requests++
    if (hasFailed) period.failures.set(fault, (period.failures.get(fault) ?? 0) + 1)
    const { hookFailures } = period
    if (fault === 'hook' && (hookFailures.size < callersMax || hookFailures.has(caller)))
      hookFailures.set(caller, (hookFailures.get(caller) ?? 0) + 1)
  }

  /** The numbers of recent failures in the operations that are failing. */
  recent(): Map<Fault, Share> {
    const nowMs = this.#nowMs()
    const totals = new Map<Fault, Share>()
    const ofHook: Period[] = []
    for (const { periods, unrepaired } of this.#operations.values()) {
      for (const fault of new Set(periods.flatMap(({ failures }) => [...failures.keys()]))) {
        const windowMs = unrepaired.has(fault) ? unrepairedMs : recentMs
        const counted = periods.filter(({ fromMs }) => nowMs - fromMs < windowMs)
        const requests = counted.reduce((sum, period) => sum + period.requests, 0)
        const failed = counted.reduce((sum, { failures }) => sum + (failures.get(fault) ?? 0), 0)
        if (failed > 0 && failed >= requests * failedShareMin) {
          if (fault === 'hook') ofHook.push(...counted)
          const total = totals.get(fault) ?? { failed: 0, requests: 0 }
          totals.set(fault, { failed: total.failed + failed, requests: total.requests + requests })
        }
      }
    }
    const hook = totals.get('hook')
    if (hook !== undefined && isOfOneCaller(hook.failed, ofHook)) totals.delete('hook')
    return totals
  }
}

/**
 * Whether one caller explains the failures of the hook. The hook reads what users write, so a user
 * who finds a text that breaks it can make it fail at will. One further failure may be bad luck.
 */
function isOfOneCaller(failed: number, periods: readonly Period[]): boolean {
  const sums = new Map<string, number>()
  for (const [caller, count] of periods.flatMap(({ hookFailures }) => [...hookFailures]))
    sums.set(caller, (sums.get(caller) ?? 0) + count)
  return failed - Math.max(0, ...sums.values()) < 2
}

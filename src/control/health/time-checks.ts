import { exactDuration, timeUnits } from '@ringset/base'
import { type Case, type Check, type Facts, ofCluster, topic } from './check.ts'

const skewWarnMs = 1_000
const skewFailMs = 60_000
/**
 * The skew at which a clock is considered wrong. It is half of the one minute at which a leader
 * reports skew, but still too large to be measurement error.
 */
const wrongClockMs = 30_000
const useNtp = 'use NTP: messages and tokens contain the wall-clock time'

/** The pairs of clocks that definitely differ, the largest difference between nodes first. */
function skews({ nodes }: Facts) {
  // Each node read its clock at some time between the request and the response.
  const clocks = nodes.flatMap(({ id, status, receivedAtMs, sentAtMs }) => {
    if (!status?.wallMs || !receivedAtMs || !sentAtMs) return []
    const { wallMs } = status
    return { name: `node ${id}`, leastMs: wallMs - receivedAtMs, mostMs: wallMs - sentAtMs }
  })
  const compare = (fast: typeof clocks, slow: typeof clocks, minMs: number) =>
    fast
      .flatMap(a => slow.map(b => ({ ahead: a.name, behind: b.name, byMs: a.leastMs - b.mostMs })))
      .filter(({ byMs }) => byMs >= minMs)
      .sort((a, b) => b.byMs - a.byMs)
      .map(({ ahead, behind, byMs }) => {
        const text = `the clock of ${ahead} is ${roundedDown(byMs)} ahead of ${behind}`
        return { ahead, byMs, text, isSevere: fast === slow && byMs >= skewFailMs }
      })
  const own = [{ name: 'this computer', leastMs: 0, mostMs: 0 }]
  return [
    ...compare(clocks, clocks, skewWarnMs),
    ...compare(clocks, own, wrongClockMs),
    ...compare(own, clocks, wrongClockMs)
  ]
}

const worstSkew = (isSevere: boolean) => (facts: Facts) => {
  const [worst] = skews(facts)
  return ofCluster(worst?.isSevere === isSevere && worst.text)
}

const clocks = topic('clocks', {
  ClockDifference: {
    severity: 'warning',
    alertMinutes: 5,
    scope: 'observer',
    remedy: useNtp,
    find: worstSkew(false)
  },
  ClockWrong: { severity: 'degraded', alertMinutes: 5, remedy: useNtp, find: worstSkew(true) }
})

const deletion = topic('deletion', {
  DeletionPending: {
    severity: 'warning',
    alertMinutes: 0,
    remedy: [
      'if the lowered limit is a mistake, ',
      {
        words: 'run `ringset config rollback`',
        label: 'Roll it back',
        action: { do: 'cancel-deletion' }
      },
      ', or correct the configuration file and restart'
    ],
    find: ({ reports }) => {
      const all = reports.flatMap(({ routers }) => routers.flatMap(it => it.pendingDeletions))
      // The map keeps the last value for each key, which is the shortest time.
      const left = new Map(all.sort((a, b) => b.leftMs - a.leftMs).map(it => [it.what, it.leftMs]))
      return [...left].map(([what, ms]) => {
        return { subject: 'cluster', text: `${what} will be deleted in ${roundedDown(ms)}` }
      })
    }
  },
  DeletionPostponed: {
    severity: 'warning',
    alertMinutes: 0,
    remedy:
      'if a clock is wrong, correct it before `retention.graceMs` has passed; after that time, deletions catch up',
    find: postponedDeletions
  }
})

/**
 * Reports postponed deletions. A leader cannot tell an outage from a wrong clock, so this compares
 * its clock with those of other nodes.
 */
function postponedDeletions(facts: Facts): Case[] {
  const wrong = skews(facts).filter(({ byMs }) => byMs >= wrongClockMs)
  return facts.reports.flatMap(({ nodeId, routers }) =>
    routers.flatMap(({ set, clockAheadMs }) => {
      const cause =
        wrong.find(({ ahead }) => ahead === `node ${nodeId}`)?.text ??
        'it was stopped or restored, or all clocks were corrected'
      const text = `set ${set} deletes expired data ${roundedDown(clockAheadMs)} late, because ${cause}`
      return clockAheadMs > 0 ? { subject: set, text } : []
    })
  )
}

function roundedDown(ms: number): string {
  const unitMs = [timeUnits.d, timeUnits.h, timeUnits.m].find(one => ms >= 2 * one) ?? timeUnits.s
  return exactDuration(Math.max(Math.floor(ms / unitMs), 1) * unitMs)
}

/** Checks for clock skew and postponed deletions. */
export const timeChecks: Check[] = [clocks, deletion].flat()

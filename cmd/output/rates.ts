import { checksOf, type Health, healthOf } from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import { type ClusterStatus, clusterStatus, messageRates } from '@ringset/control/status'
import { nodeFeatures } from '@ringset/features/node'

/** The state of a cluster with the rates since the previous state. */
export interface Picture {
  readonly atMs: number
  readonly status: ClusterStatus
  readonly sample?: ClusterSample
  readonly health?: Health
  readonly perSecond: ReadonlyMap<string, SetRates>
  /** Each node's CPU usage in cores, keyed by node id. */
  readonly cores: ReadonlyMap<string, number>
}

export interface SetRates {
  /** New messages from any sender, counted in their home set. */
  readonly messages: number
  /** Messages acknowledged to clients. */
  readonly acks: number
  readonly pushes: number
  /** Entries committed to the router group's log. */
  readonly commits: number
}

const none: SetRates = { messages: 0, acks: 0, pushes: 0, commits: 0 }

/**
 * @param before the previous state. Rates are 0 if it is omitted, or if a process has restarted.
 */
export function pictureOf(sample: ClusterSample, before?: Picture): Picture {
  const status = clusterStatus(sample)
  const seconds = before === undefined ? 0 : (sample.atMs - before.atMs) / 1000
  const rate = (now: number, then: number | undefined): number =>
    seconds <= 0 || then === undefined ? 0 : Math.max(0, now - then) / seconds
  const perSecond = new Map<string, SetRates>()
  const messagesOf = messageRates(before?.sample ?? sample, sample)
  for (const { id, transfers, router } of status.sets) {
    const former = before?.status.sets.find(set => set.id === id)
    const sum = (field: 'acks' | 'pushes'): number => {
      const rates = transfers.map(transfer => {
        const then = former?.transfers.find(other => other.id === transfer.id)
        return rate(transfer[field], then?.[field])
      })
      return rates.reduce((total, rate) => total + rate, 0)
    }
    // Without a leader the commit index is unknown (0). The rate must not jump when the leader is
    // lost or returns.
    const commits = former?.router.commit ? rate(router.commit, former.router.commit) : 0
    const messages = messagesOf.get(id) ?? 0
    perSecond.set(id, { messages, acks: sum('acks'), pushes: sum('pushes'), commits })
  }
  const cores = new Map<string, number>()
  for (const { id, pid, cpuMicros } of status.nodes) {
    const then = before?.status.nodes.find(node => node.id === id && node.pid === pid)
    cores.set(id, rate(cpuMicros, then?.cpuMicros) / 1_000_000)
  }
  return {
    atMs: sample.atMs,
    status,
    sample,
    health: healthOf(sample, checksOf(nodeFeatures)),
    perSecond,
    cores
  }
}

/** The rates summed over all sets. */
export function totalRates({ perSecond }: Pick<Picture, 'perSecond'>): SetRates {
  return [...perSecond.values()].reduce(
    (sum, { messages, acks, pushes, commits }) => ({
      messages: sum.messages + messages,
      acks: sum.acks + acks,
      pushes: sum.pushes + pushes,
      commits: sum.commits + commits
    }),
    none
  )
}

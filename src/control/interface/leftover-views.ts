import type { NodeStatus } from './control-source.ts'

/** A leftover on one of the cluster's machines. `expiresAtMs` is 0 if it stays. */
type LeftoverView = NodeStatus['leftovers'][number] & { readonly host: string }

/** The leftovers that these nodes report. Nodes on one machine share a data directory. */
export function leftoversOf(reports: readonly NodeStatus[]): LeftoverView[] {
  const all = reports.flatMap(({ leftovers, peerAddress }) =>
    leftovers.map(one => ({ host: peerAddress.replace(/:\d+$/, ''), ...one }))
  )
  return [...new Map(all.map(one => [`${one.host}:${one.path}`, one])).values()]
}

import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type { ClusterControl, ResponseOf } from '@ringset/control/interface'
import type { RoutingTable } from '@ringset/routing-table'

/** A node's adoption of a routing table. */
export type Adoption = ResponseOf<'listTables'>['tables'][number] & { readonly node: string }

const pollMs = 250

/** The adoptions on all responsive nodes, oldest first. */
async function adoptions(control: ClusterControl, newerThan: (node: string) => number) {
  const { nodes } = await control.sample()
  const lists = nodes.map(async ({ id, status }): Promise<Adoption[]> => {
    if (status === undefined || status.epoch <= newerThan(id)) return []
    const asked = control.node(id).calls.listTables({ newerThan: newerThan(id) })
    const { tables } = await asked.catch(() => ({ tables: [] }))
    return tables.map(table => ({ ...table, node: id }))
  })
  return (await Promise.all(lists)).flat().sort((a, b) => a.epoch - b.epoch || a.atMs - b.atMs)
}

/**
 * An earlier table, from any node that has it. Throws EPOCH_NOT_KEPT.
 * @param epoch the epoch to fetch. Defaults to the newest stable table, which is the table from
 * before the last operation.
 */
export async function formerTable(control: ClusterControl, epoch?: number): Promise<RoutingTable> {
  const all = await adoptions(control, () => 0)
  const found = epoch === undefined ? beforeOperation(all) : all.find(kept => kept.epoch === epoch)
  if (found !== undefined) return await control.node(found.node).table(found.epoch)
  if (all.length === 0) return await control.any(node => node.table(epoch))
  const below = all.findLast(kept => kept.epoch < epoch!)?.epoch
  const above = all.find(kept => kept.epoch > epoch!)?.epoch
  const nearest = [below, above].filter(Boolean).join(' and ')
  throw new RingsetError(
    'EPOCH_NOT_KEPT',
    `no node has epoch ${epoch}; nearest available: ${nearest}`
  )
}

/**
 * Finds the newest stable table. A table can look stable on a partitioned node, so the other nodes
 * must agree.
 */
function beforeOperation(all: readonly Adoption[]): Adoption | undefined {
  const isStable = ({ epoch, wasStable }: Adoption): boolean => {
    if (!wasStable) return false
    const holders = all.filter(kept => kept.epoch === epoch)
    return 2 * holders.filter(kept => kept.wasStable).length >= holders.length
  }
  return all.findLast(isStable) ?? all[0]
}

/** Yields each adoption of a table newer than `epoch`, until the signal is aborted. */
export async function* watchAdoptions(
  control: ClusterControl,
  epoch: number,
  signal: AbortSignal
): AsyncGenerator<Adoption> {
  const seen = new Map<string, number>()
  while (!signal.aborted) {
    await pause(pollMs, signal)
    for (const adoption of await adoptions(control, node => seen.get(node) ?? epoch)) {
      seen.set(adoption.node, adoption.epoch)
      yield adoption
    }
  }
}

import type { ReplicaApi } from '@ringset/raft'
import { readChunk } from '@ringset/raft/storage'
import { createRowAudit } from '@ringset/router/rows'
import { arbiterGroup } from '../topology.ts'
import type { World } from '../world.ts'
import { SimFailure } from './invariants.ts'
import { isMember } from './member-watch.ts'
import { checkRowOwners } from './router-rows.ts'

type Node = World['nodes'][number]

/** The rows of one replica, as its snapshot contains them. */
export interface StoredRows {
  readonly nodeId: string
  readonly index: number
  readonly rows: ReadonlyMap<string, Buffer>
}

const namedRows = 3

/**
 * Compares all rows of all members of a group, as of the last entry that its leader has applied.
 * An earlier index is not comparable: each replica writes the messages of later entries at its own
 * time.
 * @returns false if a member has not stored that entry yet.
 * @throws SimFailure that names the first rows that differ.
 */
export function compareRows(world: World, group: string): boolean {
  const { membership, applied } = world.leadersOf(group)[0]!.api.status()
  const members = world.nodes.flatMap(node =>
    node.replicas
      .filter(replica => replica.group === group && isMember(membership, replica.replicaId))
      .map(({ api }) => storedRows(node, group, api))
  )
  if (members.some(({ index }) => index !== applied)) return false
  const [first, ...others] = members
  if (group !== arbiterGroup) {
    const view = world.nodes.find(({ retired }) => !retired)!.keeper.view()
    checkRowOwners(view, group, first!.rows.keys())
  }
  for (const other of others) {
    const differences = differencesOf(first!, other)
    if (differences.length === 0) continue
    const place = `${first!.nodeId} and ${other.nodeId} differ at ${group} ${applied}`
    const named = differences.slice(0, namedRows).join(', ')
    throw new SimFailure('rows', `${place} in ${differences.length} rows: ${named}`)
  }
  if (group !== arbiterGroup && world.invariants.falsified.size === 0) auditTimelines(group, first!)
  return true
}

/** Checks that a backup of these rows would not be reported as damaged. */
function auditTimelines(group: string, { rows }: StoredRows): void {
  const audit = createRowAudit()
  for (const key of [...rows.keys()].sort()) audit.addRow(key, rows.get(key)!)
  const [broken] = audit.finish().examples
  if (broken !== undefined)
    throw new SimFailure('rows', `in ${group}, ${JSON.stringify(broken.key)} is ${broken.fault}`)
}

export function storedRows({ nodeId, disk }: Node, group: string, api: ReplicaApi): StoredRows {
  disk.completeAll()
  // Open a snapshot to make the replica write the rows that it holds in memory.
  api.openSnapshot(opened => opened?.close())
  disk.completeAll()
  let rows = new Map<string, Buffer>()
  const source = disk.group(group).openSnapshot()
  source.next(Number.MAX_SAFE_INTEGER, ({ data }) => {
    rows = new Map(readChunk(data))
  })
  disk.completeAll()
  source.close()
  return { nodeId, index: source.meta.index, rows }
}

function differencesOf(a: StoredRows, b: StoredRows): string[] {
  const keys = [...new Set([...a.rows.keys(), ...b.rows.keys()])].sort()
  return keys.flatMap(key => {
    const inA = a.rows.get(key)
    const inB = b.rows.get(key)
    if (inA === undefined) return `only ${b.nodeId} has ${JSON.stringify(key)}`
    if (inB === undefined) return `only ${a.nodeId} has ${JSON.stringify(key)}`
    return inA.equals(inB) ? [] : `${JSON.stringify(key)} has two values`
  })
}

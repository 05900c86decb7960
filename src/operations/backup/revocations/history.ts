import { revocationsInRow, tableRow } from '@ringset/arbiter'
import { parseRecordKey } from '@ringset/protocol/packets/record-kinds.ts'
import { decodeValue, recordFields } from '@ringset/protocol/records/declaration.ts'
import type { RecordFields, RecordPlace } from '@ringset/protocol/revocations/record-permissions.ts'
import {
  type RevocationRecord,
  revocationRecords
} from '@ringset/protocol/revocations/revocations.ts'
import { isGroup, parseSession } from '@ringset/protocol/session.ts'
import { decodeRecord, slotRowName } from '@ringset/router/rows'
import { featureLevels, hasLevel } from '@ringset/routing-table/feature-level.ts'
import type { RoutingTable } from '@ringset/routing-table/table.ts'
import { detachedMachine } from '@ringset/server/node/backup/whole-log.ts'
import type { ResponseOf } from '@ringset/server/services/control/control-source.ts'

/** The revocation logs of a running cluster, of its data directories, or of a backup. */
export interface History {
  /** A human-readable description of where the history was read from. */
  readonly source: string
  readonly table: RoutingTable
  /** One log for each replica that was read. Replicas may lag, or may have diverged. */
  readonly logs: readonly (readonly RevocationRecord[])[]
  /** The last log index of each Raft group, keyed by set id. */
  readonly indexes: Readonly<Record<string, number>>
  /** Whether all Raft groups had started their revocation logs. */
  readonly isRecording: boolean
  /** Whether the history contains everything that the Raft groups had committed. */
  readonly isComplete: boolean
  /** Whether the cluster was running, and so may have revoked more since it was read. */
  readonly isRunning?: boolean | undefined
  /**
   * The backup time, if this history comes from a backup. The cluster kept running after that time.
   */
  readonly backupAtMs?: number | undefined
}

export interface GroupFacts {
  readonly createdAtMs: number
  readonly owner: string
  readonly hasInvitation: boolean
}

/** The history that is kept, with the access that it grants. */
export interface ChosenData extends History {
  /** The unexpired records that hold permissions. */
  readonly records: readonly (RecordPlace & { readonly value: NonNullable<RecordFields> })[]
  /** The groups that are not dissolved, by name. */
  readonly groups: ReadonlyMap<string, GroupFacts>
}

/** The rows of one replica for which `isAccessRow` holds. */
export interface ReplicaData {
  /** The set id, or an empty string for the arbiter group. */
  readonly set: string
  readonly lastIndex: number
  readonly rows: ReadonlyMap<string, Buffer>
}

/** Collects all pages of `readAccessRows`. */
export async function readPages(
  set: string,
  read: (after: string) => Promise<ResponseOf<'readAccessRows'>>
): Promise<ReplicaData> {
  const rows = new Map<string, Buffer>()
  for (let after = ''; ; ) {
    const { keys, values, next, lastIndex } = await read(after)
    for (const [i, key] of keys.entries())
      if (!rows.has(key)) rows.set(key, Buffer.from(values[i]!))
    if (next === '')
      return { set, lastIndex, rows: new Map([...rows].filter(row => row[1].length > 0)) }
    after = next
  }
}

export function historyOf(
  facts: Omit<History, 'logs' | 'indexes' | 'isRecording'>,
  replicas: readonly ReplicaData[]
): History {
  const ascending = replicas.toSorted((a, b) => a.lastIndex - b.lastIndex)
  const furthest = [...new Map(ascending.map(replica => [replica.set, replica])).values()]
  const hasStarted = ({ set, rows }: ReplicaData): boolean =>
    set === '' || detachedMachine().revocations.secrets(rows).length > 0
  return {
    ...facts,
    logs: replicas.map(logOf),
    indexes: Object.fromEntries(furthest.map(({ set, lastIndex }) => [set, lastIndex])),
    isRecording: hasLevel(facts.table, featureLevels.revocationLog) && furthest.every(hasStarted)
  }
}

export function chosenDataOf(history: History, replicas: readonly ReplicaData[]): ChosenData {
  const routers = replicas.filter(({ set }) => set !== '')
  const records = routers.flatMap(recordsIn).flatMap(({ dueAtMs, value, ...place }) => {
    const isWanted = place.collection !== revocationRecords.log.name && isUnexpired(dueAtMs)
    return isWanted ? { ...place, value: recordFields(revocationRecords.log, value) ?? {} } : []
  })
  // Several sets may have a copy of a group. Only its home has the invitation.
  const copies = routers.flatMap(groupsIn).sort((a, b) => a.version - b.version)
  const inviting = new Set(copies.flatMap(group => (group.hasInvitation ? group.name : [])))
  const groups = new Map<string, GroupFacts>()
  for (const { name, createdAtMs, owner, dissolved } of copies) {
    if (dissolved) groups.delete(name)
    else groups.set(name, { createdAtMs, owner, hasInvitation: inviting.has(name) })
  }
  return { ...history, records, groups }
}

/** @param untilMs the expiry time, or 0 for no expiry. */
export const isUnexpired = (untilMs: number): boolean => untilMs === 0 || untilMs > Date.now()

function logOf(replica: ReplicaData): RevocationRecord[] {
  const { log } = revocationRecords
  const encoded =
    replica.set === ''
      ? [...replica.rows]
          .flatMap(([key, row]) => (key === tableRow ? [] : revocationsInRow(row)))
          .map(json => Buffer.from(json))
      : recordsIn(replica).flatMap(({ collection, value }) =>
          collection === log.name ? [value] : []
        )
  return encoded.flatMap(value => decodeValue(log, value) ?? [])
}

function recordsIn({ rows }: ReplicaData) {
  return [...rows].flatMap(([rowKey, row]) => {
    if (slotRowName(rowKey).kind !== 'record') return []
    const { owner, key, value, dueAtMs } = decodeRecord(rowKey, row)
    return { owner, ...parseRecordKey(key), value, dueAtMs }
  })
}

function groupsIn({ rows }: ReplicaData) {
  const { groups } = detachedMachine()
  return [...rows.keys()].map(slotRowName).flatMap(({ slot, kind, id: session }) => {
    if (kind !== 'group-info' || !isGroup(session)) return []
    const { invite, inviteUntilMs } = groups.home(rows, { slot, session })
    const hasInvitation = invite !== '' && isUnexpired(inviteUntilMs)
    return {
      ...groups.info(rows, { slot, session }),
      name: parseSession(session).routingKey,
      hasInvitation
    }
  })
}

import { revocationsInRow, tableRow } from '@ringset/arbiter'
import { pagesAfter } from '@ringset/base/async'
import type { ResponseOf } from '@ringset/control/interface'
import { detachedMachine } from '@ringset/node'
import { isGroup, parseSession } from '@ringset/protocol'
import { parseRecordKey } from '@ringset/protocol/packets'
import {
  decodeValue,
  digestOf,
  keyIn,
  type RevocationRecord,
  recordFields,
  revocationRecords
} from '@ringset/protocol/records'
import type { RecordFields, RecordPlace } from '@ringset/protocol/server'
import { decodeRecord, slotRowName } from '@ringset/router/rows'
import { featureLevels, hasLevel, ownersOf, type RoutingTable } from '@ringset/routing-table'
import { BoundedLog } from './bounded-log.ts'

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
  /** The digest of the invitation code, if the group has a valid invitation. */
  readonly invitation: string | undefined
}

/** The history that is kept, with the access that it grants. */
export interface ChosenData extends History {
  /** The unexpired records that hold permissions or key stamps. */
  readonly records: readonly (RecordPlace & { readonly value: NonNullable<RecordFields> })[]
  /** The groups that are not dissolved, by name. */
  readonly groups: ReadonlyMap<string, GroupFacts>
}

/** The rows of one replica for which `isAccessRow` holds. */
export interface ReplicaData {
  /** The set id, or an empty string for the arbiter group. */
  readonly set: string
  readonly lastIndex: number
  /** Without the rows of the revocation log. */
  readonly rows: ReadonlyMap<string, Buffer>
  readonly log: readonly RevocationRecord[]
}

/** Collects a replica's rows, which should arrive in key order. */
export class ReplicaCollector {
  readonly #set: string
  readonly #rows = new Map<string, Buffer>()
  readonly #log: BoundedLog

  /** @param backupAtMs the time of the backup that is being restored, if there is one. */
  constructor(set: string, backupAtMs: number | undefined) {
    this.#set = set
    this.#log = new BoundedLog(backupAtMs)
  }

  add(key: string, row: Uint8Array): void {
    // Copy the row, because it may be a view that would keep a whole chunk in memory.
    const copy = Buffer.from(row)
    const encoded = this.#logRecordsIn(key, copy)
    if (encoded === undefined) this.#rows.set(key, copy)
    for (const value of encoded ?? []) {
      const record = decodeValue(revocationRecords.log, value)
      if (record !== undefined) this.#log.add(record)
    }
  }

  /** Returns undefined for a row that is not part of the revocation log. */
  #logRecordsIn(key: string, row: Buffer): Buffer[] | undefined {
    if (this.#set === '') {
      return key === tableRow ? undefined : revocationsInRow(row).map(json => Buffer.from(json))
    }
    if (slotRowName(key).kind !== 'record') return undefined
    const record = decodeRecord(key, row)
    return record.key.startsWith(keyIn(revocationRecords.log)) ? [record.value] : undefined
  }

  finish(lastIndex: number): ReplicaData {
    return { set: this.#set, lastIndex, rows: this.#rows, log: this.#log.finish() }
  }
}

/** Collects all pages of `readAccessRows`. */
export async function readPages(
  set: string,
  backupAtMs: number | undefined,
  read: (after: string) => Promise<ResponseOf<'readAccessRows'>>
): Promise<ReplicaData> {
  const collector = new ReplicaCollector(set, backupAtMs)
  // Only the first page has unapplied rows, which supersede the stored ones on any page.
  const firstKeys = new Set<string>()
  let isFirst = true
  let lastIndex = 0
  for await (const { keys, values, ...page } of pagesAfter(read, '')) {
    for (const [i, key] of keys.entries()) {
      if (!firstKeys.has(key) && values[i]!.length > 0) collector.add(key, values[i]!)
      if (isFirst) firstKeys.add(key)
    }
    isFirst = false
    lastIndex = page.lastIndex
  }
  return collector.finish(lastIndex)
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
    logs: replicas.map(({ log }) => log),
    indexes: Object.fromEntries(furthest.map(({ set, lastIndex }) => [set, lastIndex])),
    isRecording: hasLevel(facts.table, featureLevels.revocationLog) && furthest.every(hasStarted)
  }
}

/**
 * The router replicas, without their rows of slots that another set owns. Those are left over from
 * a move, or copied ahead of one, and may be stale. They count only if the owner was not read.
 */
function ownedRows(table: RoutingTable, replicas: readonly ReplicaData[]): ReplicaData[] {
  const owners = ownersOf(table.runs)
  const routers = replicas.filter(({ set }) => set !== '')
  const read = new Set(routers.map(({ set }) => set))
  return routers.map(replica => {
    const counts = (owner = '') => owner === replica.set || !read.has(owner)
    const rows = [...replica.rows].filter(([key]) => counts(owners[slotRowName(key).slot]))
    return { ...replica, rows: new Map(rows) }
  })
}

export function chosenDataOf(history: History, replicas: readonly ReplicaData[]): ChosenData {
  const routers = replicas.filter(({ set }) => set !== '')
  const owned = ownedRows(history.table, replicas)
  const records = owned.flatMap(recordsIn).flatMap(({ dueAtMs, isTask, value, ...place }) => {
    return isTask || isUnexpired(dueAtMs)
      ? { ...place, value: recordFields(revocationRecords.log, value) ?? {} }
      : []
  })
  // Several sets may have a copy of a group. Only its home has the invitation.
  const copies = routers.flatMap(groupsIn).sort((a, b) => a.version - b.version)
  const invitations = new Map(
    owned
      .flatMap(groupsIn)
      .flatMap(({ name, invitation }) => (invitation ? [[name, invitation] as const] : []))
  )
  const groups = new Map<string, GroupFacts>()
  for (const { name, createdAtMs, owner, dissolved } of copies) {
    if (dissolved) groups.delete(name)
    else groups.set(name, { createdAtMs, owner, invitation: invitations.get(name) })
  }
  return { ...history, records, groups }
}

/** @param untilMs the expiry time, or 0 for no expiry. */
export const isUnexpired = (untilMs: number): boolean => untilMs === 0 || untilMs > Date.now()

/** The banned users in these rows, each with the wall-clock time of the ban. */
export function bansIn(
  table: RoutingTable,
  replicas: readonly ReplicaData[]
): { uid: string; sinceMs: number }[] {
  const { access } = detachedMachine()
  return ownedRows(table, replicas).flatMap(({ rows }) =>
    [...rows.keys()].map(slotRowName).flatMap(({ slot, kind, id: uid }) => {
      const sinceMs = kind === 'access' ? access.bannedSinceMs(rows, slot, uid) : 0
      return sinceMs > 0 ? { uid, sinceMs } : []
    })
  )
}

function recordsIn({ rows }: ReplicaData) {
  return [...rows].flatMap(([rowKey, row]) => {
    if (slotRowName(rowKey).kind !== 'record') return []
    const { owner, key, value, dueAtMs, isTask } = decodeRecord(rowKey, row)
    return { owner, ...parseRecordKey(key), value, dueAtMs, isTask }
  })
}

function groupsIn({ rows }: ReplicaData) {
  const { groups } = detachedMachine()
  return [...rows.keys()].map(slotRowName).flatMap(({ slot, kind, id: session }) => {
    if (kind !== 'group-info' || !isGroup(session)) return []
    const { invite, inviteUntilMs } = groups.home(rows, { slot, session })
    const invitation = invite !== '' && isUnexpired(inviteUntilMs) ? digestOf(invite) : undefined
    return {
      ...groups.info(rows, { slot, session }),
      name: parseSession(session).routingKey,
      invitation
    }
  })
}

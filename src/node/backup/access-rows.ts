/*
 * Reads what revocation replay needs from one replica: its revocation log, and the rows that hold
 * credentials and bans. Nodes use it for running replicas, and the CLI for data directories.
 */

import { ArbiterMachine, revocationRows, tableRow } from '@ringset/arbiter'
import type { ResponseOf } from '@ringset/control/interface'
import { revocationRecords } from '@ringset/protocol/records'
import { collections, holdsPermissions } from '@ringset/protocol/server'
import type { ReplicaStore, RowPage } from '@ringset/raft'
import { recordSeparator, revocationLogRow } from '@ringset/router/rows'
import { applyTail, detachedMachine } from './whole-log.ts'

const readBytes = 64 * 1024
const readsPerPage = 64
/** Sorts after all keys. */
const keysEnd = '\x7f'
/** The relevant kinds of router rows, in key order. */
const routerKinds = ['access', 'group-home', 'group-info', 'record', revocationLogRow]

const stamped = new Set(collections.flatMap(({ name, keyStamps }) => (keyStamps ? name : [])))

/** A replica whose rows reflect the entries of `store` up to `applied`. */
export interface ReplicaRows {
  /** The set id, or an empty string for the arbiter group. */
  readonly set: string
  readonly store: ReplicaStore
  readonly applied: number
  readonly getRow: ReplicaStore['getState']
  readonly readRows: ReplicaStore['readRange']
}

/** @param set the set id, or an empty string for the arbiter group. */
export function isAccessRow(set: string, key: string): boolean {
  if (set === '') return key === tableRow || key.startsWith(`${revocationRows.name}/`)
  const kind = key.split('/', 2)[1]!
  if (kind !== 'record') return routerKinds.includes(kind)
  const collection = key.split(recordSeparator)[1]!.split('/')[1]!
  return (
    collection === revocationRecords.log.name ||
    holdsPermissions(collection) ||
    stamped.has(collection)
  )
}

/**
 * Reads a page. If a key occurs twice, the first value wins. An empty value marks a deleted row.
 */
export async function readAccessRows(
  replica: ReplicaRows,
  after: string
): Promise<ResponseOf<'readAccessRows'>> {
  const { set, store } = replica
  const lastIndex = store.lastIndex()
  const rows: RowPage['rows'][number][] = after === '' ? [...unappliedRows(replica)] : []
  let next = after
  for (let reads = 0; reads < readsPerPage; reads++) {
    const range = { after: next, before: keysEnd, maxBytes: readBytes, isContinued: next !== '' }
    const page = await new Promise<RowPage>(done => replica.readRows(range, done))
    rows.push(...page.rows)
    next = page.more ? skipUnwanted(set, page.rows.at(-1)![0]) : ''
    if (next === '') break
  }
  const wanted = rows.filter(([key]) => isAccessRow(set, key))
  return { keys: wanted.map(row => row[0]), values: wanted.map(row => row[1]), next, lastIndex }
}

/** Returns the key at which a scan should continue in order to skip the messages. */
function skipUnwanted(set: string, key: string): string {
  const [prefix, kind = ''] = key.split('/', 2)
  if (set === '' || routerKinds.includes(kind)) return key
  // A scan excludes its lower bound, and the key of a group-wide row may have no id.
  const bounds = routerKinds.map(wanted => `${prefix}/${wanted}`)
  const next = bounds.find(bound => `${bound}/` > key)?.slice(0, -1) ?? `${prefix}0`
  return next > key ? next : key
}

/**
 * The rows that the rest of the log would change. A replica may not know that its last entries were
 * committed and acknowledged.
 */
function unappliedRows({ set, store, applied, getRow }: ReplicaRows): Map<string, Buffer> {
  const machine = set === '' ? new ArbiterMachine() : detachedMachine()
  const changed = applyTail(store, applied + 1, machine, getRow)
  return new Map([...changed].map(([key, value = Buffer.alloc(0)]) => [key, value]))
}

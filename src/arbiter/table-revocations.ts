/* The arbiters' part of the revocation log (protocol/revocations/revocations.ts). */

import { list, struct, text, uint, type ValueOf } from '@ringset/base/encoding'
import { recordLimits } from '@ringset/protocol/packets'
import {
  type AccessChange,
  granted,
  listChanges,
  type RevocationRecord,
  revocationKeepMs,
  revoked
} from '@ringset/protocol/records'
import type { Rows } from '@ringset/raft'
import { decodeRow, decodeStored, encodeRow } from '@ringset/raft'
import { findTenant, type RoutingTable } from '@ringset/routing-table'
import { keyIdOf, type LeakedKey } from '@ringset/routing-table/access'
import type { AccessCommand, Suspension } from './access-commands.ts'

/** JSON-encoded revocation records, and the leader's wall clock when it proposed them. */
export const loggedRevocations = struct({
  atMs: uint(),
  records: list(text(recordLimits.valueBytes))
})
export type LoggedRevocations = ValueOf<typeof loggedRevocations>

/** The revocation log is stored as a queue of numbered rows. */
export const revocationRows = { name: 'revocation', version: 1, codec: loggedRevocations } as const
const queueRow = {
  name: 'revocation-queue',
  version: 1,
  codec: struct({ first: uint(), next: uint(), sequence: uint() })
} as const

/** Returns the JSON-encoded records in a queue row. */
export const revocationsInRow = (row: Buffer): string[] => decodeRow(revocationRows, row).records

const rowKey = (number: number): string => `${revocationRows.name}/${number}`

function queueIn(getRow: Rows['get']): ValueOf<typeof queueRow.codec> {
  const row = getRow(queueRow.name)
  return row ? decodeStored(queueRow, queueRow.name, row) : { first: 0, next: 0, sequence: 0 }
}

/** Appends records, and deletes the expired ones. */
export function appendRevocations(logged: LoggedRevocations, rows: Rows): void {
  let { first, next, sequence } = queueIn(key => rows.get(key))
  const hasExpired = (key: string): boolean => {
    const row = rows.get(key)
    return !row || decodeStored(revocationRows, key, row).atMs + revocationKeepMs < logged.atMs
  }
  while (first < next && hasExpired(rowKey(first))) rows.delete(rowKey(first++))
  rows.put(rowKey(next), encodeRow(revocationRows, logged))
  sequence = Math.max(logged.atMs, sequence + 1)
  rows.put(queueRow.name, encodeRow(queueRow, { first, next: next + 1, sequence }))
}

/** Builds the revocation records for the next log entry. No other entry may be in flight. */
export function stamped(
  changes: readonly AccessChange[],
  { atMs, branch }: Pick<RevocationRecord, 'atMs' | 'branch'>,
  getRow: Rows['get']
): LoggedRevocations {
  const sequence = Math.max(atMs, queueIn(getRow).sequence + 1)
  return { atMs, records: changes.map(one => JSON.stringify({ ...one, atMs, sequence, branch })) }
}

/** @param scopes the new scopes of the key; undefined if it is being revoked. */
export function keyChanges(
  table: RoutingTable,
  hash: string,
  scopes?: readonly string[]
): AccessChange[] {
  const key = table.apiKeys?.find(one => one.hash === hash)
  if (key === undefined) return []
  if (scopes === undefined) return [{ kind: 'apiKey', name: key.name, subject: hash, ...revoked }]
  const subjects = (all: readonly string[]): string[] => all.map(scope => `${hash} ${scope}`)
  return listChanges({ kind: 'keyScope', name: key.name }, subjects(key.scopes), subjects(scopes))
}

export function leakChanges(
  table: RoutingTable,
  name: string,
  { id, sinceMs }: LeakedKey
): AccessChange[] {
  const hash = table.apiKeys?.find(key => keyIdOf(key.hash) === id)?.hash ?? ''
  const leak = { kind: 'leakedKey', name, subject: `${id} ${sinceMs}`, ...revoked } as const
  return [...keyChanges(table, hash), leak]
}

export function signOutChanges(
  table: RoutingTable,
  request: AccessCommand,
  beforeMs: number
): AccessChange[] {
  if (request.type !== 'signOut') return []
  const name = findTenant(table, request.tenant ?? '')?.prefix ?? ''
  return [{ kind: 'cutoff', name, subject: `${beforeMs}`, ...revoked }]
}

export function suspensionChange({ tenant, isSuspended }: Suspension): AccessChange {
  const levels = isSuspended ? revoked : granted
  return { kind: 'suspension', name: tenant.id, subject: tenant.prefix, ...levels }
}

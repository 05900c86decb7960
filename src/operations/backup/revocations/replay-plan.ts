/*
 * What `ringset restore` and `ringset recover` do before they admit users. This file does no I/O.
 *
 * The recorded revocations that the chosen history lacks are replayed. For a period that no log
 * covers, the plan fails closed: it invalidates what users can easily replace, namely sign-ins and
 * single-use links, and lists the remaining credentials for the operator.
 */

import { getOrInsert } from '@ringset/base/collections'
import { noOwner } from '@ringset/protocol/packets'
import {
  type AccessChange,
  type Account,
  accessLists,
  accountRecords,
  isWildcard,
  permissionOf,
  type RevocationRecord,
  revocationKeepMs,
  revoked,
  voidLink
} from '@ringset/protocol/records'
import { permissionsIn } from '@ringset/protocol/server'
import { ancestorsOf, familyOf, modeOf, type RoutingTable, tenantOf } from '@ringset/routing-table'
import { backupMarginMs } from './bounded-log.ts'
import type { ChosenData, History } from './history.ts'
import { isDeletion, type MissedRevocations, missedRevocations } from './missed-revocations.ts'
import { type Held, itemsOf, remainingAccess, ruleOf } from './remaining-access.ts'

/** The operator's choices for a revocation replay. */
export interface ReplayChoices {
  /** The wall-clock cut-off time. Later records are not replayed. */
  readonly untilMs?: number | undefined
  /** Whether the changes for which `isDeletion` holds are replayed. */
  readonly deletions?: 'replay' | 'skip' | undefined
  /**
   * If true, the sources may have been forged, so they are not trusted to be complete for any
   * period.
   */
  readonly isBreakIn?: boolean | undefined
  /**
   * Selects the users whose passwords are deleted as a precaution. After a break-in, the default is
   * `all` if the plan is blind, and otherwise `administrators`.
   */
  readonly resetPasswords?: 'administrators' | 'all' | undefined
}

/** A period whose revocations are unknown. `sinceMs` is missing if its start is unknown too. */
export interface Gap {
  readonly sinceMs?: number | undefined
  readonly reason: string
}

export interface ReplayInput extends ReplayChoices {
  readonly chosen: ChosenData
  readonly sources: readonly History[]
  readonly gap: Gap | undefined
  /**
   * True after a break-in, if the sources do not cover all the time since the backup. Any
   * credential may then have been revoked in response to the intruder.
   */
  readonly isBlind: boolean
  /** Whether the data stored under `name` was rolled back. Pass undefined for the routing table. */
  hasReverted(name: string | undefined): boolean
  /** Whether the data of all users has reverted, not only that of some sets. */
  readonly affectsAll: boolean
  /** The known values of `accessLists`. */
  readonly lists: ReadonlyMap<string, unknown>
}

export interface ReplayPlan extends MissedRevocations {
  readonly gap: Gap | undefined
  /** The records in `due` that may change the chosen history. */
  readonly effective: readonly RevocationRecord[]
  /** Credentials that are deleted without a record, because of the gap or on request. */
  readonly precautions: readonly AccessChange[]
  /** Whether all earlier sign-ins in the reverted data are invalidated. */
  readonly voidsSignIns: boolean
  /** Whether the data of all users has reverted, not only that of some sets. */
  readonly affectsAll: boolean
  /** The groups that lose their owner. */
  readonly ownerless: readonly string[]
  /** The users who cannot sign in until they get a new link. */
  readonly needLinks: readonly string[]
  /** Whether all credentials are revoked as a precaution: see `ReplayInput.isBlind`. */
  readonly isBlind: boolean
  /** The credentials and roles that work afterwards, by kind. */
  readonly remaining: Readonly<Record<string, readonly string[]>>
  /** The settings and tenants that differ in a source. The replay does not change them. */
  readonly differences: readonly string[]
}

export function planOf(input: ReplayInput): ReplayPlan {
  const { chosen, sources, gap, untilMs, isBreakIn } = input
  const sinceMs = Date.now() - revocationKeepMs
  const missed = missedRevocations(
    chosen.logs,
    sources.flatMap(({ logs }) => logs),
    { sinceMs, untilMs, isBreakIn }
  )
  const held = chosen.records.flatMap(record =>
    permissionsIn(record, record.value).map(permission => ({ ...permission, record }))
  )
  const mayApply = applicability(chosen, held)
  const expand = expansion(chosen, held)
  const due = missed.due.flatMap(expand)
  const effective = due.filter(mayApply)
  const reverted = held.filter(({ name }) => input.hasReverted(name))
  const precautions = [
    ...reverted
      .filter(one => isPrecaution(one, input))
      .map(({ kind, name, subject, place }) => ({ kind, name, subject, place, ...revoked })),
    ...(input.isBlind ? keysAndInvitations(input) : [])
  ]
  const changes = [...effective, ...precautions]
  // An interrupted run may have taken the role away already.
  const isOfOwner = ({ kind, name, subject }: AccessChange): boolean =>
    kind === 'membership' && [subject, noOwner].includes(chosen.groups.get(name)!.owner)
  const isKnown = (prefix: string) => (tenantOf(prefix, chosen.table)?.prefix ?? '') === prefix
  const voidsSignIns =
    gap !== undefined ||
    effective.some(({ kind, name }) => kind === 'cutoff' && !isKnown(name)) ||
    // An identity provider accepts only the newest refresh token of a sign-in.
    reverted.some(({ kind, record }) => kind === 'role' && record.value.provider !== undefined)
  return {
    ...missed,
    due,
    declined: missed.declined.flatMap(expand).filter(mayApply),
    gap,
    isBlind: input.isBlind,
    effective,
    precautions,
    affectsAll: input.affectsAll,
    voidsSignIns,
    ownerless: [...new Set(effective.filter(isOfOwner).map(({ name }) => name))],
    needLinks: usersWithoutPassword(held, changes),
    remaining: remainingAccess(input, held, changes, voidsSignIns),
    differences: [...new Set(sources.flatMap(({ table }) => differences(chosen.table, table)))]
  }
}

/**
 * Returns the period after a backup that the sources do not cover. There is no gap only if the
 * sources include the final state of the backup's cluster and of each known successor.
 */
export function gapAfter(
  backup: History,
  sources: readonly History[],
  { untilMs, isBreakIn }: ReplayChoices
): Gap | undefined {
  const { table, backupAtMs: sinceMs = 0 } = backup
  if (isBreakIn) return { sinceMs, reason: 'an intruder may have tampered with them' }
  if (!backup.isRecording) return { sinceMs, reason: 'the backup predates cluster version 4.0' }
  if (sinceMs < Date.now() - revocationKeepMs)
    return { sinceMs, reason: 'their records have expired' }
  if (table.closure !== undefined || modeOf(table) !== 'production') {
    return { reason: 'the backup is of a cluster that was not serving in production' }
  }
  const isVoided = (of: RoutingTable) =>
    of.cutoffs?.some(one => one.isVoid && one.beforeMs > sinceMs)
  if (sources.some(({ table }) => isVoided(table))) {
    return { sinceMs, reason: 'a later recovery may have lost some revocations' }
  }
  const statesOf = (id: string) => [backup, ...sources].filter(one => one.table.clusterId === id)
  const isBehind = (one: History, other: History): boolean =>
    Object.entries(other.indexes).some(([set, index]) => (one.indexes[set] ?? index) < index)
  const isLast = (one: History): boolean =>
    one.isComplete &&
    one.backupAtMs === undefined &&
    !statesOf(one.table.clusterId).some(other => isBehind(one, other))
  const lasts = [...new Set([backup, ...sources].flatMap(({ table }) => familyOf(table)))]
    .filter(id => !ancestorsOf(table).includes(id))
    .map(id => statesOf(id).find(isLast)?.table)
  if (lasts.includes(undefined) || lasts.every(last => modeOf(last!) === 'replaced')) {
    const coveredMs = Math.max(...statesOf(table.clusterId).map(one => one.backupAtMs ?? 0))
    return {
      sinceMs: Math.min(coveredMs, untilMs ?? Infinity),
      reason: 'the last state of the former cluster is missing'
    }
  }
  return untilMs === undefined ? undefined : { sinceMs: untilMs, reason: 'that is the cut-off' }
}

/**
 * Returns a function that replaces a wildcard record by one record for each matching secret, and
 * adds to a sign-out the secrets that it revokes. A secret from an earlier version does not record
 * its age, so the sign-out alone would not end it.
 */
function expansion({ groups }: ChosenData, held: readonly Held[]) {
  const byName = new Map<string, Held[]>()
  for (const one of held) getOrInsert(byName, one.name, () => []).push(one)
  const secretsOf = (record: RevocationRecord, isRevoked: (one: Held) => boolean) =>
    (byName.get(record.name) ?? [])
      .filter(isRevoked)
      .map(({ kind, subject, place }) => ({ ...record, kind, subject, place }))
  return (record: RevocationRecord): RevocationRecord[] => {
    const { kind, name, place, atMs } = record
    if (kind === 'signOut') {
      const subject = isWildcard(record) ? `${atMs + 1}` : record.subject
      const isOlder = (one: Held): boolean => {
        const field = ruleOf(one)?.notBeforeField
        return field !== undefined && Number(one.record.value[field] ?? 0) < Number(subject)
      }
      return [{ ...record, subject }, ...secretsOf({ ...record, ...revoked }, isOlder)]
    }
    if (!isWildcard(record)) return [record]
    if (kind === 'invitation') return [{ ...record, subject: groups.get(name)?.invitation ?? '' }]
    return secretsOf(
      record,
      one => one.place?.collection === place?.collection && one.place?.path === place?.path
    )
  }
}

/** Revokes the credentials that are not stored in records. */
function keysAndInvitations({ chosen: { table, groups }, lists }: ReplayInput): AccessChange[] {
  const webhooks = 'events.webhooks'
  return [
    ...(table.apiKeys ?? []).map(
      ({ name, hash }) => ({ kind: 'apiKey', name, subject: hash }) as const
    ),
    ...itemsOf(lists, webhooks).map(
      subject => ({ kind: 'listed', name: webhooks, subject }) as const
    ),
    ...[...groups].flatMap(([name, { invitation: subject, createdAtMs }]) =>
      subject === undefined ? [] : ({ kind: 'invitation', name, subject, createdAtMs } as const)
    )
  ].map(permission => ({ ...permission, ...revoked }))
}

/** Returns a filter for the changes that have an effect, judging by the rows that were read. */
function applicability({ table, groups, logs, backupAtMs }: ChosenData, held: readonly Held[]) {
  const levels = new Map(held.map(permission => [permissionOf(permission), permission.level]))
  const deleted = new Set(
    logs
      .flat()
      .filter(one => isDeletion(one) && !one.isDeclined)
      .map(permissionOf)
  )
  return (change: AccessChange): boolean => {
    const { kind, name, subject, createdAtMs, to } = change
    // A message can be edited again, so an earlier record settles nothing.
    if (kind === 'edit') return createdAtMs! < (backupAtMs ?? Infinity) + backupMarginMs
    if (isDeletion(change) && deleted.has(permissionOf(change))) return false
    if (['membership', 'invitation', 'dissolution'].includes(kind)) {
      return groups.get(name)?.createdAtMs === createdAtMs
    }
    if (['credential', 'linkUses', 'renewal', 'role'].includes(kind)) {
      return to < (levels.get(permissionOf(change)) ?? to)
    }
    const isOfKey = kind === 'apiKey' || kind === 'keyScope'
    return !isOfKey || (table.apiKeys ?? []).some(({ hash }) => subject.startsWith(hash))
  }
}

function isPrecaution({ name, place, record }: Held, input: ReplayInput): boolean {
  const { gap, isBreakIn, isBlind, lists } = input
  const { resetPasswords = isBlind ? 'all' : isBreakIn ? 'administrators' : undefined } = input
  const { role, link, limit, used } = record.value as Account
  if (place?.path === 'passwordHash') {
    const isListed = () => accessLists.some(list => itemsOf(lists, list).includes(name))
    return (
      resetPasswords === 'all' || (resetPasswords !== undefined && (role !== 'none' || isListed()))
    )
  }
  if (gap === undefined || place === undefined) return false
  if (isBlind && ruleOf({ place })?.isStandalone) return true
  if (place.path === 'link.hash') return link!.expiresAtMs > Date.now()
  return place.collection === accountRecords.ticket.name || Number(limit) - Number(used) === 1
}

function usersWithoutPassword(held: readonly Held[], changes: readonly AccessChange[]): string[] {
  const lost = new Set(changes.map(permissionOf))
  const lockedOut = new Set(
    changes.flatMap(({ kind, name }) => (kind === 'ban' || kind === 'deactivation' ? name : []))
  )
  const keepFactors = new Set(
    held.flatMap(one =>
      one.place?.path === 'factors' && !lost.has(permissionOf(one)) ? one.name : []
    )
  )
  const users = held.flatMap(one => {
    const { name, place, record } = one
    if (place?.collection !== accountRecords.account.name || lockedOut.has(name)) return []
    // An interrupted run may have deleted the password already.
    if ((record.value as Account).link?.hash === voidLink.hash) return name
    const isMinor =
      place.path === 'factorSecrets.recovery' || (place.path === 'factors' && keepFactors.has(name))
    return lost.has(permissionOf(one)) && !isMinor ? name : []
  })
  return [...new Set(users)].sort()
}

function differences(own: RoutingTable, other: RoutingTable): string[] {
  const valuesOf = ({ settings, tenants }: RoutingTable) =>
    new Map([
      ...(settings?.values ?? []).map(({ name, json }) => [name, json] as const),
      ...tenants.map(({ id, prefix }) => [`tenant ${id}`, `prefix ${prefix}`] as const)
    ])
  const [kept, lost] = [valuesOf(own), valuesOf(other)]
  return [...new Set([...kept.keys(), ...lost.keys()])]
    .filter(name => kept.get(name) !== lost.get(name))
    .map(
      name => `${name}: ${kept.get(name) ?? 'not set'} instead of ${lost.get(name) ?? 'not set'}`
    )
}

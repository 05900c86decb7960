/*
 * The plan of `ringset open`.
 *
 * Data that has gone back in time grants access that was ended since. No store of revocations can
 * prevent that, because it would go back too. So the data stays closed until it was compared with
 * the newest state that survives. An access continues only if both grant it. Nothing is copied
 * that grants access, because the newer state may be the work of an intruder.
 *
 * For a time that no state covers, the plan fails closed: it voids what users can easily replace,
 * which are sign-ins and single-use links, and lists the rest for the operator.
 *
 * This file and the `ended-*` files do no I/O. open-cluster.ts reads the states and runs the plan.
 */

import { accountRecords, voidLink } from '@ringset/core/protocol/records/account-records.ts'
import type { CollectionFormat } from '@ringset/core/protocol/records/declaration.ts'
import type { AuditEntry } from '@ringset/core/protocol/records/operator-records.ts'
import type { Revocation } from '@ringset/core/protocol/records/revocations.ts'
import { teamRecords } from '@ringset/core/protocol/records/team-records.ts'
import { isClosed } from '@ringset/core/protocol/table/access/access-rules.ts'
import { modeOf } from '@ringset/core/protocol/table/lineage.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import type { Comparison, Ending } from './comparison.ts'
import {
  closedGroups,
  endedInGroups,
  endedInRooms,
  missedExclusions,
  missedRecalls,
  reinstatedOwners
} from './ended-conversations.ts'
import {
  accessSettings,
  changedSettings,
  endedInTable,
  hasOtherCutoffs,
  itemName,
  itemsOf,
  lostIsolation,
  type SettingValues
} from './ended-in-table.ts'
import {
  endedAccounts,
  endedOnDevices,
  endedTeamLinks,
  lockedAccount,
  revokedTeamLink,
  voidedLink,
  voidLinkAction
} from './ended-secrets.ts'
import { auditedEndings, deactivatedElsewhere, endedUsers, lostGrants } from './ended-users.ts'
import { lostRestrictions, privacyChoices } from './privacy-choices.ts'
import { auditCollections, type Found, type SetState } from './set-state.ts'

/** Whose passwords the operator deletes as a precaution. */
export type PasswordReset = 'administrators' | 'all'

export interface OpeningPlan {
  /** Missing if a state covers all the time up to now. `sinceMs` is missing if it is unknown. */
  readonly gap: { readonly sinceMs: number | undefined } | undefined
  readonly voidsSignIns: boolean
  /** In the order of their execution. */
  readonly endings: readonly Ending[]
  /** What was ended after the time that the operator has given, and so works again. */
  readonly omitted: readonly Ending[]
  /** The entries that only the abandoned audit log has. */
  readonly auditEntries: readonly AuditEntry[]
  /** The users who cannot sign in until they get a new link. */
  readonly needLinks: readonly string[]
  /** By their kind: the keys, administrators and links that work after the opening. */
  readonly valid: Readonly<Record<string, readonly string[]>>
  /** By the reason: users whom a newer state admits, and who stay locked out. */
  readonly lockedOut: Readonly<Record<string, readonly string[]>>
  /** A newer state has another cluster secret, so the present one may have been retired. */
  readonly hasOtherSecret: boolean
  /** See `changedSettings`. */
  readonly changedSettings: readonly string[]
}

/** How a feature's collections with `grantsAccess` take part in the plan. */
export interface FeatureAccess {
  /** The accesses that the closed data grants, and that a newer state has ended. */
  ended(comparison: Comparison): Iterable<Ending>
  /**
   * Its part of `OpeningPlan.valid`.
   * @param after the records of a collection as they are after the plan has run.
   * @param isActive false if the owner of a record is then banned, deactivated or erased.
   */
  valid(
    after: <T>(collection: CollectionFormat<T>) => Found<T>[],
    isActive: (record: Found<unknown>) => boolean
  ): OpeningPlan['valid']
}

/** @param settings those that are in force in the closed cluster. */
export function planOpening(
  comparison: Comparison,
  settings: SettingValues,
  features: readonly FeatureAccess[],
  reset?: PasswordReset
): OpeningPlan {
  const gap = gapOf(comparison)
  const descendants = comparison.withDescendants()
  const ownAudit = auditLogOf([...comparison.present.sets.values()])
  const auditEntries = [...auditLogOf(comparison.newerSets).values()].filter(
    ({ id }) => !ownAudit.has(id)
  )
  // A state with a later clock need not contain an earlier one, so the revocations of each count.
  const inEach = (find: (one: Comparison) => Iterable<Ending>): Ending[] =>
    comparison.separately().flatMap(one => [...find(one)])
  // Recalls and choices come first, because a ban or the end of a group could prevent them.
  const found = [
    ...missedRecalls(comparison),
    ...lostRestrictions(comparison),
    ...inEach(privacyChoices),
    ...inEach(endedInGroups),
    ...inEach(missedExclusions),
    ...inEach(endedInRooms),
    ...endedInTable(comparison, settings),
    ...lostIsolation(descendants, settings),
    ...inEach(endedTeamLinks),
    ...features.flatMap(({ ended }) => inEach(ended)),
    ...inEach(endedAccounts),
    ...(gap ? voidedLinks(comparison) : inEach(endedOnDevices)),
    ...resetPasswords(comparison, settings, reset),
    ...inEach(endedUsers),
    ...(gap
      ? auditedEndings(comparison, [
          ...ownAudit.values(),
          ...auditLogOf(descendants.newerSets).values()
        ])
      : []),
    ...(gap ? deactivatedElsewhere(comparison) : [])
  ]
  const isOmitted = ({ atMs = 0 }: Ending): boolean => atMs > comparison.untilMs
  const endings = found.filter(ending => !isOmitted(ending))
  const listed = new Set(endings.map(lineOf))
  const lockedOut = namesWith(endings, 'ban', 'deactivate', 'erase')
  const withoutLink = endings.flatMap(({ action, subject }) =>
    action === voidLinkAction ? subject : []
  )
  // An earlier attempt may have locked accounts, and ended before it wrote their links.
  const lockedEarlier = comparison
    .closedRecords(accountRecords.account)
    .flatMap(({ owner, value }) =>
      value.link?.hash === voidLink.hash && value.passwordHash === undefined ? owner : []
    )
  return {
    gap,
    voidsSignIns: gap !== undefined || hasOtherCutoffs(comparison),
    endings,
    omitted: found.filter(ending => isOmitted(ending) && !listed.has(lineOf(ending))),
    auditEntries,
    needLinks: [
      ...new Set([...namesWith(endings, 'lockAccount'), ...withoutLink, ...lockedEarlier])
    ].filter(uid => !lockedOut.has(uid) && !isBanned(comparison, uid)),
    valid: validAfter(comparison, settings, features, endings),
    lockedOut: lostGrants(descendants),
    hasOtherSecret: comparison.newer.some(
      ({ secretFingerprint }) =>
        secretFingerprint !== undefined &&
        secretFingerprint !== comparison.present.secretFingerprint
    ),
    changedSettings: changedSettings(descendants)
  }
}

const lineOf = ({ action, subject }: Ending): string => `${action} ${subject}`

function gapOf(comparison: Comparison): OpeningPlan['gap'] {
  const { present, newer, untilMs } = comparison
  const { sinceMs } = present.table.closure!
  // Nothing proves that the remains of a lost set are complete.
  if (!isClosed(present.table)) return { sinceMs }
  // Another attempt to restore has a late clock, but lacks the same revocations.
  const continuesHistory = (table: RoutingTable): boolean =>
    table.closure === undefined &&
    (table.clusterId === present.table.origin?.clusterId || modeOf(table) !== 'trial')
  const best = comparison
    .withDescendants()
    .newer.find(({ isComplete, table }) => isComplete && continuesHistory(table))
  if (best === undefined) return { sinceMs }
  const fromBestOn = newer.slice(0, newer.indexOf(best) + 1)
  const isCovered =
    fromBestOn.every(state => state.isComplete && state.isLatest) &&
    untilMs === Number.POSITIVE_INFINITY
  return isCovered ? undefined : { sinceMs: Math.max(Math.min(best.atMs, untilMs), sinceMs ?? 0) }
}

function auditLogOf(sets: readonly SetState[]): Map<string, AuditEntry> {
  const entries = sets.flatMap(set =>
    auditCollections.flatMap(log => set.records(log).map(({ value }) => value))
  )
  return new Map(
    entries.sort((a, b) => a.updatedAtMs - b.updatedAtMs).map(entry => [entry.id, entry])
  )
}

function* voidedLinks(comparison: Comparison): Generator<Ending> {
  for (const found of comparison.closedRecords(accountRecords.account)) {
    if ((found.value.link?.expiresAtMs ?? 0) > comparison.present.atMs)
      yield* voidedLink(comparison, found)
  }
  for (const found of comparison.closedRecords(teamRecords.link)) {
    if (found.value.limit - found.value.used === 1) yield revokedTeamLink(found)
  }
}

function* resetPasswords(
  comparison: Comparison,
  settings: SettingValues,
  reset?: PasswordReset
): Generator<Ending> {
  if (reset === undefined) return
  const listed = [
    ...itemsOf(settings, 'entry.administrators'),
    ...itemsOf(settings, 'entry.viewers')
  ]
  for (const { owner, value } of comparison.closedRecords(accountRecords.account)) {
    const isChosen = reset === 'all' || value.role !== 'none' || listed.includes(owner)
    if (isChosen && value.passwordHash !== undefined) yield lockedAccount(owner, value)
  }
}

/** The users or groups for which the endings have a step of one of these types. */
function namesWith(endings: readonly Ending[], ...types: Revocation['type'][]): Set<string> {
  const steps = endings.flatMap(({ steps }) => steps)
  return new Set(
    steps.flatMap(step =>
      'name' in step && types.some(type => type === step.type) ? step.name : []
    )
  )
}

function isBanned(comparison: Comparison, uid: string): boolean {
  const set = comparison.closedSetOf(uid)
  return set !== undefined && set.tables.access.bannedSinceMs(set.rows, set.slotOf(uid), uid) > 0
}

/** The closed records of a collection as they are after the endings. */
function recordsAfter<T>(
  comparison: Comparison,
  endings: readonly Ending[],
  collection: CollectionFormat<T>
): Found<T>[] {
  const records = new Map(
    comparison.closedRecords(collection).map(found => [`${found.owner}\n${found.key}`, found])
  )
  for (const step of endings.flatMap(({ steps }) => steps)) {
    if (step.type !== 'record' || step.collection !== collection.name) continue
    const id = `${step.name}\n${step.key}`
    const found = records.get(id)
    if (found && step.fields)
      records.set(id, { ...found, value: { ...found.value, ...step.fields } })
    else records.delete(id)
  }
  return [...records.values()]
}

function validAfter(
  comparison: Comparison,
  before: SettingValues,
  features: readonly FeatureAccess[],
  endings: readonly Ending[]
): OpeningPlan['valid'] {
  const { table, atMs } = comparison.present
  const steps = endings.flatMap(({ steps }) => steps)
  const lockedOut = namesWith(endings, 'ban', 'deactivate', 'erase')
  const uninviting = namesWith(endings, 'groupInvitation', 'dissolve')
  const isActive = ({ owner }: Found<unknown>) =>
    !lockedOut.has(owner) && !isBanned(comparison, owner)
  const isUnexpired = (untilMs: number): boolean => untilMs === 0 || untilMs > atMs
  const after = <T>(collection: CollectionFormat<T>) =>
    recordsAfter(comparison, endings, collection)
  const accounts = after(accountRecords.account).filter(isActive)
  const withRole = (role: string) =>
    accounts.flatMap(({ owner, value }) => (value.role === role ? owner : []))
  const settings = new Map(before)
  for (const step of steps) if (step.type === 'setting') settings.set(step.name, step.value)
  const revokedKeys = new Set(steps.flatMap(step => (step.type === 'revokeKey' ? step.hash : [])))
  const ofTable = isClosed(table) && {
    'API keys': (table.apiKeys ?? []).flatMap(key =>
      !revokedKeys.has(key.hash) && isUnexpired(key.expiresAtMs) ? key.name : []
    ),
    ...Object.fromEntries(accessSettings.map(name => [name, itemsOf(settings, name).map(itemName)]))
  }
  const valid = {
    administrators: withRole('administrator'),
    viewers: withRole('viewer'),
    ...ofTable,
    'invitation and reset links': accounts.flatMap(({ owner, value }) =>
      (value.link?.expiresAtMs ?? 0) > atMs ? owner : []
    ),
    'team links': after(teamRecords.link).flatMap(({ key, value }) =>
      value.used < value.limit ? key : []
    ),
    'former owners of groups': [...reinstatedOwners(comparison.withDescendants())],
    'group invitations': [...closedGroups(comparison)].flatMap(({ name, home }) =>
      home.invite !== '' && isUnexpired(home.inviteUntilMs) && !uninviting.has(name) ? name : []
    )
  }
  for (const feature of features) Object.assign(valid, feature.valid(after, isActive))
  return Object.fromEntries(Object.entries(valid).filter(([, names]) => names.length > 0))
}

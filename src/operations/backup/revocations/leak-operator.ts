/*
 * `ringset app key revoke --leaked`.
 *
 * One change of the routing table disables the key and all that carries its stamp (leaked-keys.ts).
 * Reading the sets afterwards only tells the operator what that was. Group invitations are the
 * exception: a key can read their codes, so those that it did not create have leaked too, and each
 * is revoked in its own set.
 */

import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import {
  ArbiterCalls,
  type ClusterControl,
  type ControlClient,
  operatorTimeoutMs
} from '@ringset/control/interface'
import { type AccessChange, revoked } from '@ringset/protocol/records'
import { keyStampsIn } from '@ringset/protocol/server'
import { findTenant } from '@ringset/routing-table'
import { isLeaked, keyIdOf, type LeakedKey, rolesScope } from '@ringset/routing-table/access'
import { readAccess } from './access-lists.ts'
import { type ChosenData, chosenDataOf } from './history.ts'
import { holderOf } from './remaining-access.ts'

/** A current or former key. */
export interface KnownKey {
  readonly id: string
  readonly name: string
  /** 0 if the key was revoked, and its details are gone. */
  readonly createdAtMs: number
  /** The wall-clock time of the revocation; undefined for a current key. */
  readonly revokedAtMs: number | undefined
  /** The prefix of the names that it could use. */
  readonly prefix: string
  /** The scopes that it has or had; undefined if they are unknown. */
  readonly scopes: readonly string[] | undefined
}

export interface LeakReport {
  readonly key: KnownKey
  readonly sinceMs: number
  /** What stops working, by its plural name. Tokens are not stored, and so are not listed. */
  readonly disabled: Readonly<Record<string, readonly string[]>>
  readonly invitations: readonly AccessChange[]
  /** Whether the key could have made somebody an administrator of the cluster. */
  readonly mayGrantRoles: boolean
  /** True if a set has no leader, or slots are moving. */
  readonly isPartial: boolean
}

/** The scopes with which a key can read the invitation code of a group. */
const invitationScopes = ['tokens', 'groups:write', 'accounts:write']
const invitationsPerCall = 50
/** A key's creation time comes from the operator's clock, and its stamps from the nodes'. */
const clockErrorMs = 24 * 3_600_000

/** Revokes leaked API keys. */
export class LeakOperator {
  readonly #control: ClusterControl
  readonly #arbiters: ArbiterCalls<ControlClient>

  constructor(control: ClusterControl) {
    this.#control = control
    this.#arbiters = new ArbiterCalls(control, operatorTimeoutMs)
  }

  /**
   * Shows what `revoke` would disable. Rejects with API_KEY_UNKNOWN, and with USAGE if several keys
   * have had the name.
   * @param nameOrId may also denote a key that was revoked in the last 90 days.
   * @param sinceMs what the key created before this wall-clock time stays valid.
   */
  async plan(nameOrId: string, sinceMs = 0): Promise<LeakReport> {
    const data = await this.#read()
    const key = onlyKey(nameOrId, knownKeys(data))
    // The key's own age spares the tokens of version 4.0 that are older than it.
    return reportOf(data, key, Math.max(sinceMs, key.createdAtMs - clockErrorMs, 0))
  }

  /** Can be repeated. `pending` lists the nodes that have not confirmed the change. */
  async revoke({ key, sinceMs }: LeakReport): Promise<LeakReport & { pending: readonly string[] }> {
    const { id, name } = key
    const { epoch } = await this.#arbiters.ask(({ calls }) =>
      calls.revokeLeakedKey({ id, name, sinceMs })
    )
    const pending = await this.#arbiters.spread(epoch)
    // Read again, because the key has worked until now.
    const report = reportOf(await this.#read(), key, sinceMs)
    for (let done = 0; done < report.invitations.length; done += invitationsPerCall) {
      const batch = report.invitations.slice(done, done + invitationsPerCall)
      const request = { changes: batch.map(change => JSON.stringify(change)), records: [] }
      await this.#arbiters.ask(({ calls }) => calls.replayRevocations(request))
    }
    return { ...report, pending }
  }

  async #read(): Promise<ChosenData> {
    return chosenDataOf(...(await readAccess(this.#control)))
  }
}

/** The current keys, and those in the revocation log. */
function knownKeys({ table, logs }: ChosenData): KnownKey[] {
  const records = logs.flat()
  const former = records.flatMap(({ kind, name, subject, atMs: revokedAtMs }) => {
    if (kind !== 'apiKey' && kind !== 'leakedKey') return []
    return {
      id: keyIdOf(subject),
      name,
      createdAtMs: 0,
      revokedAtMs,
      prefix: '',
      scopes: undefined
    }
  })
  const current = (table.apiKeys ?? []).map(({ hash, name, createdAtMs, tenant, scopes }) => {
    const lost = records.flatMap(({ kind, subject }) =>
      kind === 'keyScope' && subject.startsWith(hash) ? subject.split(' ')[1]! : []
    )
    const prefix = findTenant(table, tenant)?.prefix ?? ''
    const facts = { createdAtMs, revokedAtMs: undefined, prefix, scopes: [...scopes, ...lost] }
    return { id: keyIdOf(hash), name, ...facts }
  })
  return [...new Map([...former, ...current].map(key => [key.id, key])).values()]
}

function onlyKey(nameOrId: string, known: readonly KnownKey[]): KnownKey {
  const withId = known.filter(({ id }) => id === nameOrId)
  const found = withId.length > 0 ? withId : known.filter(({ name }) => name === nameOrId)
  if (found.length === 1) return found[0]!
  if (found.length === 0) throw new RingsetError('API_KEY_UNKNOWN', `there is no key ${nameOrId}`)
  const choices = found.map(
    ({ id, revokedAtMs }) =>
      `${id} (${revokedAtMs === undefined ? 'current' : `revoked ${new Date(revokedAtMs).toISOString()}`})`
  )
  throw new RingsetError('USAGE', `several keys have had the name ${nameOrId}`, {
    remedy: `Use the id of the leaked key instead of the name: ${choices.join(', ')}.`
  })
}

function reportOf(data: ChosenData, key: KnownKey, sinceMs: number): LeakReport {
  const { id, prefix, scopes } = key
  const earlier = data.table.leakedKeys?.find(one => one.id === id)
  const leak: LeakedKey = { id, sinceMs: Math.min(sinceMs, earlier?.sinceMs ?? Infinity) }
  const disabled = new Map<string, string[]>()
  for (const { collection, owner: name, key, value } of data.records) {
    for (const [title, stamp] of keyStampsIn(collection, value)) {
      if (!isLeaked({ leakedKeys: [leak] }, stamp)) continue
      const item = holderOf({ name, place: { collection, key, path: '' } })
      getOrInsert(disabled, title, () => []).push(item)
    }
  }
  const mayHaveRead = scopes?.some(scope => invitationScopes.includes(scope)) ?? true
  const invitations = [...data.groups].flatMap(([name, { invitation: subject, createdAtMs }]) =>
    subject !== undefined && mayHaveRead && name.startsWith(prefix)
      ? ({ kind: 'invitation', name, subject, createdAtMs, ...revoked } as const)
      : []
  )
  for (const { name } of invitations)
    getOrInsert(disabled, 'group invitations', () => []).push(name)
  return {
    key,
    sinceMs: leak.sinceMs,
    disabled: Object.fromEntries([...disabled].map(([title, all]) => [title, all.sort()])),
    invitations,
    mayGrantRoles: scopes?.includes(rolesScope) ?? true,
    isPartial: !data.isComplete
  }
}

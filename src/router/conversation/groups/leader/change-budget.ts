import type { ErrorCode } from '@ringset/base'
import { Limiter } from '@ringset/limits'
import {
  encodeGroupEvent,
  groupLimits,
  type PayloadOf,
  workOfValue
} from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { changeKeysMax } from '#conversation/messages/leader/append-check.ts'
import { sessionRowOf } from '#conversation/messages/leader/user-views.ts'
import type { StorageQuota } from '#conversation/retention/leader/storage-quota.ts'
import type { TenantQuota } from '#conversation/retention/leader/tenant-quota.ts'
import { SessionHome } from '#conversation/retention/state/tenant-bytes.ts'
import type { Term } from '#conversation/term.ts'
import { ChangeIds } from '../state/change-ids.ts'
import { decide } from '../state/group-rules.ts'
import { isPresent } from '../state/member.ts'

/**
 * The actions that are exempt from limits. They either write no event, or undo something that has
 * already been charged.
 */
const freeActions = new Set(['leave', 'remove', 'decline', 'dissolve', 'delete', 'invite'])

const newJoins = ({ env, limits }: Host) =>
  new Limiter('groupJoins', env, () => limits.joinsPerHour)

/**
 * Limits the group events that users can cause, according to their storage quota and
 * `limits.joinsPerHour`.
 */
export class ChangeBudget {
  readonly #term: Term
  readonly #storage: StorageQuota
  readonly #tenantQuota: TenantQuota
  /** The recent joins, by group, joining user and adding member. */
  readonly #joins: Limiter

  constructor(term: Term, storage: StorageQuota, tenantQuota: TenantQuota) {
    this.#tenantQuota = tenantQuota
    this.#term = term
    this.#storage = storage
    this.#joins = term.lasting(newJoins)
  }

  /** Refuses a change by a user or a back end if the group's tenant has reached its quota. */
  tenantRefusal(payload: PayloadOf<'GROUP_CHANGE'>): ErrorCode | undefined {
    const { session, change } = payload
    if (freeActions.has(change.action) || !this.#tenantQuota.isUsed) return undefined
    const isDemotion = change.action === 'role' && change.role === 'member'
    if (isDemotion || this.#isRetry(payload)) return undefined
    const home = new SessionHome(sessionRowOf(this.#term, session))
    // At the quota, ration these actions instead of refusing them. Moderation must keep working,
    // and deactivating an owner must be able to transfer the group.
    const isRationed =
      ['role', 'mute', 'update'].includes(change.action) && !payload.extras?.add.length
    const atQuota = isRationed ? 'rationed' : 'refused'
    return this.#tenantQuota.refusal(home, workOfValue(change, 0), atQuota)
  }

  #isRetry(payload: PayloadOf<'GROUP_CHANGE'>): boolean {
    const { machine, rows } = this.#term
    return (
      new ChangeIds(machine, rows, sessionRowOf(this.#term, payload.session), {
        ...payload,
        keysMax: changeKeysMax(this.#term, payload)
      }).find() !== 0
    )
  }

  /**
   * Charges for a change, or returns a refusal. Call `giveBack` if the change had no effect.
   * @param isSettled whether the group has no commands in flight, so that its rows predict the
   *   result.
   */
  take(payload: PayloadOf<'GROUP_CHANGE'>, isSettled: boolean): ErrorCode | { giveBack(): void } {
    const { uid, session, change } = payload
    const {
      env,
      machine: { groups },
      rows
    } = this.#term
    const taken: string[] = []
    const giveBack = (): void => {
      for (const key of taken) this.#joins.of(key).charge(-1)
    }
    if (uid === '' || freeActions.has(change.action)) return { giveBack }
    const group = sessionRowOf(this.#term, session)
    if (this.#isRetry(payload)) return { giveBack }
    const request = { uid, change, wallMs: env.wallMs(), membersMax: groupLimits.members }
    if (isSettled && typeof decide({ groups, rows, group }, request) !== 'object')
      return { giveBack }
    const sizeBytes = encodeGroupEvent({
      ...change,
      action: 'update',
      owner: uid,
      title: ''
    }).length
    if (this.#storage.isExceeded(uid, sizeBytes)) return 'STORAGE_QUOTA_EXCEEDED'
    if (this.#term.limits.joinsPerHour === 0) return { giveBack }

    const member = (one: string) => groups.member(rows, group, one)
    const isLimitedAdd = change.action === 'add' && member(uid)?.role === 'member'
    for (const one of new Set(change.action === 'join' ? [uid] : isLimitedAdd ? change.uids : [])) {
      if (isSettled && isPresent(member(one))) continue
      // Use a separate key, so that a member cannot exhaust the added user's own join limit.
      const key = isLimitedAdd ? `${uid} adding ${one} to ${session}` : `${one} in ${session}`
      if (this.#joins.of(key).tryTake() > 0) {
        giveBack()
        return 'TOO_MANY_JOINS'
      }
      taken.push(key)
    }
    return { giveBack }
  }
}

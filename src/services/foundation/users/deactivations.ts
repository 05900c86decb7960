import { randomInt } from 'node:crypto'
import { ignoring, RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { checkUid, isBotUid, parseSession } from '@ringset/protocol'
import { type GroupMember, groupLimits, type RecordChange } from '@ringset/protocol/packets'
import { teamRecords } from '@ringset/protocol/records'
import type { ServiceContext } from '../context/context.ts'
import { compareAndSet, conflict } from '../records/compare-and-set.ts'
import { taskRetryMs } from '../records/records.ts'
import { ignoreUnavailable, readAvailable, type Sets } from '../records/sets.ts'
import { Creations } from './creations.ts'
import { conversationsOf } from './known-users.ts'
import { isRetired } from './retired-uids.ts'
import { byTenant } from './tenant-bans.ts'

const informedOwner = '#deactivations'
/** The number of members whose state is read concurrently. */
const candidatesAtOnce = 16

type Group = ReturnType<ReturnType<ServiceContext['asBackend']>['group']>

/** Who deactivates or reactivates a user. `expiry` is the end of a guest's access. */
type Cause = 'operator' | 'tenant' | 'expiry'

interface Outcome {
  /** The groups that the user owned. `owner` is still the user if no other member is active. */
  readonly groups: { group: string; owner: string }[]
  /** False while a set is down. A background task finishes the work. */
  readonly isComplete: boolean
}

/**
 * A single record says whether a user is deactivated. The ban, the profile label, the sets' lists
 * and group ownership are all derived from it.
 */
export class Deactivations {
  readonly #context: ServiceContext
  readonly #states
  readonly #tasks

  constructor(context: ServiceContext) {
    this.#context = context
    this.#states = context.records.collection(teamRecords.deactivation)
    this.#tasks = context.records.collection(teamRecords.deactivationChange)
  }

  /** Registers the task handlers; called on entry points. */
  handleTasks(): void {
    const { records } = this.#context
    records.onDue(this.#tasks, async ({ owner }) => {
      if (!(await this.#reconcile(owner)).isComplete) throw new RingsetError('SET_UNAVAILABLE')
    })
    records.onErase(async uid => {
      if (await this.has(uid)) await this.#change(uid, [this.#states.deleting(uid)])
    })
    records.onLayout(sets => this.#informNewSets(sets))
  }

  async has(uid: string): Promise<boolean> {
    checkUid(uid)
    return (await this.#states.get(uid, uid)) !== undefined
  }

  /**
   * Deactivates a user. A retry also transfers any groups that have since gained an active member.
   * Any other cause takes precedence over an expiry.
   * @param isConfirmed suspends all that the user has created at once: see `Creations`.
   */
  deactivate(uid: string, cause: Cause, isConfirmed = false) {
    return this.#withReview(uid, isConfirmed, () => this.#deactivate(uid, cause))
  }

  /**
   * Reactivates a user. Only this call lifts the ban, because a delayed task could lift a newer
   * ban. Rejects with BANNED_BY_OPERATOR. The cause `expiry` reverses only a deactivation with that
   * cause.
   */
  async reactivate(uid: string, cause: Cause) {
    if (!(await this.has(uid))) return { changed: false, groups: [], isComplete: true }
    return await this.#withReview(uid, false, () => this.#reactivate(uid, cause))
  }

  async #withReview(
    uid: string,
    isConfirmed: boolean,
    change: () => Promise<Outcome & { changed: boolean }>
  ): Promise<Outcome & { changed: boolean }> {
    checkUid(uid)
    const { result, isComplete } = await new Creations(this.#context).around(
      uid,
      isConfirmed,
      change
    )
    return { ...result, isComplete: isComplete && result.isComplete }
  }

  async #deactivate(uid: string, cause: Cause): Promise<Outcome & { changed: boolean }> {
    const isExpiry = cause === 'expiry' || undefined
    return await compareAndSet(async () => {
      const stored = await this.#states.get(uid, uid)
      const changed = stored === undefined
      const staysBanned = await this.#context.asBackend().isBanned(uid)
      const before = stored?.value ?? {
        sinceMs: this.#context.records.wallMs(),
        staysBanned,
        hasTenantBan: true
      }
      const isWritten = changed || (stored.value.isExpiry && !isExpiry)
      const version = stored?.version ?? 0
      const outcome = await this.#change(
        uid,
        isWritten ? [this.#states.putting(uid, { ...before, isExpiry }, { version })] : []
      )
      if (!outcome) return conflict
      // Add an operator ban, because the user's tenant could lift the ban from `#reconcile`.
      if (cause === 'operator') await this.#context.asBackend().ban(uid)
      return { ...outcome, changed }
    })
  }

  async #reactivate(uid: string, cause: Cause): Promise<Outcome & { changed: boolean }> {
    const { asBackend } = this.#context
    return await compareAndSet(async () => {
      const stored = await this.#states.get(uid, uid)
      if (stored === undefined || (cause === 'expiry' && !stored.value.isExpiry)) {
        return { changed: false, groups: [], isComplete: true }
      }
      if (!stored.value.staysBanned && !(await isRetired(this.#context, uid))) {
        const isLimited = cause === 'tenant' || (cause === 'expiry' && stored.value.hasTenantBan)
        const unban = asBackend().changeUser(uid, isLimited ? byTenant('unban') : 'unban')
        await (cause === 'expiry' ? unban.catch(ignoring('BANNED_BY_OPERATOR')) : unban)
      }
      const outcome = await this.#change(uid, [this.#states.deleting(uid, stored.version)])
      return outcome ? { ...outcome, changed: true } : conflict
    })
  }

  /** Records that a deactivated user must stay banned after reactivation. */
  async keepBanned(uid: string): Promise<void> {
    await this.#states.update(uid, uid, state => state && { ...state, staysBanned: true })
  }

  /** Returns undefined if the state was changed concurrently. */
  async #change(uid: string, changes: RecordChange[]): Promise<Outcome | undefined> {
    const { records } = this.#context
    const version = randomInt(1, 2 ** 48)
    const task = this.#tasks.putting('', {}, { dueAtMs: records.wallMs() + taskRetryMs })
    if (!(await records.write(uid, [...changes, task], version))) return undefined
    const outcome = await this.#reconcile(uid)
    if (outcome.isComplete) await this.#tasks.delete(uid, '', version)
    return outcome
  }

  #reconcile(uid: string): Promise<Outcome> {
    const { asBackend, directory, records } = this.#context
    const notices = records.collection(teamRecords.deactivationNotice)
    return compareAndSet(async () => {
      const sets = this.#context.records.requireSets()
      const isDeactivated = await this.has(uid)
      if (isDeactivated && !(await this.#context.asBackend().isBanned(uid)))
        await asBackend().changeUser(uid, byTenant('ban'))
      await directory.label(uid, 'isDeactivated', isDeactivated)
      const { hasGaps } = await readAvailable(sets.ids(), setId =>
        notices.put(sets.ownerIn(setId), uid, { isDeactivated }, { dueAtMs: records.wallMs() })
      )
      // After a slot move, a notice may have reached another set.
      const isInformed = !hasGaps && sets.layout === records.sets?.layout
      const outcome = isDeactivated
        ? await this.passGroupsOn(uid)
        : { groups: [], isComplete: true }
      // Check again, because these writes may have overwritten a later change.
      if (isDeactivated !== (await this.has(uid))) return conflict
      return { ...outcome, isComplete: isInformed && outcome.isComplete }
    })
  }

  /** Transfers each group that the user owns to an active member, if it has one. */
  async passGroupsOn(uid: string): Promise<Outcome> {
    const groups: Outcome['groups'] = []
    let isComplete = true
    for await (const { session, role } of conversationsOf(this.#context, uid, true)) {
      if (role !== 'owner') continue
      const group = parseSession(session).routingKey
      const owner = await this.#passOn(group, uid).catch(ignoreUnavailable)
      if (owner === undefined) isComplete = false
      else groups.push({ group, owner })
    }
    return { groups, isComplete }
  }

  /**
   * Resolves with the group's owner, or with undefined if the remaining members' sets are
   * unavailable.
   */
  async #passOn(name: string, former: string): Promise<string | undefined> {
    const { asBackend, directory } = this.#context
    const group = asBackend().group(name)
    const admins = await group.members({ only: 'admins' })
    if (admins[0]?.uid !== former) return admins[0]?.uid
    const inTurn = (members: readonly GroupMember[]): string[] =>
      members.toSorted((a, b) => a.sinceMs - b.sinceMs).map(({ uid }) => uid)
    let isCertain = true
    for await (const members of candidatesOf(group, admins.slice(1))) {
      const candidates = inTurn(members)
      while (candidates.length > 0) {
        const { found, hasGaps } = await readAvailable(
          candidates.splice(0, candidatesAtOnce),
          async uid =>
            isBotUid(uid) ||
            (await asBackend().isBanned(uid)) ||
            (await directory.fullProfile(uid).then(profile => profile?.state ?? profile?.isGuest))
              ? undefined
              : uid
        )
        if (found[0] !== undefined) return await group.setOwner(found[0]).then(() => found[0])
        isCertain &&= !hasGaps
      }
    }
    return isCertain ? former : undefined
  }

  /**
   * Sends the deactivation notices to sets that may have missed them. A set gets notices only while
   * it owns slots.
   */
  async #informNewSets(sets: Sets): Promise<void> {
    const { records } = this.#context
    const informed = records.collection(teamRecords.informedSet)
    const added = new Set(sets.ids())
    for await (const { key } of informed.all(informedOwner)) {
      if (!added.delete(key)) await informed.delete(informedOwner, key)
    }
    if (added.size === 0) return
    for await (const { items, isPartial } of pagesAfter(after => this.#states.find({ after }))) {
      if (isPartial) throw new RingsetError('SET_UNAVAILABLE')
      await Promise.all(
        items.map(({ owner }) => this.#tasks.put(owner, '', {}, { dueAtMs: records.wallMs() }))
      )
    }
    for (const setId of added) await informed.put(informedOwner, setId, {})
  }
}

/** Yields the admins, and then the other members. A large group yields several batches. */
async function* candidatesOf(
  group: Group,
  admins: readonly GroupMember[]
): AsyncGenerator<readonly GroupMember[]> {
  yield admins
  const batch: GroupMember[] = []
  for await (const { members, next } of pagesAfter(after => group.memberPage({ after }), 0)) {
    batch.push(...members)
    if (next !== undefined && batch.length <= groupLimits.listedMembers) continue
    yield batch.splice(0).filter(({ role }) => role === 'member')
  }
}

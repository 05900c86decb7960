/*
 * Suspends what a person has created, when that person leaves or stops being an administrator.
 *
 * Keys and sinks need the administrator's role. They are suspended in the routing table, which also
 * stops what the keys have created. Incoming webhooks need no role, so a `CreationSource` suspends
 * them only when their creator is deactivated or erased.
 *
 * A key may run a production back end. So everything stops at once only if somebody has confirmed a
 * plan that lists it. Otherwise administrative keys stop at once, and the rest after `graceMs`.
 *
 * A review is a task in the person's slot. It is written before the change that needs it, and
 * derives its work from the person's current state, so it may run late or twice.
 */

import { randomInt } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { operatorRecords, teamRecords } from '@ringset/protocol/records'
import { featureLevels, hasLevel } from '@ringset/routing-table'
import {
  type Creation,
  findCreation,
  isAdministrative,
  keyIdOf
} from '@ringset/routing-table/access'
import type { ServiceContext } from '../context/context.ts'
import type { ShownCreation } from '../context/creation-source.ts'
import { compareAndSet, conflict } from '../records/compare-and-set.ts'
import { asHousekeeping } from '../records/housekeeping.ts'
import { duePollMs, taskRetryMs } from '../records/records.ts'
import { ignoreUnavailable } from '../records/sets.ts'
import { isRetired } from './retired-uids.ts'

/** How long secrets keep working if nobody has confirmed their suspension. */
const graceMs = 7 * 86_400_000

/** `member` is a user who is not an administrator. */
type Standing = 'administrator' | 'member' | 'gone'

/** The keys of the tasks. A confirmation has its own, so that a later review cannot replace it. */
const taskKeys = { plain: '', confirmed: 'confirmed', graceEnd: 'grace-end' } as const

export class Creations {
  readonly #context: ServiceContext
  readonly #tasks

  constructor(context: ServiceContext) {
    this.#context = context
    this.#tasks = context.records.collection(teamRecords.creationReview)
  }

  get #table() {
    return this.#context.table().table
  }

  get #isEnabled(): boolean {
    return hasLevel(this.#table, featureLevels.creations)
  }

  /** Registers the task handlers; called on entry points. Returns a function that stops. */
  handleTasks(): () => void {
    const { records } = this.#context
    records.onDue(this.#tasks, async ({ owner, value }) => {
      if (!(await this.#reconcile(owner, value.isConfirmed)))
        throw new RingsetError('SET_UNAVAILABLE')
    })
    // The erasure is about to delete the only record of who created a key before version 6.0.
    records.onErase(async uid => {
      for (const entry of this.#isEnabled ? await this.#entriesOf(uid) : []) {
        if (!findCreation(this.#table, entry.kind, entry.id)) await this.#restrict(entry, false)
      }
    })
    let reviewed: string | undefined
    const timer = setInterval(() => {
      const listed = `${this.#context.config.entry.administrators}`
      if (listed === reviewed || !this.#isEnabled) return
      reviewed = listed
      asHousekeeping(() => this.#reviewUnlisted()).catch(() => {
        reviewed = undefined
      })
    }, duePollMs).unref()
    return () => clearInterval(timer)
  }

  /** Records the creator of a key or a sink. */
  async assign(creation: Pick<Creation, 'kind' | 'id' | 'name'>, uid: string): Promise<void> {
    if (this.#isEnabled) await this.#context.changeCreation('assign', this.#entry(creation, uid))
  }

  /**
   * Runs a change of a user's access or role, and then reviews what the user has created.
   * `isComplete` is false while a set or the arbiters are down. A task finishes the work.
   */
  async around<T>(uid: string, isConfirmed: boolean, change: () => Promise<T>) {
    if (!this.#isEnabled) return { result: await change(), isComplete: true }
    const { records } = this.#context
    const version = randomInt(1, 2 ** 48)
    const key = isConfirmed ? taskKeys.confirmed : taskKeys.plain
    const dueAtMs = records.wallMs() + taskRetryMs
    const task = this.#tasks.putting(key, { isConfirmed }, { dueAtMs })
    await records.write(uid, [task], version)
    const result = await change()
    const isComplete = (await this.#reconcile(uid, isConfirmed).catch(ignoreUnavailable)) === true
    if (isComplete) await this.#tasks.delete(uid, key, version)
    return { result, isComplete }
  }

  /** Whether a review that `around` has begun is unfinished. */
  async isPending(uid: string): Promise<boolean> {
    const { items } = await this.#tasks.list(uid)
    return items.some(({ value }) => value.isConfirmed !== undefined)
  }

  /**
   * Lists what a user has created. Without a user, it lists the keys and sinks with a creator.
   * @param needsRole omits what a user without a role can create.
   */
  async list(uid?: string, needsRole = false) {
    const entries = uid === undefined ? (this.#table?.creations ?? []) : await this.#entriesOf(uid)
    const creations = entries.flatMap(entry => this.#shown(entry) ?? [])
    let isPartial = false
    const keyIds = entries.flatMap(({ kind, id }) => (kind === 'key' ? id : []))
    for (const source of uid === undefined ? [] : await this.#context.creationSources()) {
      const found = await source.of(needsRole ? '' : uid!, keyIds)
      creations.push(...found.creations)
      isPartial ||= found.isPartial
    }
    return { creations, isPartial }
  }

  /**
   * Makes an administrator responsible for a creation, and lifts its suspension. Rejects with
   * BAD_REQUEST and FEATURE_DISABLED.
   * @param id a key or a sink may be given by its name.
   * @param by empty for an operator, who never leaves.
   */
  async takeOver(kind: string, id: string, by: string): Promise<void> {
    if (!this.#isEnabled) throw new RingsetError('FEATURE_DISABLED', 'the upgrade is not finalized')
    if (by !== '' && (await this.#standingOf(by)) !== 'administrator')
      throw new RingsetError('BAD_REQUEST', `${by} is not an active administrator`)
    const { apiKeys = [], creations = [] } = this.#table!
    const known = [
      ...apiKeys.map(({ name, hash }) => ({ kind: 'key', id: keyIdOf(hash), name }) as const),
      ...this.#context.config.events.webhooks.map(
        sink => ({ kind: 'sink', id: sink.record, name: sink.id }) as const
      ),
      ...creations
    ].find(one => one.kind === kind && (one.id === id || one.name === id))
    if (known !== undefined) return await this.assign(known, by)
    for (const source of await this.#context.creationSources()) {
      if (await source.takeOver(kind, id, by)) return
    }
    throw new RingsetError('BAD_REQUEST', `there is no ${kind} ${id}`)
  }

  #entry({ kind, id, name }: Pick<Creation, 'kind' | 'id' | 'name'>, creator: string): Creation {
    const wasListed = this.#context.config.entry.administrators.includes(creator)
    return { kind, id, name, creator, wasListed, state: 'active', suspendsAtMs: 0 }
  }

  #keyOf({ kind, id }: Creation) {
    return kind === 'key' ? this.#table?.apiKeys?.find(key => keyIdOf(key.hash) === id) : undefined
  }

  /** Undefined for a sink that was removed. */
  #shown(entry: Creation): ShownCreation | undefined {
    const { kind, id, creator: createdBy, state, suspendsAtMs } = entry
    const { webhooks } = this.#context.config.events
    if (kind === 'sink' && !webhooks.some(({ record }) => record === id)) return undefined
    const name = kind === 'key' && !this.#keyOf(entry) ? `${entry.name} (revoked)` : entry.name
    const shownState = state === 'restricted' ? 'suspended' : state
    return { kind, id, name, createdBy, state: shownState, suspendsAtMs: suspendsAtMs || undefined }
  }

  /** A user's keys and sinks. The keys from before version 6.0 may have no entry in the table. */
  async #entriesOf(uid: string): Promise<Creation[]> {
    const entries = this.#table?.creations?.filter(({ creator }) => creator === uid) ?? []
    const ownKeys = this.#context.records.collection(operatorRecords.ownKey)
    for await (const { key: hash } of ownKeys.all(uid)) {
      const id = keyIdOf(hash)
      const name = this.#table?.apiKeys?.find(key => key.hash === hash)?.name ?? id
      if (!findCreation(this.#table, 'key', id))
        entries.push(this.#entry({ kind: 'key', id, name }, uid))
    }
    return entries
  }

  /**
   * @param wasListed whether the user had the role through `entry.administrators`. Without
   *   accounts, any other role comes with each sign-in, so the cluster cannot see that it was lost.
   */
  async #standingOf(uid: string, wasListed = false): Promise<Standing> {
    const { accounts, config, records } = this.#context
    const deactivation = await records.collection(teamRecords.deactivation).get(uid, uid)
    if (deactivation !== undefined || (await isRetired(this.#context, uid))) return 'gone'
    const { administrators, signIn } = config.entry
    if (administrators.includes(uid)) return 'administrator'
    if (signIn !== 'accounts' && signIn !== 'oidc') return wasListed ? 'member' : 'administrator'
    return (await accounts.get(uid))?.role === 'administrator' ? 'administrator' : 'member'
  }

  /** Resolves with false if a set is down. */
  #reconcile(uid: string, isConfirmed = false): Promise<boolean> {
    const { changeCreation, creationSources, records } = this.#context
    return compareAndSet(async () => {
      const entries = await this.#entriesOf(uid)
      const wasListed = entries.some(entry => entry.wasListed)
      const standing = await this.#standingOf(uid, wasListed)
      const atMs = Math.floor(records.wallMs()) + (isConfirmed ? 0 : graceMs)
      // Neither part waits for the other, because the arbiters or a set may be down.
      const inTable = async (): Promise<true> => {
        for (const entry of entries) {
          if (standing !== 'administrator') await this.#restrict(entry, isConfirmed)
          else if (entry.state !== 'active')
            await changeCreation('lift', { ...entry, state: 'active' })
        }
        return true
      }
      const inFeatures = (await creationSources()).map(async source => {
        return !(await source.suspend(uid, standing === 'gone' ? atMs : undefined)).isPartial
      })
      const results = await Promise.all(
        [inTable(), ...inFeatures].map(part => part.catch(ignoreUnavailable))
      )
      // Check again, because these writes may have overwritten those for a later change.
      return standing === (await this.#standingOf(uid, wasListed))
        ? results.every(Boolean)
        : conflict
    })
  }

  async #restrict(entry: Creation, isConfirmed: boolean): Promise<void> {
    const { changeCreation, records } = this.#context
    if (entry.state === 'suspended') return
    const nowMs = Math.floor(records.wallMs())
    const plannedMs = entry.suspendsAtMs || nowMs + graceMs
    const isPowerful = this.#keyOf(entry)?.scopes.some(isAdministrative)
    const state =
      isConfirmed || plannedMs <= nowMs ? 'suspended' : isPowerful ? 'restricted' : 'ending'
    const suspendsAtMs = state === 'suspended' ? Math.min(plannedMs, nowMs) : plannedMs
    if (state !== 'suspended') {
      const key = `${taskKeys.graceEnd}/${entry.id}`
      await this.#tasks.put(entry.creator, key, {}, { dueAtMs: suspendsAtMs })
    }
    if (state !== entry.state) await changeCreation('restrict', { ...entry, state, suspendsAtMs })
  }

  /** Reviews the creators whom `entry.administrators` no longer names. */
  async #reviewUnlisted(): Promise<void> {
    const { config, records } = this.#context
    for (const { creator, wasListed, state } of this.#table?.creations ?? []) {
      if (wasListed && state === 'active' && !config.entry.administrators.includes(creator))
        await this.#tasks.put(creator, taskKeys.plain, {}, { dueAtMs: records.wallMs() })
    }
  }
}

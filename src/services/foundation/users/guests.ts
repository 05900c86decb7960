import { randomInt } from 'node:crypto'
import { ignoring, RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { parseSession } from '@ringset/protocol'
import { groupLimits, type RecordChange } from '@ringset/protocol/packets'
import { accountRecords, teamRecords } from '@ringset/protocol/records'
import { guestLimits } from '@ringset/protocol/server'
import { isRevoked } from '../accounts/accounts.ts'
import type { LinkCreator } from '../accounts/link-creator.ts'
import type { ServiceContext } from '../context/context.ts'
import { compareAndSet, conflict } from '../records/compare-and-set.ts'
import { taskRetryMs } from '../records/records.ts'
import { readAvailable } from '../records/sets.ts'
import { Deactivations } from './deactivations.ts'
import { confineToGroups } from './demotion.ts'
import { conversationsOf, isTaken } from './known-users.ts'
import { hasDeadLink, mayStillInvite } from './link-sources.ts'

/** The number of guests in one page of `list`. */
const pageGuests = 50

/** A guest as administrators see it. */
export interface GuestView {
  readonly uid: string
  /** Set if the uid is opaque. */
  readonly userName: string | undefined
  readonly name: string
  readonly state: 'active' | 'invited' | 'expired' | 'deactivated'
  readonly sinceMs: number
  /** When the guest's access expires, by the wall clock; 0 for no expiry. */
  readonly untilMs: number
  readonly invitedBy: string
  readonly groups: string[]
  /** Set if the guest is invited with a link that does not work now. */
  readonly isLinkExpired?: true
}

/** A guest's access, and who granted it. */
export interface GuestAccess extends Pick<GuestView, 'untilMs' | 'invitedBy'> {
  readonly groups: readonly string[]
}

/**
 * A single record says that a user is a guest, and until when. The user's set enforces both as soon
 * as it applies the write. A task derives the profile label, the deactivation on expiry and the
 * groups' guest flags from the record, and doubles as the expiry timer.
 */
export class Guests {
  readonly #context: ServiceContext
  readonly #guests
  readonly #tasks
  readonly #marks

  constructor(context: ServiceContext) {
    this.#context = context
    this.#guests = context.records.collection(teamRecords.guest)
    this.#tasks = context.records.collection(teamRecords.guestChange)
    this.#marks = context.records.collection(teamRecords.groupGuest)
  }

  /** Registers the task handlers; called on entry points. */
  handleTasks(): void {
    const { records } = this.#context
    records.onDue(this.#tasks, ({ owner, version }) => this.#reconcile(owner, version))
    records.onErase(async uid => {
      if (await this.has(uid)) await this.#markGroups(uid, false)
    })
  }

  async has(uid: string): Promise<boolean> {
    return (await this.#guests.get(uid, uid)) !== undefined
  }

  /** When the guest's access expires; 0 for never, and for other users. */
  async expiryOf(uid: string): Promise<number> {
    return (await this.#guests.get(uid, uid))?.value.untilMs ?? 0
  }

  async hasExpired(uid: string): Promise<boolean> {
    return this.#isPast(await this.expiryOf(uid))
  }

  /**
   * Makes an unused uid a guest, before it gets an account. A new member whose invitation was
   * revoked counts as unused. For a guest whose account is not in use yet, it replaces the expiry.
   * Rejects with ACCOUNT_EXISTS.
   * @param mayBeLost true if a recovery may have lost the account, in which case the uid may
   * already have conversations.
   */
  async create(
    uid: string,
    { groups, untilMs, invitedBy }: GuestAccess,
    mayBeLost: boolean
  ): Promise<void> {
    const { accounts, records } = this.#context
    const account = await accounts.get(uid)
    if (await this.has(uid)) {
      if (account?.passwordHash ?? account?.link?.isReset) throw new RingsetError('ACCOUNT_EXISTS')
      return await this.setExpiry(uid, untilMs)
    }
    if (isRevoked(account) && account?.isOfNewUser) {
      await this.demote(uid, { groups, untilMs, invitedBy })
      return
    }
    const guest = { sinceMs: Math.floor(records.wallMs()), untilMs, invitedBy }
    // The second change is a precondition: a concurrent invitation must not turn into a guest
    // invitation.
    const changes = [
      this.#guests.putting(uid, guest, { version: 0 }),
      records.collection(accountRecords.account).deleting('', 0)
    ]
    if ((await isTaken(this.#context, uid, mayBeLost)) || !(await this.#change(uid, changes))) {
      throw new RingsetError('ACCOUNT_EXISTS')
    }
  }

  /**
   * Makes any user a guest who keeps only the memberships in `groups`, and no role. It does not add
   * the user to any group, and is idempotent. While a group's set is down, a task does the rest.
   * Resolves with whether all memberships have ended.
   */
  async demote(uid: string, { groups, ...access }: GuestAccess): Promise<boolean> {
    const { accounts, records } = this.#context
    // Remove the memberships first, so that devices learn what to delete before writing the record
    // closes their connections.
    await confineToGroups(this.#context, uid, groups).catch(ignoring('SET_UNAVAILABLE'))
    await accounts.setRole(uid, 'none').catch(ignoring('ACCOUNT_NOT_FOUND'))
    const sinceMs =
      (await this.#guests.get(uid, uid))?.value.sinceMs ?? Math.floor(records.wallMs())
    await this.#change(uid, [this.#guests.putting(uid, { ...access, sinceMs, keeps: [...groups] })])
    return (await this.#guests.get(uid, uid))?.value.keeps === undefined
  }

  /**
   * Invites a user of the identity provider, whose uid is unknown until the first sign-in. Until
   * then the invitation is listed and changed like a guest.
   * @param address the e-mail address in the form of a uid.
   */
  async inviteAddress(
    address: string,
    { groups, ...access }: GuestAccess,
    creator?: LinkCreator
  ): Promise<void> {
    const sinceMs = Math.floor(this.#context.records.wallMs())
    const invitation = { ...access, sinceMs, creator, invitedTo: [...new Set(groups)] }
    await this.#change(address, [this.#guests.putting(address, invitation)])
  }

  /** Creates a profile with the guest label, unless the guest already has a profile. */
  async ensureProfile(uid: string, name: string | undefined, userName: string): Promise<void> {
    const { directory } = this.#context
    // Always add the suffix. Otherwise a number in the handle would reveal that another user has
    // the same name.
    const handle = `${(userName || uid).slice(0, 19)}.guest`
    await directory.ensure({ uid, name: name || userName || undefined, userName: handle }, true)
    await directory.label(uid, 'isGuest', true)
  }

  /**
   * Whether any address has an unused invitation, including expired invitations. Rejects with
   * SET_UNAVAILABLE if the result depends on an unavailable set.
   * @param prefix the prefix of the tenant to check.
   */
  async hasInvitations(prefix: string): Promise<boolean> {
    const pages = pagesAfter(after => this.#guests.find({ prefix, tenant: prefix, after }))
    for await (const page of pages) {
      if (page.items.some(({ value }) => value.invitedTo !== undefined)) return true
      if (page.isPartial) throw new RingsetError('SET_UNAVAILABLE')
    }
    return false
  }

  /** The pending invitation of an address, if it has one. */
  async invitationOf(address: string): Promise<GuestAccess | undefined> {
    const { value } = (await this.#guests.get(address, address)) ?? {}
    if (value?.invitedTo === undefined) return undefined
    return { groups: value.invitedTo, untilMs: value.untilMs, invitedBy: value.invitedBy }
  }

  /** Whether the administrator or the key that has invited an address has lost that permission. */
  async hasLostInviter(address: string): Promise<boolean> {
    const creator = (await this.#guests.get(address, address))?.value.creator
    return creator !== undefined && !(await mayStillInvite(this.#context, creator))
  }

  /**
   * Sets a guest's expiry. A later time also reactivates an expired guest. Rejects with
   * ACCOUNT_NOT_FOUND.
   */
  setExpiry(uid: string, untilMs: number): Promise<void> {
    return compareAndSet<void>(async () => {
      const { value, version } = await this.#require(uid)
      const change = this.#guests.putting(uid, { ...value, untilMs }, { version })
      return (await this.#change(uid, [change])) ? undefined : conflict
    })
  }

  /** Makes a guest an ordinary user. Rejects with ACCOUNT_NOT_FOUND. */
  promote(uid: string): Promise<void> {
    return compareAndSet<void>(async () => {
      const { version } = await this.#require(uid)
      return (await this.#change(uid, [this.#guests.deleting(uid, version)])) ? undefined : conflict
    })
  }

  /**
   * Rejects with ACCOUNT_NOT_FOUND, and with the refusals of the groups.
   * @param by the member who adds the guest, and needs permission to do so. Empty for an operator.
   */
  async addToGroups(uid: string, groups: readonly string[], by: string): Promise<void> {
    const { value } = await this.#require(uid)
    if (value.invitedTo ?? value.keeps) {
      await this.#guests.update(
        uid,
        uid,
        now =>
          now && {
            ...now,
            invitedTo: withGroups(now.invitedTo, groups),
            keeps: withGroups(now.keeps, groups)
          }
      )
    }
    if (value.invitedTo) return
    for (const name of new Set(groups)) {
      // Flag the group first, so that the flag is set when members receive the event.
      if (!this.#isPast(value.untilMs)) await this.#marks.put(name, uid, 0)
      const { asBackend } = this.#context
      const add = () =>
        asBackend()
          .group(name, { uid: by || undefined })
          .add([uid])
      if (await add().catch(ignoring('JOIN_REQUEST_INVALID'))) continue
      // Decline any join request from before the demotion, because the caller is knowingly adding a
      // guest.
      await asBackend().group(name).decline([uid])
      await add()
    }
  }

  /** Rejects with ACCOUNT_NOT_FOUND. */
  async removeFromGroups(uid: string, groups: readonly string[]): Promise<void> {
    const { value } = await this.#require(uid)
    const without = (names?: string[]) => names?.filter(name => !groups.includes(name))
    if (value.invitedTo ?? value.keeps) {
      await this.#guests.update(
        uid,
        uid,
        now => now && { ...now, invitedTo: without(now.invitedTo), keeps: without(now.keeps) }
      )
    }
    if (value.invitedTo) return
    for (const name of new Set(groups)) {
      await this.#context
        .asBackend()
        .group(name)
        .remove([uid])
        .catch(ignoring('GROUP_DISSOLVED', 'GROUP_NOT_FOUND'))
    }
  }

  /** Deletes the pending invitation of an address. Rejects with ACCOUNT_NOT_FOUND. */
  revokeAddress(address: string): Promise<void> {
    return compareAndSet<void>(async () => {
      const { value, version } = await this.#require(address)
      if (value.invitedTo === undefined) throw new RingsetError('ACCOUNT_EXISTS')
      const isDeleted = await this.#change(address, [this.#guests.deleting(address, version)])
      return isDeleted ? undefined : conflict
    })
  }

  /**
   * Lists guests, sorted by uid, except those whose invitation was revoked.
   * @param prefix restricts the list to the tenant with this prefix.
   */
  async list(after?: string, prefix = '') {
    const range = { prefix, tenant: prefix || undefined, after, limit: pageGuests }
    const { items, next, isPartial } = await this.#guests.find(range)
    const { found, hasGaps } = await readAvailable(items, async ({ owner: uid, value }) => {
      const profile = await this.#context.directory.fullProfile(uid)
      const account = await this.#context.accounts.get(uid)
      if (profile?.state && isRevoked(account)) return undefined
      const { sinceMs, untilMs, invitedBy } = value
      const hasEnded = this.#isPast(untilMs) || (value.creator && (await this.hasLostInviter(uid)))
      const state = hasEnded ? 'expired' : profile ? profile.state : 'invited'
      const groups =
        value.invitedTo ??
        (await this.#groupsOf(uid)).flatMap(one => (one.isMember ? one.name : []))
      const name = profile?.name ?? ''
      const view = { uid, userName: account?.userName, name, sinceMs, untilMs, invitedBy, groups }
      const isDead = state === 'invited' && (await hasDeadLink(this.#context, uid))
      const link = isDead ? { isLinkExpired: true as const } : {}
      return { ...view, ...link, state: state ?? 'active' } satisfies GuestView
    })
    return { guests: found, next, isPartial: isPartial || hasGaps }
  }

  /** Filters to the groups that the viewer belongs to and that have an active guest. */
  async groupsWithGuests(names: readonly string[], viewer: string) {
    const inScope = await this.#context.guestScopes.groupsInScope(viewer, [...new Set(names)])
    const { found, hasGaps } = await readAvailable(inScope, async name =>
      (await this.#areIn(name, viewer)) ? name : undefined
    )
    return { groups: found, isPartial: hasGaps }
  }

  async #areIn(group: string, viewer: string): Promise<boolean> {
    const roster = this.#context.asUser(viewer).group(group)
    const limit = groupLimits.changeUsers
    for await (const page of pagesAfter(after => this.#marks.list(group, { after, limit }))) {
      const uids = page.items.map(({ key }) => key)
      if (uids.length === 0) return false
      const members = await roster
        .members({ uids })
        .catch(ignoring('NOT_MEMBER', 'GROUP_NOT_FOUND', 'OUTSIDE_TENANT'))
      if (members?.length !== 0) return members !== undefined
    }
    return false
  }

  async #require(uid: string) {
    const stored = await this.#guests.get(uid, uid)
    if (stored === undefined) throw new RingsetError('ACCOUNT_NOT_FOUND', `${uid} is not a guest`)
    return stored
  }

  #isPast(untilMs: number): boolean {
    return untilMs !== 0 && untilMs <= this.#context.records.wallMs()
  }

  /**
   * Writes changes to a guest together with a task. Returns false on a concurrent change. While
   * another set is down, the task does the rest.
   */
  async #change(uid: string, changes: readonly RecordChange[]): Promise<boolean> {
    const { records } = this.#context
    const version = randomInt(1, 2 ** 48)
    const task = this.#tasks.putting('', {}, { dueAtMs: records.wallMs() + taskRetryMs })
    if (!(await records.write(uid, [...changes, task], version))) return false
    await this.#reconcile(uid, version).catch(ignoring('SET_UNAVAILABLE'))
    return true
  }

  /**
   * @param version the version of the task. The expiry timer replaces the task if it is unchanged.
   */
  #reconcile(uid: string, version: number): Promise<void> {
    return compareAndSet<void>(async () => {
      const stored = await this.#guests.get(uid, uid)
      const untilMs = stored?.value.untilMs ?? 0
      const hasExpired = this.#isPast(untilMs)
      const deactivations = new Deactivations(this.#context)
      await (hasExpired
        ? deactivations.deactivate(uid, 'expiry')
        : deactivations.reactivate(uid, 'expiry'))
      await this.#context.directory.label(uid, 'isGuest', stored !== undefined)
      if (stored?.value.keeps) {
        const { keeps, ...settled } = stored.value
        await confineToGroups(this.#context, uid, keeps)
        await this.#guests.put(uid, uid, settled, { version: stored.version })
        return conflict
      }
      await this.#markGroups(uid, stored !== undefined && !hasExpired)
      // Check again, because these writes may have overwritten a later change.
      if ((await this.#guests.get(uid, uid))?.version !== stored?.version) return conflict
      if (untilMs === 0 || hasExpired) await this.#tasks.delete(uid, '', version)
      else await this.#tasks.put(uid, '', {}, { version, dueAtMs: untilMs })
      return undefined
    })
  }

  /**
   * Sets or clears the guest flag on a guest's groups. This includes groups that the guest has
   * left, because the guest may be re-added without a notice.
   */
  async #markGroups(uid: string, isMarked: boolean): Promise<void> {
    const { hasGaps } = await readAvailable(await this.#groupsOf(uid), ({ name }) =>
      isMarked ? this.#marks.put(name, uid, 0) : this.#marks.delete(name, uid)
    )
    if (hasGaps) throw new RingsetError('SET_UNAVAILABLE')
  }

  async #groupsOf(uid: string): Promise<{ name: string; isMember: boolean }[]> {
    const groups = []
    for await (const { session, role } of conversationsOf(this.#context, uid, true)) {
      groups.push({ name: parseSession(session).routingKey, isMember: role !== undefined })
    }
    return groups
  }
}

/** Extends a list of the guest record, if the record has that list. Throws BAD_REQUEST. */
function withGroups(listed: string[] | undefined, added: readonly string[]): string[] | undefined {
  const all = listed && [...new Set([...listed, ...added])]
  if (all === undefined || all.length <= guestLimits.addedGroups) return all
  throw new RingsetError(
    'BAD_REQUEST',
    `a new guest can be invited to at most ${guestLimits.addedGroups} groups`
  )
}

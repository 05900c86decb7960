import { createHmac, randomBytes } from 'node:crypto'
import { ignoring, RingsetError } from '@ringset/base'
import { accountUid } from '@ringset/base/input'
import { type StoredTeamLink, teamRecords } from '@ringset/protocol/records'
import { isSuspended, refusalError, requireOpen } from '@ringset/routing-table/access'
import { linkCode } from '../foundation/accounts/accounts.ts'
import type { ServiceContext } from '../foundation/context/context.ts'
import type { Collection } from '../foundation/records/collection.ts'
import { placedId } from '../foundation/records/placed-id.ts'
import { ignoreUnavailable } from '../foundation/records/sets.ts'
import { hashOf } from '../foundation/sign-in/guesses/known-sources.ts'
import { isTaken } from '../foundation/users/known-users.ts'
import { mayStillInvite } from '../foundation/users/link-sources.ts'
import { currentUid } from '../foundation/users/retired-uids.ts'

/** A new account's personal link is short-lived, because the page uses it immediately. */
const personalLinkMs = 600_000

/** A link's id may end with four extra digits, which encode its tenant's first slot. */
const isId = (text: string): boolean => /^[0-9a-f]{12}([0-9a-f]{4})?$/.test(text)

interface Joining {
  readonly code: string
  readonly user: string
  readonly name: string
  readonly attempt?: string | undefined
}

/**
 * Links with which a limited number of people create their own accounts. A use is counted before
 * its invitation is created, so the limit is exact without a transaction.
 */
export class TeamLinks {
  readonly #context: ServiceContext
  readonly #links: Collection<StoredTeamLink>

  constructor(context: ServiceContext) {
    this.#context = context
    this.#links = context.records.collection(teamRecords.link)
  }

  /** Creates a team link. Only the hash of its code is stored. */
  async create(
    facts: Pick<
      StoredTeamLink,
      'prefix' | 'limit' | 'createdBy' | 'creatorUid' | 'keyHash' | 'keyStamp' | 'isOfNarrowKey'
    >,
    lifetimeMs: number
  ) {
    const expiresAtMs = Math.ceil(this.#context.records.wallMs() + lifetimeMs)
    for (const id of this.#newIds(facts.prefix, facts.creatorUid)) {
      const code = `${id}.${randomBytes(24).toString('base64url')}`
      const link = { ...facts, hash: hashOf(code), used: 0, epoch: this.#context.table().epoch }
      const isStored = await this.#links
        .put(this.#ownerOf(id), id, link, { dueAtMs: expiresAtMs })
        .catch(ignoring('SET_UNAVAILABLE'))
      if (isStored) return { ...shown(id, link, expiresAtMs), code }
    }
    throw new RingsetError('SET_UNAVAILABLE')
  }

  /**
   * Yields one id for each set that can store the link. The creator's set comes first, because
   * every use of the link needs that set.
   */
  *#newIds(prefix: string, creatorUid: string | undefined): Generator<string> {
    const view = this.#context.table()
    const setOf = (slot: number) => view.owner(slot)?.setId
    const tenant = view.table?.tenants.find(tenant => tenant.prefix === prefix)
    const suffix = tenant?.first.toString(16).padStart(4, '0') ?? ''
    const preferred = creatorUid && setOf(view.slotOf(creatorUid))
    const setIds = this.#context.records
      .requireSets()
      .ids(tenant?.prefix ?? '')
      .toSorted((a, b) => Number(b === preferred) - Number(a === preferred))
    const nameOf = (id: string) => this.#ownerOf(id + suffix)
    for (const setId of setIds)
      yield placedId(view.table!.slotCount, id => setOf(view.slotOf(nameOf(id))) === setId) + suffix
  }

  /**
   * The record owner for a link. A removed tenant keeps its slots, so its links can still be found
   * until they are deleted.
   */
  #ownerOf(id: string): string {
    const firstSlot = Number.parseInt(id.slice(12), 16)
    const { tenants = [], splits = [], slotCount = 1 } = this.#context.table().table ?? {}
    const range =
      tenants.find(({ first }) => first === firstSlot) ?? splits[firstSlot / slotCount - 1]
    return `${range?.prefix ?? ''}#team-link/${id}`
  }

  /**
   * Scans one page of links, and deletes those of this tenant that were created before `epoch`.
   * Rejects with SET_UNAVAILABLE if a set does not answer.
   * @returns the `after` value for the next page, or undefined after the last page.
   */
  async deleteOlder(prefix: string, epoch: number, after?: string): Promise<string | undefined> {
    const { items, next, isPartial } = await this.#links.find({ after })
    if (isPartial) throw new RingsetError('SET_UNAVAILABLE', 'a set that stores team links is down')
    for (const { owner, key, value } of items) {
      if (value.prefix === prefix && (value.epoch ?? 0) < epoch)
        await this.#links.delete(owner, key)
    }
    return next
  }

  /** Detects a link left over from an interrupted tenant change, which should have deleted it. */
  #hasLostTenant({ prefix, epoch = 0 }: StoredTeamLink): boolean {
    const split = this.#context.table().table?.splits?.find(one => one.prefix === prefix)
    return this.#context.directory.prefixOf(prefix) !== prefix || epoch < (split?.changedEpoch ?? 0)
  }

  async list(after: string | undefined) {
    const { items, ...page } = await this.#links.find({ after })
    const links = items.map(async ({ key, value, dueAtMs }) => {
      const mayInvite = await mayStillInvite(this.#context, value).catch(ignoreUnavailable)
      return { ...shown(key, value, dueAtMs), ...(mayInvite === false && { isSuspended: true }) }
    })
    return { links: await Promise.all(links), ...page }
  }

  /**
   * Rejects with INVITATION_INVALID. @param owns returns whether the caller may manage links with
   * the given tenant prefix.
   */
  async revoke(id: string, owns: (prefix: string) => boolean): Promise<void> {
    const found = isId(id) && (await this.#links.get(this.#ownerOf(id), id))
    if (!found || !owns(found.value.prefix)) {
      throw new RingsetError('INVITATION_INVALID', 'no team link has this id')
    }
    await this.#links.delete(this.#ownerOf(id), id)
  }

  /** Looks up a link. Rejects with INVITATION_INVALID unless it can still be used. */
  async open(code: string): Promise<{ id: string; link: StoredTeamLink }> {
    const { id, link } = await this.#find(code)
    return { id, link: usable(link, code) }
  }

  /** Finds a link by its code, even if the link has reached its limit. */
  async #find(code: string): Promise<{ id: string; link: StoredTeamLink }> {
    const id = code.split('.')[0]!
    if (isId(id)) requireOpen(this.#context.table().table, this.#ownerOf(id))
    const link = isId(id) ? (await this.#links.get(this.#ownerOf(id), id))?.value : undefined
    if (link?.hash !== hashOf(code)) throw new RingsetError('INVITATION_INVALID')
    if (isSuspended(this.#context.table().table, link.prefix))
      throw refusalError('TENANT_SUSPENDED')
    if (this.#hasLostTenant(link) || !(await mayStillInvite(this.#context, link)))
      throw new RingsetError('INVITATION_INVALID')
    return { id, link }
  }

  /** A user name in its stored form, with the tenant's prefix. Throws BAD_UID. */
  #nameFor({ prefix }: StoredTeamLink, userName: string): string {
    const name = accountUid(userName) ?? ''
    const uid = name.startsWith(prefix) ? name : prefix + name
    // Refuse e-mail addresses, because nothing proves that the address belongs to this person.
    const isValid = uid !== prefix && uid === accountUid(uid) && !name.includes('@')
    if (isValid && this.#context.directory.prefixOf(uid) === prefix) return uid
    throw new RingsetError(
      'BAD_UID',
      "a user name can contain up to 64 characters from a-z, 0-9 and . _ + ' = -"
    )
  }

  /**
   * Creates an account, and resolves with the code of its personal link. The use is counted first,
   * so a crash can waste a use but not exceed the limit. A retry with the same `attempt` gets the
   * same personal link while that is unused. Rejects with ACCOUNT_EXISTS.
   * @param check called before anything changes, and may throw to refuse the uid.
   */
  async join({ code, user, name, attempt }: Joining, check: (uid: string) => Promise<void>) {
    const { id, link } = await this.#find(code)
    const userName = this.#nameFor(link, user)
    requireOpen(this.#context.table().table, userName)
    const uid = await currentUid(this.#context, userName)
    const secret = attempt && createHmac('sha256', code).update(`${uid} ${attempt}`).digest()
    const earlier = secret && linkCode(uid, secret)
    if (
      earlier &&
      (await this.#context.accounts.open(earlier).catch(ignoring('INVITATION_INVALID')))
    )
      return { id, uid, code: earlier }
    usable(link, code)
    await check(uid)
    if (reservedNames.includes(userName.slice(link.prefix.length))) throw taken()
    if (await isTaken(this.#context, uid)) throw taken()
    await this.#links.update(this.#ownerOf(id), id, now => ({
      ...usable(now, code),
      used: now!.used + 1
    }))
    try {
      const { isOfNarrowKey, creatorUid, keyHash, keyStamp } = link
      const invitation = {
        name,
        isOfNarrowKey,
        creator: { creatorUid, keyHash, keyStamp, teamLink: { owner: this.#ownerOf(id), id } },
        ...(secret && { secret })
      }
      const personal = await this.#context.accounts.invite(
        uid,
        invitation,
        personalLinkMs,
        role => {
          if (role !== undefined) throw taken()
        }
      )
      return { id, uid, code: personal.code }
    } catch (error) {
      if (error instanceof RingsetError && error.code === 'ACCOUNT_EXISTS') {
        await this.#links.update(
          this.#ownerOf(id),
          id,
          now => now && { ...now, used: now.used - 1 }
        )
      }
      throw error
    }
  }
}

/** Reserved to prevent impersonation of the service and conflicts with group-wide mentions. */
const reservedNames = ['ringset', 'all', 'channel', 'here', 'everyone']

const taken = () => new RingsetError('ACCOUNT_EXISTS', 'this user name is taken')

function usable(link: StoredTeamLink | undefined, code: string): StoredTeamLink {
  if (link?.hash === hashOf(code) && link.used < link.limit) return link
  throw new RingsetError('INVITATION_INVALID')
}

function shown(
  id: string,
  { prefix, limit, used, createdBy }: StoredTeamLink,
  expiresAtMs: number
) {
  return { id, prefix, limit, used, createdBy, expiresAtMs }
}

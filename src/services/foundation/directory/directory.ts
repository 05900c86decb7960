import { RingsetError } from '@ringset/base'
import { accountUid } from '@ringset/base/input'
import { checkUid, isUid } from '@ringset/protocol'
import { nameWords, type Profile, type ProfileChange } from '@ringset/protocol/features'
import { directoryRecords, type StoredProfile } from '@ringset/protocol/records'
import {
  findTenant,
  isSharedBot,
  noTenant,
  type TenantSplit,
  type Tenants,
  tenantOf
} from '@ringset/routing-table'
import { LRUCache } from 'lru-cache'
import { Addresses } from '../records/addresses.ts'
import type { Collection } from '../records/collection.ts'
import { type Records, taskRetryMs } from '../records/records.ts'
import { readAvailable } from '../records/sets.ts'
import {
  checkedHandle,
  checkedName,
  checkedStatus,
  handlesFor,
  type NameHints,
  nameFrom,
  normalHandle,
  skeletonOf
} from './names.ts'
import { listTermOf, matches, spellingsOf } from './people-index.ts'
import { checkedPicture, type Picture } from './pictures.ts'
import { isFindable, ProfileStore, storedPicture } from './profile-store.ts'
import { type TermEra, TermMigration } from './term-migration.ts'

export const directoryLimits = {
  /**
   * The maximum number of users per profile request.
   * @limit Sign-in and profiles: users in one request for profiles → `BAD_REQUEST`; the SDK splits
   * its requests
   */
  batchUsers: 100,
  /** The default and maximum number of search results. */
  searchResults: 20,
  /**
   * @limit Sign-in and profiles: results per search for people → the response includes `hasMore`.
   * The default is 20
   */
  searchResultsMax: 100,
  /** People in a page of the list. At the limit: `next` names the following page. */
  listedPerPage: 50,
  /** The size and TTL of a server's profile cache. */
  cachedProfiles: 10_000,
  cachedMs: 10_000
} as const

const retiredHandlePrefix = 'deleted.'

export interface DirectoryOptions {
  readonly records: Records
  /** The live settings, which are updated in place. */
  readonly cluster: {
    readonly isolateTenants: boolean | 'auto'
    readonly sharedBots?: readonly string[]
  }
  wallMs(): number
  /** Sorted by prefix. Undefined without a routing table. */
  tenants(): Tenants | undefined
  /** See `GuestScopes.isVisible`. */
  isVisible(viewer: string, uid: string, isConfined: boolean): Promise<boolean>
  /** Whether the permissions forbid users to find each other. Default: no. */
  isConfined?(): boolean
  /** Returns a guest's contacts, or undefined if the viewer is not a guest. */
  guestContacts(viewer: string): Promise<Contacts | undefined>
  /** Default: `new`. */
  termEra?(): TermEra
  /** The tenant splits of the routing table, if it has any. */
  splits?(): readonly TenantSplit[] | undefined
}

/** The users in a guest's conversations. */
interface Contacts {
  readonly uids: readonly string[]
  /** True if the members of groups in an unavailable set are missing. */
  readonly isPartial: boolean
}

/** A profile as its user and operators see it. */
export interface FullProfile extends Profile {
  readonly isListed: boolean
}

export interface People {
  readonly profiles: Profile[]
  /** True if users in an unavailable set may be missing. */
  readonly isPartial: boolean
}

/** A user, or undefined for operators and back ends, who see all tenants. */
type Viewer = string | undefined

/**
 * Profiles, handles and people search: see docs/reference/rules.md. Unless stated otherwise,
 * methods reject with router errors.
 */
export class Directory {
  readonly #options: DirectoryOptions
  readonly #store: ProfileStore
  readonly #migration: TermMigration
  readonly #wanted: Collection<{ wanted: string; given: string }>
  readonly #cache = new LRUCache<
    string,
    { atMs: number; read: Promise<StoredProfile | undefined> }
  >({ max: directoryLimits.cachedProfiles })

  constructor(options: DirectoryOptions) {
    this.#options = options
    const era = options.termEra ?? ((): TermEra => 'new')
    this.#store = new ProfileStore({
      ...options,
      termRules: () => (era() === 'upgrading' ? 'former' : 'current'),
      prefixOf: uid => this.prefixOf(uid),
      formerPrefixes: prefix => this.#formerPrefixes(prefix)
    })
    this.#migration = new TermMigration({
      records: options.records,
      store: this.#store,
      era,
      prefixes: () => this.#tenants().tenants.map(({ prefix }) => prefix)
    })
    options.records.onErase(uid => this.remove(uid))
    this.#wanted = options.records.collection(directoryRecords.wantedHandle)
    options.records.onDue(this.#wanted, async ({ owner, value }) => {
      await this.#replaceHandle(owner, value.given, value.wanted)
    })
  }

  /** The prefix of a user's tenant; empty without a tenant. Throws NO_TABLE. */
  prefixOf(uid: string): string {
    return tenantOf(uid, this.#tenants())?.prefix ?? ''
  }

  /** Whether a user is a bot that serves all tenants. Throws NO_TABLE. */
  isSharedBot(uid: string): boolean {
    return isSharedBot(this.#tenants(), this.#options.cluster.sharedBots ?? [], uid)
  }

  /** Returns a user's name for server-generated text, falling back to the uid. Never rejects. */
  async displayName(uid: string): Promise<string> {
    return (await this.profile(uid).catch(() => undefined))?.name ?? uid
  }

  /**
   * Returns a profile, which may be up to `directoryLimits.cachedMs` old. Returns undefined if it
   * does not exist or the viewer must not see it.
   */
  async profile(uid: string, viewer?: Viewer): Promise<Profile | undefined> {
    const stored = (await this.isVisible(viewer, uid)) ? await this.#cached(uid) : undefined
    return stored?.handle ? this.#shown(uid, stored, viewer) : undefined
  }

  /** Whether the viewer may see the profile of a user whom they name by uid. */
  isVisible(viewer: Viewer, uid: string): Promise<boolean> {
    return this.#maySee(viewer, uid, this.#options.isConfined?.())
  }

  /** The current profile. Throws BAD_UID. */
  async fullProfile(uid: string): Promise<FullProfile | undefined> {
    checkUid(uid)
    const stored = await this.#store.get(uid)
    return stored?.handle ? fullProfileOf(uid, stored) : undefined
  }

  async picture(uid: string, viewer?: Viewer): Promise<Picture | undefined> {
    const stored = (await this.isVisible(viewer, uid)) ? await this.#store.get(uid) : undefined
    return stored && (await this.#store.picture(uid, stored))
  }

  /**
   * Finds a user by handle: `ann` in the tenant of the viewer, or `ann@TENANT`. Anyone but
   * a guest may also give the address of an account. Rejects with USER_UNKNOWN.
   */
  async resolve(given: string, viewer?: Viewer): Promise<Profile> {
    const [, name = '', label] = /^@?([^@]+)(?:@(.+))?$/.exec(given.trim()) ?? []
    const handle = normalHandle(name)
    const own = viewer === undefined ? '' : this.prefixOf(viewer)
    const prefix = label === undefined ? own : this.#prefixNamed(label)
    const isAllowed = prefix !== undefined && (prefix === own || !this.#isIsolated(viewer))
    const holder = isAllowed && handle ? await this.#holderOf(prefix, handle, viewer) : undefined
    if (holder?.value.handle === handle && (await this.#maySee(viewer, holder.owner))) {
      return this.#shown(holder.owner, holder.value, viewer)
    }
    const profile = prefix === undefined ? await this.#ofAddress(given, viewer) : undefined
    if (profile !== undefined) return profile
    throw new RingsetError('USER_UNKNOWN', `no user has the handle @${handle.slice(0, 64)}`)
  }

  async #ofAddress(given: string, viewer: Viewer): Promise<Profile | undefined> {
    const address = accountUid(given)
    if (address === undefined) return undefined
    if (viewer !== undefined && (await this.#options.guestContacts(viewer)) !== undefined)
      return undefined
    const uid = await new Addresses(this.#options.records).uidOf(address)
    return uid === undefined ? undefined : await this.profile(uid, viewer)
  }

  /**
   * For a guest, this compares the handle with the profiles within the guest's scope. It never
   * reads the handle index, because the latency would reveal whether the handle exists (I-9).
   */
  async #holderOf(prefix: string, handle: string, viewer: Viewer) {
    const contacts = viewer === undefined ? undefined : await this.#options.guestContacts(viewer)
    if (contacts === undefined) return await this.#store.holderOf(prefix, handle)
    // Also try the handle as a uid. Many handles equal user names, so this finds people beyond the
    // contact limit.
    const uids = [...new Set([prefix + handle, ...contacts.uids])]
    const { found, hasGaps } = await readAvailable(uids, async owner => {
      if (this.prefixOf(owner) !== prefix || !(await this.#maySee(viewer, owner))) return undefined
      if ((await this.#cached(owner))?.handle !== handle) return undefined
      // Check the stored profile, because the cached handle may have been reassigned to another
      // user.
      const value = await this.#store.get(owner)
      return value?.handle === handle ? { owner, value } : undefined
    })
    if (found.length === 0 && (hasGaps || contacts.isPartial)) {
      throw new RingsetError('SET_UNAVAILABLE')
    }
    return found[0]
  }

  /** The listed users of the tenant with this prefix who match `text`, best match first. */
  async search(
    prefix: string,
    text: string,
    searchResults: number = directoryLimits.searchResults
  ): Promise<People & { hasMore?: true }> {
    const query = nameWords(text)
    if (query.length === 0) return { profiles: [], isPartial: false }
    const [indexed, unmigrated] = await Promise.all([
      this.#store.index.find(prefix, query, searchResults + 1),
      this.#migration.findUnmigrated(prefix, text, query, searchResults + 1)
    ])
    const lookups = [indexed, ...unmigrated]
    const uids = [...new Set(lookups.flatMap(lookup => lookup.uids))]
    let isPartial = lookups.some(lookup => lookup.isPartial)
    const found: Profile[] = []
    const isMatch = (profile: Profile): boolean =>
      this.prefixOf(profile.uid) === prefix &&
      spellingsOf(profile, 'current').some(words => matches(query, words))
    // More candidates are read only where many of them may be unavailable, or may not match.
    const goesOn = (): boolean => isPartial || unmigrated.length > 0
    do {
      const read = await readAvailable(uids.splice(0, searchResults), this.#listed)
      found.push(...read.found.filter(isMatch))
      isPartial ||= read.hasGaps
    } while (goesOn() && uids.length > 0 && found.length < searchResults)
    const isExact = ({ handle }: Profile): number => Number(handle === normalHandle(text.trim()))
    isPartial ||= this.#formerPrefixes(prefix).length > 0
    const profiles = found.sort((a, b) => isExact(b) - isExact(a))
    const hasMore = uids.length > 0 || profiles.length > searchResults
    return { profiles: profiles.slice(0, searchResults), isPartial, ...(hasMore && { hasMore }) }
  }

  /**
   * Returns a page of a tenant's listed users, sorted by name.
   * @param after the `next` value of the previous page.
   */
  async list(prefix: string, after?: string): Promise<People & { next?: string }> {
    const { listedPerPage } = directoryLimits
    const { entries, next, isPartial } = await this.#store.index.list(prefix, after, listedPerPage)
    const { found, hasGaps } = await readAvailable(entries, async ({ uid, term }) => {
      const profile = await this.#listed(uid)
      const isCurrent = profile && listTermOf(profile) === term && this.prefixOf(uid) === prefix
      return isCurrent ? profile : undefined
    })
    const isChanging = this.#formerPrefixes(prefix).length > 0
    return {
      profiles: found,
      isPartial: isPartial || hasGaps || isChanging,
      ...(next !== undefined && { next })
    }
  }

  /**
   * Creates a profile with a free handle, unless the user already has a profile. The name follows
   * `hints` until the user chooses a name. Throws BAD_UID.
   * @param isInvited marks a new profile as invited.
   */
  async ensure(hints: NameHints, isInvited?: true): Promise<FullProfile> {
    const { uid } = hints
    checkUid(uid)
    const given = nameFrom(hints.name)
    const profile = await this.#change(uid, before => {
      if (before === undefined) return { ...firstProfile(hints), isInvited }
      if (given === undefined || before.provided.name === undefined) return before
      return { ...before, name: given, provided: { ...before.provided, name: given } }
    })
    if (profile.handle !== '') return fullProfileOf(uid, profile)
    return fullProfileOf(uid, await this.#giveHandle({ ...hints, name: profile.name }))
  }

  /** Like `ensure`, for a bot. Rejects with ACCOUNT_EXISTS if a person has the uid. */
  async ensureBot(hints: NameHints, isListed: boolean): Promise<FullProfile> {
    checkUid(hints.uid)
    await this.#change(hints.uid, before => {
      if (before && !before.isBot)
        throw new RingsetError('ACCOUNT_EXISTS', 'this uid belongs to a person, not a bot')
      return { ...(before ?? firstProfile(hints)), isBot: true, isListed }
    })
    return await this.ensure(hints)
  }

  /**
   * Assigns a handle. A candidate is skipped if the set that stores its claim is unavailable, and a
   * task retries it later.
   */
  async #giveHandle(hints: NameHints, old = ''): Promise<StoredProfile> {
    const { wallMs } = this.#options
    let wanted: string | undefined
    for (const given of handlesFor(hints)) {
      const profile = await this.#replaceHandle(hints.uid, old, given).catch(error => {
        if (error?.code !== 'SET_UNAVAILABLE') throw error
        wanted ??= given
      })
      if (!profile) continue
      if (wanted !== undefined && profile.handle === given) {
        await this.#wanted.put(
          hints.uid,
          '',
          { wanted, given },
          { dueAtMs: wallMs() + taskRetryMs }
        )
      }
      return profile
    }
    throw new RingsetError(wanted === undefined ? 'HANDLE_TAKEN' : 'SET_UNAVAILABLE')
  }

  /**
   * Replaces the handle only if it is still `old`. Returns undefined if the new handle is taken.
   */
  #replaceHandle(uid: string, old: string, handle: string): Promise<StoredProfile | undefined> {
    return this.#change(uid, before => {
      const present = existing(before)
      return present.handle === old ? { ...present, handle } : present
    }).catch(error => {
      if (error?.code === 'HANDLE_TAKEN') return undefined
      throw error
    })
  }

  /** Creates the profile if it is missing. Rejects with BAD_PROFILE and HANDLE_TAKEN. */
  async update(uid: string, change: ProfileChange): Promise<FullProfile> {
    const name = change.name === undefined ? undefined : checkedName(change.name)
    const handle = change.handle === undefined ? undefined : checkedHandle(change.handle)
    const status = change.status === undefined ? undefined : checkedStatus(change.status)
    const picture = change.picture?.length ? checkedPicture(change.picture) : undefined
    await this.ensure({ uid, userName: handle })
    const edit = (stored: StoredProfile | undefined): StoredProfile => {
      const before = existing(stored)
      const provided = { ...before.provided }
      if (name !== undefined && name !== before.name) delete provided.name
      if (change.picture !== undefined) delete provided.picture
      return {
        ...before,
        name: name ?? before.name,
        handle: handle ?? before.handle,
        status: status ?? before.status,
        isListed: change.isListed ?? before.isListed,
        ...(change.picture && { picture: picture && storedPicture(picture) }),
        provided
      }
    }
    return fullProfileOf(uid, await this.#change(uid, edit, picture))
  }

  /**
   * Stores a picture from an identity provider, unless the user has chosen or removed their
   * picture.
   * @param source uniquely identifies the picture. `fetch` is called at most once per source.
   */
  async providePicture(uid: string, source: string, fetch: () => Promise<Picture>): Promise<void> {
    const isWanted = (profile: StoredProfile | undefined): profile is StoredProfile =>
      profile?.provided.picture !== undefined && profile.provided.picture !== source
    if (!isWanted(await this.#store.get(uid))) return
    const picture = await fetch()
    const edit = (before: StoredProfile | undefined): StoredProfile | undefined => {
      if (!isWanted(before)) return before
      const provided = { ...before.provided, picture: source }
      return { ...before, picture: storedPicture(picture), provided }
    }
    await this.#change(uid, edit, picture)
  }

  /** Changes `Profile.state` or `Profile.isGuest`. Has no effect without a profile. */
  async label(
    uid: string,
    label: 'isInvited' | 'isDeactivated' | 'isGuest',
    isSet: boolean
  ): Promise<void> {
    await this.#change(uid, before => before && { ...before, [label]: isSet || undefined })
  }

  /**
   * Moves the handle and the search terms of a user to the user's current tenant, after a tenant
   * was added or removed. It is idempotent.
   * @returns the user's new handle, if the old handle is already taken in that tenant.
   */
  async reindex(uid: string): Promise<string | undefined> {
    const taken = await this.#store.reindex(uid)
    if (taken === undefined) return undefined
    for (const given of handlesFor({ uid, name: taken.name, userName: taken.handle })) {
      if (skeletonOf(given) === skeletonOf(taken.handle)) continue
      const profile = await this.#replaceHandle(uid, taken.handle, given)
      if (profile !== undefined) return (await this.reindex(uid)) ?? profile.handle
    }
    throw new RingsetError('HANDLE_TAKEN')
  }

  /** Returns a tenant user's handle if it is also used by someone outside any tenant. */
  async handleTakenOutside(uid: string): Promise<string | undefined> {
    const handle = (await this.#store.get(uid))?.handle
    return handle && (await this.#store.holderOf('', handle)) ? handle : undefined
  }

  /** Unlists a profile and frees its handle. The name stays, because messages still show it. */
  async retire(uid: string): Promise<void> {
    const profile = await this.#change(uid, before => before && { ...before, isListed: false })
    if (!profile?.handle || profile.handle.startsWith(retiredHandlePrefix)) return
    await this.#giveHandle({ uid, userName: retiredHandlePrefix + profile.handle }, profile.handle)
  }

  /** Deletes a profile, and frees its handle. */
  async remove(uid: string): Promise<void> {
    await this.#change(uid, () => undefined)
  }

  readonly #change: ProfileStore['change'] = (uid, edit, picture) =>
    this.#store.change(uid, edit, picture).finally(() => this.#cache.delete(uid))

  readonly #listed = async (uid: string): Promise<Profile | undefined> => {
    const stored = await this.#store.get(uid)
    return isFindable(stored) && stored.handle !== '' ? profileOf(uid, stored) : undefined
  }

  #cached(uid: string): Promise<StoredProfile | undefined> {
    const atMs = this.#options.wallMs()
    const known = this.#cache.get(uid)
    if (known && Math.abs(atMs - known.atMs) < directoryLimits.cachedMs) return known.read
    const read = this.#store.get(uid)
    read.catch(() => this.#cache.delete(uid))
    this.#cache.set(uid, { atMs, read })
    return read
  }

  #isIsolated(viewer: Viewer): boolean {
    return viewer !== undefined && this.#options.cluster.isolateTenants !== false
  }

  /** @param isConfined omitted for handles, which a confined user cannot look up at all. */
  async #maySee(viewer: Viewer, uid: string, isConfined = false): Promise<boolean> {
    if (!isUid(uid)) return false
    if (viewer === undefined) return true
    const isForeign = this.#isIsolated(viewer) && this.prefixOf(uid) !== this.prefixOf(viewer)
    if (isForeign && !this.isSharedBot(viewer) && !this.isSharedBot(uid)) return false
    return await this.#options.isVisible(viewer, uid, isConfined)
  }

  /**
   * The profile as a viewer sees it. Handles are unique only within a tenant, so viewers from other
   * tenants also see the tenant.
   */
  #shown(uid: string, stored: StoredProfile, viewer: Viewer): Profile {
    const profile = profileOf(uid, stored)
    if (viewer === undefined || this.prefixOf(viewer) === this.prefixOf(uid)) return profile
    const label = tenantOf(uid, this.#tenants())?.id ?? noTenant
    return { ...profile, handle: `${stored.handle}@${label}` }
  }

  /**
   * The other prefixes under which a tenant's users may still be stored, until `reindex` has run
   * for all of them. @param prefix the tenant's prefix, or an empty string for users without a
   * tenant.
   */
  #formerPrefixes(prefix: string): string[] {
    const changed = (this.#options.splits?.() ?? []).filter(split => split.changedEpoch > 0)
    const removed = changed.map(split => split.prefix).filter(one => this.prefixOf(one) !== one)
    if (prefix === '') return removed
    if (!changed.some(split => split.prefix === prefix)) return []
    return ['', ...removed.filter(one => prefix.startsWith(one))]
  }

  #prefixNamed(label: string): string | undefined {
    const tenant = findTenant(this.#tenants(), label)
    return tenant?.prefix ?? (label === noTenant ? '' : undefined)
  }

  #tenants(): Tenants {
    const tenants = this.#options.tenants()
    if (tenants === undefined) throw new RingsetError('NO_TABLE')
    return tenants
  }
}

function firstProfile({ uid, name: given, userName }: NameHints): StoredProfile {
  const name = nameFrom(given) ?? nameFrom(userName) ?? nameFrom(uid) ?? 'User'
  return { name, handle: '', status: '', isListed: true, provided: { name, picture: '' } }
}

/** Throws USER_UNKNOWN if the profile is gone, as happens when the user is erased concurrently. */
function existing(profile: StoredProfile | undefined): StoredProfile {
  if (profile === undefined) throw new RingsetError('USER_UNKNOWN')
  return profile
}

function profileOf(uid: string, stored: StoredProfile): Profile {
  const { name, handle, status, picture, isDeactivated, isInvited, isBot, isGuest } = stored
  const state = isDeactivated ? 'deactivated' : isInvited && 'invited'
  return {
    uid,
    name,
    handle,
    status,
    pictureId: picture?.id ?? '',
    ...(state && { state }),
    ...(isBot && { isBot }),
    ...(isGuest && { isGuest })
  }
}

function fullProfileOf(uid: string, stored: StoredProfile): FullProfile {
  return { ...profileOf(uid, stored), isListed: stored.isListed }
}

import { createHash, randomUUID } from 'node:crypto'
import { ignoring, RingsetError } from '@ringset/base'
import { type RecordChange, recordLimits } from '@ringset/protocol/packets'
import { directoryRecords, type Names, type StoredProfile } from '@ringset/protocol/records'
import type { Collection, Item } from '../records/collection.ts'
import { compareAndSet, conflict } from '../records/compare-and-set.ts'
import { type Records, taskRetryMs } from '../records/records.ts'
import { SharedIndex } from '../records/shared-index.ts'
import { skeletonOf } from './names.ts'
import { PeopleIndex, possibleTermsOf, type TermRules, termsOf } from './people-index.ts'
import { type Picture, pictureIdOf } from './pictures.ts'

/** Base64 characters per record. */
const partLength = 4_000

export interface ProfileStoreOptions {
  readonly records: Records
  wallMs(): number
  /** The prefix of a user's tenant; empty without a tenant. */
  prefixOf(uid: string): string
  /**
   * Returns the former prefixes under which this prefix's users may still have claims and entries.
   */
  formerPrefixes(prefix: string): readonly string[]
  termRules(): TermRules
}

/**
 * Profiles, and what is derived from them: handle claims and the search index. The three have
 * different owners, so they cannot be written atomically. The profile is the source of truth: a
 * claim or an entry that it does not confirm has no effect.
 */
export class ProfileStore {
  readonly index: PeopleIndex
  readonly #options: ProfileStoreOptions
  readonly #profiles: Collection<StoredProfile>
  readonly #pictures: Collection<string>
  /** The uid that has claimed a skeleton. */
  readonly #claims: Collection<string>
  /**
   * The handle index. Its copies are used only to find a handle's user, never to decide that a
   * handle is free.
   */
  readonly #handles: SharedIndex<string>
  readonly #tasks: Collection<Names>

  constructor(options: ProfileStoreOptions) {
    const { records } = options
    this.#options = options
    this.index = new PeopleIndex(records)
    this.#profiles = records.collection(directoryRecords.profile)
    this.#pictures = records.collection(directoryRecords.picture)
    this.#handles = new SharedIndex(records, directoryRecords.handle)
    this.#claims = this.#handles.entries
    this.#tasks = records.collection(directoryRecords.change)
    records.onDue(this.#tasks, ({ owner, value }) => this.#reconcile(owner, value))
  }

  async get(uid: string): Promise<StoredProfile | undefined> {
    return (await this.#profiles.get(uid))?.value
  }

  /** Finds the user who has this handle, or a handle that looks like it. */
  async holderOf(prefix: string, handle: string): Promise<Item<StoredProfile> | undefined> {
    for (const scope of [prefix, ...this.#options.formerPrefixes(prefix)]) {
      const { items, isPartial } = await this.#handles.list(claimOwner(scope, handle), {
        tenant: scope
      })
      for (const claim of items) {
        const profile = await this.#profiles.get(claim.value)
        if (this.#holdsIn(prefix, profile, handle)) return profile
      }
      if (isPartial) throw new RingsetError('SET_UNAVAILABLE')
    }
    return undefined
  }

  /**
   * Whether a profile confirms a claim. The claims of a user who has changed tenant do not count.
   */
  #holdsIn(prefix: string, profile: Item<StoredProfile> | undefined, handle: string): boolean {
    return holds(profile?.value, handle) && this.#options.prefixOf(profile!.owner) === prefix
  }

  /**
   * Moves a user's handle claim and index entries from former prefixes to the current prefix.
   * @returns the profile if its handle is already taken there. In that case, nothing is changed.
   */
  async reindex(uid: string): Promise<StoredProfile | undefined> {
    return compareAndSet<StoredProfile | undefined>(async () => {
      const stored = await this.#profiles.get(uid)
      if (!stored?.value.handle) return undefined
      const { value: profile, version } = stored
      const isClaimed = await this.#claim(uid, profile.handle).catch(ignoring('HANDLE_TAKEN'))
      if (isClaimed === undefined) return profile
      const changes = [
        this.#profiles.putting('', profile, { version }),
        ...this.#copyChanges(this.#options.prefixOf(uid), uid, profile, profile)
      ]
      if (!isClaimed || !(await this.#options.records.write(uid, changes))) return conflict
      await this.#reconcile(uid, [{ name: profile.name, handle: profile.handle }])
      return undefined
    })
  }

  /**
   * Returns undefined if there is no picture, or if the picture has changed since the profile was
   * read.
   */
  async picture(uid: string, { picture }: StoredProfile): Promise<Picture | undefined> {
    if (picture === undefined) return undefined
    const parts = await Promise.all(
      partKeys(picture.parts).map(key => this.#pictures.get(uid, key))
    )
    const bytes = Buffer.from(parts.map(part => part?.value).join(''), 'base64')
    return pictureIdOf(bytes) === picture.id ? { ...picture, bytes } : undefined
  }

  /**
   * Replaces a profile with the result of `edit`, which is retried after a concurrent change. If
   * `edit` returns undefined, the profile is deleted. A new profile has no handle. Rejects with
   * HANDLE_TAKEN.
   * @param picture the picture's content, needed if the edited profile may refer to a new picture.
   */
  async change<R extends StoredProfile | undefined>(
    uid: string,
    edit: (profile: StoredProfile | undefined) => R,
    picture?: Picture
  ): Promise<R> {
    return compareAndSet<R>(async () => {
      const stored = await this.#profiles.get(uid)
      const profile = edit(stored?.value)
      if (JSON.stringify(profile) === JSON.stringify(stored?.value)) return profile
      const needsClaim = profile?.handle && !holds(stored?.value, profile.handle)
      if (needsClaim) await this.#refuseFormerClaim(uid, profile.handle)
      const mayWrite = !needsClaim || (await this.#claim(uid, profile.handle))
      if (mayWrite && (await this.#write(uid, stored, profile, picture))) return profile
      return conflict
    })
  }

  /** Returns false if the profile was changed concurrently. */
  async #write(
    uid: string,
    stored: Item<StoredProfile> | undefined,
    profile: StoredProfile | undefined,
    picture: Picture | undefined
  ): Promise<boolean> {
    const { records, wallMs } = this.#options
    const before = stored?.value
    const version = stored?.version ?? 0
    const changes = [
      profile
        ? this.#profiles.putting('', profile, { version })
        : this.#profiles.deleting('', version),
      ...this.#pictureChanges(before, profile, picture)
    ]
    if (derivedFrom(before) === derivedFrom(profile)) return await records.write(uid, changes)
    const names = [before, profile].flatMap(profile =>
      profile ? { name: profile.name, handle: profile.handle } : []
    )
    const key = randomUUID()
    changes.push(...this.#copyChanges(this.#options.prefixOf(uid), uid, before, profile))
    changes.push(this.#tasks.putting(key, names, { dueAtMs: wallMs() + taskRetryMs }))
    if (!(await records.write(uid, changes))) return false
    // If this fails, the task remains and an entry point runs it later.
    await this.#reconcile(uid, names)
      .then(() => this.#tasks.delete(uid, key))
      .catch(() => undefined)
    return true
  }

  #copyChanges(
    prefix: string,
    uid: string,
    before?: StoredProfile,
    profile?: StoredProfile
  ): RecordChange[] {
    const stored = isFindable(before) ? possibleTermsOf(before) : []
    const copying = (handle: string, value?: string) =>
      this.#handles.copying({ owner: claimOwner(prefix, handle), value })
    return [
      ...this.index.copying(prefix, uid, stored, this.#wantedTerms(profile)),
      ...(before?.handle && !holds(profile, before.handle) ? [copying(before.handle)] : []),
      ...(profile?.handle ? [copying(profile.handle, uid)] : [])
    ]
  }

  #wantedTerms(profile?: StoredProfile): string[] {
    return isFindable(profile) ? termsOf(profile, this.#options.termRules()) : []
  }

  #pictureChanges(
    before: StoredProfile | undefined,
    profile: StoredProfile | undefined,
    picture: Picture | undefined
  ): RecordChange[] {
    if (before?.picture?.id === profile?.picture?.id) return []
    const data = (profile?.picture && picture?.bytes.toString('base64')) ?? ''
    const count = Math.max(before?.picture?.parts ?? 0, profile?.picture?.parts ?? 0)
    return partKeys(count).map((key, i) => {
      const part = data.slice(i * partLength, (i + 1) * partLength)
      return part === '' ? this.#pictures.deleting(key) : this.#pictures.putting(key, part)
    })
  }

  /**
   * Claims a handle. The caller must read the profile first, and afterwards write it only if it is
   * unchanged. Returns false on a concurrent change. Rejects with HANDLE_TAKEN.
   */
  async #claim(uid: string, handle: string): Promise<boolean> {
    const prefix = this.#options.prefixOf(uid)
    const owner = claimOwner(prefix, handle)
    const claim = await this.#claims.get(owner)
    if (claim !== undefined && claim.value !== uid) {
      const holder = await this.#profiles.get(claim.value)
      if (this.#holdsIn(prefix, holder, handle)) throw new RingsetError('HANDLE_TAKEN')
      if (!(await this.#fence(holder))) return false
    }
    // Rewrite even the user's own claim, so that a concurrent attempt to remove it fails.
    return await this.#claims.put(owner, '', uid, { version: claim?.version ?? 0 })
  }

  /** Rejects with HANDLE_TAKEN if the handle belongs to a user who has not been reindexed yet. */
  async #refuseFormerClaim(uid: string, handle: string): Promise<void> {
    const prefix = this.#options.prefixOf(uid)
    if (this.#options.formerPrefixes(prefix).length === 0) return
    const holder = await this.holderOf(prefix, handle)
    if (holder !== undefined && holder.owner !== uid) throw new RingsetError('HANDLE_TAKEN')
  }

  /**
   * Deletes the user's claim unless the profile confirms it. Returns false on a concurrent change.
   */
  async #release(prefix: string, uid: string, handle: string): Promise<boolean> {
    const owner = claimOwner(prefix, handle)
    const claim = await this.#claims.get(owner)
    if (claim?.value !== uid) return true
    const holder = await this.#profiles.get(uid)
    if (this.#holdsIn(prefix, holder, handle)) return true
    return (await this.#fence(holder)) && (await this.#claims.delete(owner, '', claim.version))
  }

  /**
   * Gives a profile a new version. A write that relies on an earlier claim then fails, however late
   * it arrives.
   */
  async #fence(profile: Item<StoredProfile> | undefined): Promise<boolean> {
    if (profile === undefined) return true
    return await this.#profiles.put(profile.owner, '', profile.value, { version: profile.version })
  }

  /** Reconciles the index and the claims with the current profile. */
  async #reconcile(uid: string, names: Names): Promise<void> {
    const prefix = this.#options.prefixOf(uid)
    const touched = new Set(names.flatMap(possibleTermsOf))
    let profile = await this.get(uid)
    return compareAndSet<void>(async () => {
      const wanted = this.#wantedTerms(profile)
      for (const term of wanted) touched.add(term)
      await this.index.write(prefix, uid, touched, wanted)
      const unused = names.filter(({ handle }) => handle !== '' && !holds(profile, handle))
      const released = await Promise.all(
        unused.map(({ handle }) => this.#release(prefix, uid, handle))
      )
      for (const former of this.#options.formerPrefixes(prefix)) {
        if (uid.startsWith(former)) released.push(await this.#leave(former, uid, touched, names))
      }
      // Check again, because these writes may have overwritten a later change.
      const present = await this.get(uid)
      if (derivedFrom(present) === derivedFrom(profile) && !released.includes(false)) return
      profile = present
      return conflict
    })
  }

  /**
   * Deletes a user's entries and claims under a former prefix. A claim stays while it is the only
   * claim on the user's handle. Returns false on a concurrent change.
   */
  async #leave(prefix: string, uid: string, terms: Set<string>, names: Names): Promise<boolean> {
    const { records, prefixOf } = this.#options
    await this.index.write(prefix, uid, terms, [])
    const changes = this.index.copying(prefix, uid, [...terms], [])
    const profile = await this.get(uid)
    for (const handle of new Set(names.flatMap(({ handle }) => handle || []))) {
      const present = await this.#claims.get(claimOwner(prefixOf(uid), handle))
      if (holds(profile, handle) && present?.value !== uid) continue
      if (!(await this.#release(prefix, uid, handle))) return false
      changes.push(this.#handles.copying({ owner: claimOwner(prefix, handle) }))
    }
    while (changes.length > 0) {
      if (!(await records.write(uid, changes.splice(0, recordLimits.changes)))) return false
    }
    return true
  }
}

/** How a profile refers to a picture. */
export function storedPicture({ id, type, bytes }: Picture): StoredProfile['picture'] {
  return { id, type, parts: Math.ceil(bytes.length / (0.75 * partLength)) }
}

export const isFindable = (profile?: StoredProfile): profile is StoredProfile =>
  profile?.isListed === true && !profile.isDeactivated

const partKeys = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i}`)

/** A fingerprint that changes whenever the index or the claims need updating. */
function derivedFrom(profile: StoredProfile | undefined): string {
  return profile?.handle ? JSON.stringify([profile.name, profile.handle, isFindable(profile)]) : ''
}

function holds(profile: StoredProfile | undefined, handle: string): boolean {
  return profile !== undefined && skeletonOf(profile.handle) === skeletonOf(handle)
}

/**
 * The prefix places the record in its tenant's slots. The skeleton is hashed, as it can be long.
 */
function claimOwner(prefix: string, handle: string): string {
  return `${prefix}#handle/${createHash('sha256').update(skeletonOf(handle)).digest('base64url')}`
}

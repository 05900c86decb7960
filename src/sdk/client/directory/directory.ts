import { RingsetError } from '@ringset/base'
import type { OwnProfile, Profile, ProfileChange } from '@ringset/protocol/features'
import type { EntryClient } from '../api.ts'
import type { CallOptions } from '../message-api.ts'

/** The cache TTL, and so the longest time before others see a profile change. */
const keptMs = 300_000
/** The cache TTL for a missing profile. It is short because the user may sign in soon. */
const missingKeptMs = 30_000
/** Profiles cached per client. At the limit: the oldest profile is evicted. */
const keptProfiles = 10_000
const batchUsers = 100

interface Kept {
  readonly profile: Promise<Profile | undefined>
  untilMs: number
}

interface Picture {
  readonly type: string
  /** The image data, in Base64. */
  readonly data: string
}

interface People {
  readonly profiles: Profile[]
  readonly nextPageToken?: string
  readonly isPartial?: boolean
  readonly hasMore?: boolean
}

interface Batch {
  readonly uids: string[]
  readonly answer: Promise<{ profiles: Profile[]; unavailable: string[] }>
}

/**
 * Profiles, and people search: see docs/build/features.md. The client needs an entry point. Each
 * call can also reject with NO_ENTRY_POINT, RATE_LIMITED, SET_UNAVAILABLE, UNREACHABLE and TIMEOUT.
 */
export class Directory {
  readonly #client: EntryClient
  /** The cached profiles, oldest first. */
  readonly #kept = new Map<string, Kept>()
  #batch: Batch | undefined

  constructor(client: EntryClient) {
    this.#client = client
  }

  /**
   * Returns a user's profile, or undefined if the user has none or is in another, isolated tenant.
   * Concurrent calls share requests, and the result is cached for five minutes.
   */
  profile(uid: string): Promise<Profile | undefined> {
    const known = this.#kept.get(uid)
    if (known !== undefined && Date.now() < known.untilMs) return known.profile
    const kept = this.#keep(uid, this.#read(uid))
    kept.profile.then(
      profile => {
        if (profile === undefined) kept.untilMs = Date.now() + missingKeptMs
      },
      () => {
        kept.untilMs = 0
      }
    )
    return kept.profile
  }

  /** Drops a cached profile, so that the next call of `profile` asks the cluster. */
  evict(uid: string): void {
    this.#kept.delete(uid)
  }

  /** Returns the user's own profile, creating it if necessary. */
  async own(options?: CallOptions): Promise<OwnProfile> {
    return this.#learn(await this.#client.request<OwnProfile>('GET', 'profile', options))
  }

  /** Changes the user's own profile. Rejects with BAD_PROFILE and HANDLE_TAKEN. */
  async update(change: ProfileChange, options?: CallOptions): Promise<OwnProfile> {
    const bytes = change.picture && Array.from(change.picture, byte => String.fromCharCode(byte))
    const body = { ...change, picture: bytes && btoa(bytes.join('')) }
    // The read comes first, so that its failure cannot hide a change that was stored.
    const own = await this.own(options)
    const { profile } = await this.#post<{ profile: Profile }>('update-profile', body, options)
    return this.#learn({ ...own, ...profile })
  }

  /**
   * Finds up to 20 people in the user's tenant, best match first. Each word of `text` must be a
   * prefix of a word of the name, or of the handle. Rejects with DIRECTORY_SEARCH_OFF. The array
   * has `isPartial` if people of an unavailable set may be missing, and `hasMore` if more people
   * match.
   * @param options set `limit` to get up to 100 results instead of 20.
   */
  async search(
    text: string,
    { limit, ...options }: CallOptions & { readonly limit?: number | undefined } = {}
  ): Promise<Profile[] & { isPartial?: true; hasMore?: true }> {
    const body = { text, limit }
    const { profiles, isPartial, hasMore } = await this.#post<People>(
      'find-profiles',
      body,
      options
    )
    return Object.assign(
      profiles.map(profile => this.#learn(profile)),
      isPartial && { isPartial },
      hasMore && { hasMore }
    )
  }

  /**
   * Lists up to 50 people in the user's tenant, by name. For the next page, pass `next` as `after`.
   * `isPartial`: as for `search`. Rejects with DIRECTORY_SEARCH_OFF.
   */
  async list(options: CallOptions & { readonly after?: string | undefined } = {}) {
    const { after, ...call } = options
    const {
      profiles,
      nextPageToken: next,
      isPartial = false
    } = await this.#post<People>('find-profiles', { pageToken: after }, call)
    return { profiles: profiles.map(profile => this.#learn(profile)), next, isPartial }
  }

  /** Looks up a user by handle, even if `search` would not find them. Rejects with USER_UNKNOWN. */
  async resolve(handle: string, options?: CallOptions): Promise<Profile> {
    const [found] = (await this.#post<People>('find-profiles', { handle }, options)).profiles
    if (found) return this.#learn(found)
    throw new RingsetError('USER_UNKNOWN', `no user has the handle @${handle.replace(/^@/, '')}`)
  }

  /** A user's current picture, if there is one. It can be cached until `pictureId` changes. */
  async picture(uid: string, options?: CallOptions): Promise<Blob | undefined> {
    const found = await this.#post<Partial<Picture>>('get-profile-picture', { uid }, options)
    if (found.data === undefined) return undefined
    const bytes = Uint8Array.from(atob(found.data), character => character.charCodeAt(0))
    return new Blob([bytes], { type: found.type ?? '' })
  }

  #post<T>(path: string, body: object, options?: CallOptions): Promise<T> {
    return this.#client.request('POST', path, { ...options, body, idempotent: true })
  }

  async #read(uid: string): Promise<Profile | undefined> {
    if (this.#batch === undefined || this.#batch.uids.length === batchUsers) {
      const uids: string[] = []
      const answer = new Promise(resolve => setTimeout(resolve)).then(() => {
        if (this.#batch?.uids === uids) this.#batch = undefined
        return this.#post<Awaited<Batch['answer']>>('get-profiles', { uids })
      })
      this.#batch = { uids, answer }
    }
    this.#batch.uids.push(uid)
    const { profiles, unavailable } = await this.#batch.answer
    if (unavailable.includes(uid)) throw new RingsetError('SET_UNAVAILABLE', undefined, { uid })
    return profiles.find(profile => profile.uid === uid)
  }

  #learn<T extends Profile>(profile: T): T {
    this.#keep(profile.uid, Promise.resolve(profile))
    return profile
  }

  #keep(uid: string, profile: Kept['profile']): Kept {
    const kept = { profile, untilMs: Date.now() + keptMs }
    this.#kept.delete(uid)
    this.#kept.set(uid, kept)
    if (this.#kept.size > keptProfiles) this.#kept.delete(this.#kept.keys().next().value!)
    return kept
  }
}

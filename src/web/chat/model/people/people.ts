import { batch, type ReadonlySignal, type Signal, signal } from '@preact/signals'
import {
  type BasicClient,
  type Conversation,
  Directory,
  type OwnProfile,
  type Profile,
  type ProfileChange,
  type RingsetError
} from '@ringset/sdk/client'
import type { DraftStore } from '../draft.ts'

/** The age at which a displayed profile is requested again. The SDK's own cache lasts longer. */
const checkedMs = 30_000
const roleSettlesMs = 3_000
const retryMs = 5_000
/** The maximum number of profiles kept in memory, and stored for offline startup. */
const knownMax = 20_000
const storedMax = 200
/**
 * The delay before the profiles are stored. It is shorter than the delay for conversations, which
 * need the names.
 */
const saveDelayMs = 200
const storeKey = 'people'
const teamKey = 'team'
const teamNameKey = 'team name'

interface Person {
  /** Undefined while loading; null if there is no profile or it could not be loaded. */
  readonly profile: Signal<Profile | null | undefined>
  readonly pictureUrl: Signal<string | undefined>
  checkedAtMs: number
  hasWritten?: boolean
  /** The `pictureId` that was requested last. */
  pictureId: string
}

/** The words of a name, without case, accents and punctuation. */
export const foldedName = (name: string): string =>
  name
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[\p{M}\p{Cf}]/gu, '')
    .replace(/\P{L}+/gu, ' ')
    .trim()

/** Caches the profiles of the users that the page shows, loading each on first access. */
export class People {
  readonly directory: Directory
  /** The user's own profile. Undefined until the entry point responds. */
  readonly own = signal<OwnProfile | undefined>(undefined)
  /**
   * Whether the cluster's users form a team and know each other. The value is stored, so that the
   * list has the right layout from the start.
   */
  readonly isTeam = signal(false)
  /** Empty if the team has no name. Stored so that the page can start offline. */
  readonly teamName = signal('')
  /** The `foldedName` values that are shared by more than one known user. */
  readonly sharedNames = signal<ReadonlySet<string>>(new Set())
  readonly #uidsByName = new Map<string, string>()
  readonly #client: BasicClient
  readonly #conversations: ReadonlySignal<readonly Conversation[]> | undefined
  readonly #store: DraftStore | undefined
  readonly #known = new Map<string, Person>()
  /** Users whose profile request failed and will be retried. */
  readonly #failed = new Set<string>()
  readonly #changes: (() => void)[] = []
  #retry: ReturnType<typeof setTimeout> | undefined
  #saving: ReturnType<typeof setTimeout> | undefined
  #roleCheck: ReturnType<typeof setTimeout> | undefined
  #isStopped = false

  constructor(
    client: BasicClient,
    store?: DraftStore,
    conversations?: ReadonlySignal<readonly Conversation[]>
  ) {
    this.#client = client
    this.#conversations = conversations
    this.directory = new Directory(client)
    this.#store = store
    this.isTeam.value = !!store?.draftOf(teamKey)
    this.teamName.value = store?.draftOf(teamNameKey) ?? ''
    for (const profile of storedProfiles(store)) this.#set(profile)
  }

  /** Returns a user's profile: undefined while loading, or null if the user has none. */
  profileOf(uid: string): Profile | null | undefined {
    const person = this.#personOf(uid)
    if (Date.now() - person.checkedAtMs > checkedMs) void this.load(uid)
    return person.profile.value
  }

  /** Like `profileOf`, but without a request. */
  known(uid: string): Profile | null | undefined {
    return this.#personOf(uid).profile.value
  }

  /** The users whose profiles are in memory. */
  knownUids(): string[] {
    return [...this.#known].flatMap(([uid, { profile }]) => (profile.peek() ? uid : []))
  }

  /** Loads the profile with this handle, if there is one. Rejects if the lookup fails. */
  async find(handle: string): Promise<void> {
    try {
      this.learn(await this.directory.resolve(handle, { timeoutMs: retryMs }))
    } catch (error) {
      if (!/^(USER_UNKNOWN|BAD_)/.test((error as RingsetError).code)) throw error
    }
  }

  /**
   * Searches the members of the user's groups. Used for guests, who cannot search the directory.
   */
  async searchGroups(text: string): Promise<Profile[]> {
    const { searchMembers } = await import('./member-search.ts')
    return await searchMembers(
      this.#client,
      this.directory,
      this.#conversations?.peek() ?? [],
      text
    )
  }

  /** A local URL for the user's picture. */
  pictureOf(uid: string): string | undefined {
    const pictureId = this.profileOf(uid)?.pictureId
    if (!pictureId) return undefined
    const person = this.#personOf(uid)
    if (person.pictureId !== pictureId) void this.#loadPicture(uid, person, pictureId)
    return person.pictureUrl.value
  }

  /** Loads the user's own profile. A failure is retried on the next connection. */
  async loadOwn(): Promise<OwnProfile> {
    return this.setOwn(await this.directory.own())
  }

  /**
   * Reloads the user's own profile after a group change, which may be part of a demotion or
   * promotion. The profile can lag behind, so it is read now and once more after the changes have
   * settled.
   */
  checkOwnRole(): void {
    if (this.#isStopped) return
    const load = (): void => void this.loadOwn().catch(() => {})
    if (this.#roleCheck === undefined) load()
    clearTimeout(this.#roleCheck)
    this.#roleCheck = setTimeout(() => {
      this.#roleCheck = undefined
      load()
    }, roleSettlesMs)
  }

  async updateOwn(change: ProfileChange): Promise<void> {
    this.setOwn(await this.directory.update(change))
  }

  /** Loads a profile. Never rejects, and retries failures in the background. */
  async load(uid: string): Promise<void> {
    if (this.#isStopped) return
    const person = this.#personOf(uid)
    person.checkedAtMs = Date.now()
    try {
      const profile = await this.directory.profile(uid)
      await this.#changeWithOthers(() => {
        if (profile) this.learn(profile)
        else person.profile.value = null
      })
    } catch {
      this.#failed.add(uid)
      this.#retry ??= setTimeout(() => this.#loadFailed(), retryMs)
      await this.#changeWithOthers(() => {
        person.profile.value ??= null
      })
    }
  }

  /** Marks a message's sender as having joined, even if the cached profile says otherwise. */
  noteWriter(uid: string): void {
    const profile = Object.assign(this.#personOf(uid), { hasWritten: true }).profile.peek()
    if (profile) this.learn(profile)
  }

  learn(profile: Profile): void {
    const { uid, name, handle, status, pictureId, isBot, isGuest } = profile
    const { profile: known, hasWritten } = this.#personOf(uid)
    const state = hasWritten && profile.state === 'invited' ? undefined : profile.state
    const learned = { uid, name, handle, status, pictureId, isBot, isGuest, state }
    if (JSON.stringify(known.peek()) === JSON.stringify(learned)) return
    this.#set(learned)
    this.#saveSoon()
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#retry)
    clearTimeout(this.#saving)
    clearTimeout(this.#roleCheck)
    for (const { pictureUrl } of this.#known.values()) URL.revokeObjectURL(pictureUrl.peek() ?? '')
  }

  /**
   * Batches the profile updates from one response, because each change reruns the list searches.
   */
  async #changeWithOthers(change: () => void): Promise<void> {
    this.#changes.push(change)
    await Promise.resolve()
    batch(() => {
      for (const change of this.#changes.splice(0)) change()
    })
  }

  #set(profile: Profile): void {
    const name = foldedName(profile.name)
    if (this.#uidsByName.size > knownMax) this.#uidsByName.clear()
    const isShared = (this.#uidsByName.get(name) ?? profile.uid) !== profile.uid
    if (isShared && !this.sharedNames.peek().has(name))
      this.sharedNames.value = new Set(this.sharedNames.peek()).add(name)
    this.#uidsByName.set(name, profile.uid)
    this.#personOf(profile.uid).profile.value = profile
  }

  setOwn(own: OwnProfile): OwnProfile {
    this.own.value = own
    const { teamName = '' } = own
    if (teamName !== this.teamName.peek() && !this.#isStopped) {
      this.#store?.saveDraft(teamNameKey, teamName)
      this.teamName.value = teamName
    }
    const isTeam = own.teamName !== undefined || own.refusesUnknownUsers
    if (isTeam !== this.isTeam.peek() && !this.#isStopped) {
      this.#store?.saveDraft(teamKey, isTeam ? 'yes' : '')
      this.isTeam.value = isTeam
    }
    this.learn(own)
    return own
  }

  #personOf(uid: string): Person {
    let person = this.#known.get(uid)
    if (person !== undefined) return person
    person = { profile: signal(), pictureUrl: signal(), checkedAtMs: 0, pictureId: '' }
    this.#known.set(uid, person)
    if (this.#known.size > knownMax) {
      const [oldest, { pictureUrl }] = this.#known.entries().next().value!
      URL.revokeObjectURL(pictureUrl.peek() ?? '')
      this.#known.delete(oldest)
    }
    return person
  }

  #loadFailed(): void {
    this.#retry = undefined
    for (const uid of this.#failed) void this.load(uid)
    this.#failed.clear()
  }

  async #loadPicture(uid: string, person: Person, pictureId: string): Promise<void> {
    person.pictureId = pictureId
    try {
      const picture = await this.directory.picture(uid)
      if (this.#isStopped || person.pictureId !== pictureId) return
      URL.revokeObjectURL(person.pictureUrl.peek() ?? '')
      person.pictureUrl.value = picture && URL.createObjectURL(picture)
    } catch {
      // Allow the picture to be requested again after this delay.
      setTimeout(() => Object.assign(person, { pictureId: '' }), checkedMs)
    }
  }

  /** Schedules saving the profiles that were shown first, which are at the top of the list. */
  #saveSoon(): void {
    if (this.#isStopped) return
    this.#saving ??= setTimeout(() => {
      this.#saving = undefined
      const shown = [...this.#known.values()].sort((a, b) => +!a.checkedAtMs - +!b.checkedAtMs)
      const profiles = shown.flatMap(({ profile }) => profile.peek() ?? [])
      this.#store?.saveDraft(storeKey, JSON.stringify(profiles.slice(0, storedMax)))
    }, saveDelayMs)
  }
}

function storedProfiles(store: DraftStore | undefined): Profile[] {
  try {
    const stored: Profile[] = JSON.parse(store?.draftOf(storeKey) ?? '')
    return stored.filter(({ uid, name, handle }) => uid && name && handle)
  } catch {
    return []
  }
}

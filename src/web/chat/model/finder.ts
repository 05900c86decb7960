import { batch, computed, effect, signal } from '@preact/signals'
import type { Conversation } from '@ringset/sdk/client'
import { bestMatches, hasName } from '../text/completion.ts'
import { type ConversationList, unreadOf } from './conversation-list.ts'
import { type Destination, placeOf, sessionOf, titleOf } from './destination.ts'
import { loadNames, searchedNames } from './people/names.ts'
import type { People } from './people/people.ts'
import { PeopleSearch } from './people/people-search.ts'
import type { Groups, NamedGroup } from './search/groups.ts'
import { hasOperators } from './search/query.ts'
import { inSections, sectionOf } from './sections.ts'

/** The number of conversations shown initially, and added each time the user asks for more. */
const shownStep = 50
/** The maximum starred conversations and groups that are also shown when the list has sections. */
const namedMax = 500

export type Folder = 'chats' | 'requests' | 'archived'

/** The results of the sidebar's search field. */
interface Found {
  /** Sorted with the best match first. */
  readonly conversations: readonly Conversation[]
  /** Open groups that are not among the conversations. */
  readonly openGroups: readonly NamedGroup[]
  /** Users with whom there is no conversation yet. The last entry may be the typed uid. */
  readonly newPeers: readonly string[]
  /** What the Enter key opens: the best match. */
  readonly chosen: Destination | undefined
}

/** The sidebar's search field, and the part of the list that is shown below it. */
export class Finder {
  readonly name = computed(() => this.text.trim().normalize())
  /** The folder that is shown while the field is empty. A search covers all folders. */
  readonly folder = signal<Folder>('chats')
  /** Whether to use sections: the user's choice, or else the default for this team and window. */
  readonly wantsSections = signal(false)
  readonly hasSections = computed(
    () => this.wantsSections.value && this.name.value === '' && this.folder.value === 'chats'
  )
  readonly folders = computed(() => {
    const folders: Record<Folder, Conversation[]> = { chats: [], requests: [], archived: [] }
    for (const conversation of this.#list.items.value) {
      const { isRequest, settings, isBlocked, group } = conversation
      // A group is hidden this way after a demotion, for example. Unlike an archived group, it
      // reappears when the user rejoins.
      const isGone =
        (group?.state === 'left' || group?.state === 'removed') && settings.clearedTo > 0
      const isHidden = settings.archived || isGone || (isRequest && isBlocked)
      folders[isHidden ? 'archived' : isRequest ? 'requests' : 'chats'].push(conversation)
    }
    return folders
  })
  readonly found = computed(() => {
    const name = this.name.value
    const all = name === '' ? this.folders.value[this.folder.value] : this.#list.items.value
    const listed = this.hasSections.value ? inSections(all) : all
    const inDirectory = this.#search.found.value.map(({ uid }) => uid)
    const groups = this.#groupName.value === '' ? [] : this.#groups.matching(this.#groupName.value)
    return findConversations(listed, name, this.#uid, inDirectory, this.#people, groups)
  })
  readonly shown = computed(() => this.found.value.conversations.slice(0, this.#shownTo.value))
  readonly hasOlder = computed(
    () =>
      this.found.value.conversations.length > this.#shownTo.value ||
      (this.name.value === '' && this.#list.hasMore.value)
  )
  /** The unread count of the conversations beyond the displayed part of the list. */
  readonly olderUnread = computed(() =>
    unreadOf(this.found.value.conversations.slice(this.#shownTo.value))
  )
  /** True while a better match may be in the directory, or in conversations that are not loaded. */
  readonly isSearching = computed(() => {
    const name = this.name.value
    const [best] = this.found.value.conversations
    if (name === '' || (best && namesOf(best).includes(name))) return false
    return (
      this.#search.isPending.value || this.#groups.isPending.value || !this.#list.isComplete.value
    )
  })
  /** The destination to open. It is set after `submit`, as soon as the best match is certain. */
  readonly submitted = computed(() =>
    this.#isSubmitted.value && !this.isSearching.value ? this.found.value.chosen : undefined
  )
  readonly #list: ConversationList
  readonly #people: People
  readonly #groups: Groups
  readonly #groupName = computed(() =>
    this.name.value[0] === '@' || hasOperators(this.name.value)
      ? ''
      : this.name.value.replace(/^#/, '')
  )
  readonly #search: PeopleSearch
  readonly #uid: string
  readonly #text = signal('')
  readonly #isSubmitted = signal(false)
  readonly #shownCount = signal(shownStep)
  readonly #shownTo = computed(() => {
    const listed = this.hasSections.value ? this.found.value.conversations : []
    const named = listed.filter(conversation => sectionOf(conversation) !== 'people')
    return Math.min(named.length, namedMax) + this.#shownCount.value
  })

  constructor(list: ConversationList, people: People, groups: Groups, uid: string) {
    this.#groups = groups
    this.#people = people
    this.#search = new PeopleSearch(people)
    this.#list = list
    this.#uid = uid
    // Without a match, the Enter key must not open a conversation that arrives later.
    effect(() => {
      const isDecided = this.#isSubmitted.value && !this.isSearching.value
      if (isDecided && this.found.value.chosen === undefined) this.cancelSubmit()
    })
  }

  get isPartial(): boolean {
    return this.#search.isPartial.value
  }

  /** Whether the directory has more matches. */
  get hasMorePeople(): boolean {
    return this.#search.hasMore.value
  }

  get text(): string {
    return this.#text.value
  }

  set text(text: string) {
    batch(() => {
      this.cancelSubmit()
      this.#text.value = text
      this.#search.find(this.name.peek())
      this.#groups.find(this.#groupName.peek())
    })
    this.#list.setSearched(this.name.peek() !== '')
  }

  submit(): void {
    this.#isSubmitted.value = true
  }

  cancelSubmit(): void {
    this.#isSubmitted.value = false
  }

  showOlder(): void {
    this.#shownCount.value += shownStep
    if (this.#list.items.peek().length < this.#shownTo.peek()) void this.#list.loadMore()
  }
}

function namesOf(conversation: Conversation): string[] {
  const { group, peer } = conversation
  return group
    ? [titleOf(conversation), group.name, `#${group.name}`, `#${titleOf(conversation)}`]
    : searchedNames(peer)
}

/**
 * @param uid the signed-in user
 * @param inDirectory the directory's results for `name`, best match first
 * @param groups the groups that match `name`, best match first
 */
export function findConversations(
  listed: readonly Conversation[],
  name: string,
  uid: string,
  inDirectory: readonly string[],
  people: People,
  groups: readonly NamedGroup[] = []
): Found {
  if (name === '') return { conversations: listed, openGroups: [], newPeers: [], chosen: undefined }
  loadNames(listed.map(({ peer }) => peer))
  const peers = new Set(listed.map(({ peer }) => peer))
  const matching = bestMatches(listed, namesOf, name)
  const others = listed.filter(
    conversation => inDirectory.includes(conversation.peer) && !matching.includes(conversation)
  )
  const conversations = [...matching, ...others]
  const mayBeUid =
    !hasOperators(name) &&
    !(name[0] === '#' && groups.length > 0) &&
    !people.own.value?.refusesUnknownUsers &&
    sessionOf(uid, { kind: 'user', name })
  // The user's own name opens their notes to self, but another person with such a name comes first.
  const isOwnName = inDirectory.includes(uid) || [uid, ...searchedNames(uid)].includes(name)
  const candidates = [
    ...inDirectory.filter(peer => peer !== uid),
    ...(isOwnName ? [uid] : []),
    ...(mayBeUid && !isOwnName ? [name] : [])
  ]
  const newPeers = [...new Set(candidates)].filter(peer => !peers.has(peer))
  // A handle is unique, so it comes before a conversation whose title only contains it.
  const exact = inDirectory.find(one => people.known(one)?.handle === name.replace(/^@/, ''))
  const [best] = conversations
  const isBestExact = best !== undefined && namesOf(best).includes(name)
  const own = new Set(listed.map(({ group }) => group?.name))
  const openGroups = groups.filter(group => !own.has(group.name))
  const [open] = openGroups
  const peer = best ? (isBestExact ? undefined : exact) : open ? exact : newPeers[0]
  // An exact match with an open group ranks above a conversation whose name only contains it.
  const isOpenExact = open !== undefined && hasName([open.name, open.title], name.replace(/^#/, ''))
  const prefersOpen = best === undefined || (isOpenExact && !hasName(namesOf(best), name))
  const first = prefersOpen ? open && { kind: 'group' as const, name: open.name } : placeOf(best)
  const chosen = peer === undefined ? first : { kind: 'user' as const, name: peer }
  return { conversations, openGroups, newPeers, chosen }
}

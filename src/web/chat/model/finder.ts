import { batch, computed, signal } from '@preact/signals'
import type { Conversation } from 'ringset/client'
import { type ConversationList, unreadOf } from './conversation-list.ts'

/** The list shows this number of conversations, and as many more on each request. */
const shownStep = 50

/** What the field above the conversations finds. */
interface Found {
  /** The best match first. */
  readonly conversations: readonly Conversation[]
  /** The typed name, if the user can start a conversation with it. */
  readonly newPeer: string | undefined
  /** The name that the return key opens: the best match, or else the new name. */
  readonly chosenPeer: string | undefined
}

/** The field above the conversations, and the part of the list that is shown below it. */
export class Finder {
  readonly name = computed(() => this.text.trim().normalize())
  readonly found = computed(() =>
    findConversations(this.#list.items.value, this.name.value, this.#canWriteTo)
  )
  readonly shown = computed(() => this.found.value.conversations.slice(0, this.#shownCount.value))
  readonly hasOlder = computed(
    () =>
      this.found.value.conversations.length > this.#shownCount.value ||
      (this.name.value === '' && this.#list.hasMore.value)
  )
  /** Unread messages of the conversations that follow the shown ones. */
  readonly olderUnread = computed(() =>
    unreadOf(this.found.value.conversations.slice(this.#shownCount.value))
  )
  /** True while a better match may be among the conversations that are not loaded. */
  readonly isSearching = computed(() => {
    const name = this.name.value
    const isExact = this.found.value.conversations[0]?.peer === name
    return name !== '' && !isExact && !this.#list.isComplete.value
  })
  /** The name to open: set after `submit`, as soon as the best match is certain. */
  readonly submittedPeer = computed(() =>
    this.#isSubmitted.value && !this.isSearching.value ? this.found.value.chosenPeer : undefined
  )
  readonly #list: ConversationList
  readonly #canWriteTo: (name: string) => boolean
  readonly #text = signal('')
  readonly #isSubmitted = signal(false)
  readonly #shownCount = signal(shownStep)

  constructor(list: ConversationList, canWriteTo: (name: string) => boolean) {
    this.#list = list
    this.#canWriteTo = canWriteTo
  }

  get text(): string {
    return this.#text.value
  }

  set text(text: string) {
    batch(() => {
      this.cancelSubmit()
      this.#text.value = text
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
    if (this.#list.items.peek().length < this.#shownCount.peek()) void this.#list.loadMore()
  }
}

/** Ignores case and accents. Equally good matches keep their order. */
export function findConversations(
  listed: readonly Conversation[],
  name: string,
  canWriteTo: (name: string) => boolean
): Found {
  if (name === '') return { conversations: listed, newPeer: undefined, chosenPeer: undefined }
  const wanted = folded(name)
  const rank = ({ peer }: Conversation): number => {
    const words = ` ${folded(peer)}`
    if (peer === name) return 0
    if (words === ` ${wanted}`) return 1
    return words.includes(` ${wanted}`) ? 2 : 3
  }
  const conversations = listed
    .filter(({ peer }) => folded(peer).includes(wanted))
    .sort((a, b) => rank(a) - rank(b))
  const best = conversations[0]?.peer
  const newPeer = best !== name && canWriteTo(name) ? name : undefined
  return { conversations, newPeer, chosenPeer: best ?? newPeer }
}

function folded(name: string): string {
  return name
    .normalize('NFKD')
    .replace(/[\u0300-\u036f]/g, '')
    .toLowerCase()
}

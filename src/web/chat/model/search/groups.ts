import { batch, computed, signal } from '@preact/signals'
import { type BasicClient, type OpenGroup, Team } from '@ringset/sdk/client'
import { bestMatches } from '../../text/completion.ts'
import type { ConversationList } from '../conversation-list.ts'

/** How long the list of open groups is cached for searches. */
const keptMs = 30_000
/** The debounce delay for requests. */
const pauseMs = 150
const timeoutMs = 3_000

export type NamedGroup = Pick<OpenGroup, 'name' | 'title'>

const namesOf = ({ name, title }: NamedGroup): string[] => [name, title].filter(Boolean)

const uniqueOf = (groups: readonly NamedGroup[]): NamedGroup[] => [
  ...new Map(groups.map(group => [group.name, group])).values()
]

/** The groups that the user can refer to: their own, and the open groups that the page has seen. */
export class Groups {
  /** While true, a better match may still arrive. */
  readonly isPending = signal(false)
  readonly #team: Team
  readonly #list: ConversationList
  readonly #open = signal<ReadonlyMap<string, NamedGroup>>(new Map())
  /** The entry point's last search results, which include matches on the description. */
  readonly #found = signal({ text: '', groups: [] as readonly NamedGroup[] })
  /** The group names as one string, so that a new message does not re-render the other messages. */
  readonly #names = computed(() =>
    JSON.stringify(
      this.all()
        .map(({ name }) => name)
        .sort()
    )
  )
  #others: ReturnType<Team['otherGroups']> | undefined
  #readAtMs = 0
  #text = ''
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor(client: BasicClient, list: ConversationList) {
    this.#team = new Team(client)
    this.#list = list
  }

  all(): NamedGroup[] {
    const own = this.#list.items.value.flatMap(({ group }) => group ?? [])
    return uniqueOf([...this.#open.value.values(), ...own])
  }

  titleOf(name: string): string {
    return this.all().find(group => group.name === name)?.title || name
  }

  /** The names that can follow `#`. The first call loads the open groups. */
  linkable(): string[] {
    if (!this.#others) void this.others()
    return JSON.parse(this.#names.value)
  }

  /** Returns the known matching groups, best match first. Call `find` to fetch more. */
  matching(text: string): NamedGroup[] {
    const found = this.#found.value
    const matches = [
      ...bestMatches(this.all(), namesOf, text),
      ...(found.text === text ? found.groups : [])
    ]
    return uniqueOf(matches)
  }

  /** Asks for the open groups that match what the user is typing. */
  find(text: string): void {
    if (text === this.#text) return
    this.#text = text
    clearTimeout(this.#timer)
    this.isPending.value = text !== ''
    if (text !== '') this.#timer = setTimeout(() => void this.#find(text), pauseMs)
  }

  /** The open groups that the user has not joined. Never rejects. */
  others(): ReturnType<Team['otherGroups']> {
    if (this.#others && Date.now() - this.#readAtMs < keptMs) return this.#others
    this.#readAtMs = Date.now()
    this.#others = this.#team.otherGroups({ timeoutMs }).then(
      all => {
        this.#learn(all.groups, !all.isPartial)
        return all
      },
      ({ code }) => {
        this.#readAtMs = 0
        return { groups: [], isPartial: code !== 'DIRECTORY_SEARCH_OFF' && code !== 'FORBIDDEN' }
      }
    )
    return this.#others
  }

  async #find(text: string): Promise<void> {
    const page = await this.#team.groups(text, undefined, { timeoutMs }).catch(() => undefined)
    if (text !== this.#text) return
    const groups = page?.groups ?? []
    // If a result is missing from the cached list, expire the list so searches include it.
    if (groups.some(({ name, isMember }) => !isMember && !this.#open.peek().has(name)))
      this.#readAtMs = 0
    batch(() => {
      this.#learn(groups, false)
      this.#found.value = { text, groups }
      this.isPending.value = false
    })
  }

  #learn(groups: readonly NamedGroup[], isComplete: boolean): void {
    const known = isComplete ? [] : this.#open.peek()
    this.#open.value = new Map([...known, ...groups.map(group => [group.name, group] as const)])
  }
}

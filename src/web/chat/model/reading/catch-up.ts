import { computed, signal } from '@preact/signals'
import {
  type Conversation,
  type FollowedThread,
  notifiedCount,
  notifiedReplies
} from '@ringset/sdk/client'
import { type Destination, placeOf } from '../destination.ts'
import { placeKey } from '../draft.ts'

/** How many steps `previous` can go back. */
const trailMax = 100

/**
 * The kinds of unread places, in the order in which they are read. A place is `quiet` if its
 * conversation's notification level excludes it.
 */
const kinds = ['direct', 'mention', 'thread', 'rest', 'quiet'] as const
type Kind = (typeof kinds)[number]

/** A conversation or a thread with unread messages. */
export interface Stop {
  /** See `placeKey`. */
  readonly key: string
  readonly kind: Kind
  readonly conversation: Conversation
  readonly place: Destination
  /** The time of the newest message in this conversation or thread. */
  readonly atMs: number
}

function kindOf(conversation: Conversation): Kind | undefined {
  const { unread, unreadMentions, notify, settings, group } = conversation
  if (unread === 0 && !settings.markedUnread) return undefined
  if (notifiedCount(conversation) === 0 && !settings.markedUnread) return 'quiet'
  if (!group) return 'direct'
  return unreadMentions > 0 && notify !== 'nothing' ? 'mention' : 'rest'
}

/** Lists all unread places, except message requests, which the user has not accepted. */
export function stopsOf(
  conversations: readonly Conversation[],
  threads: readonly FollowedThread[]
): Stop[] {
  const accepted = conversations.filter(({ isRequest }) => !isRequest)
  const bySession = new Map(accepted.map(conversation => [conversation.session, conversation]))
  const stops = accepted.flatMap((conversation): Stop | [] => {
    const { session: key, atMs } = conversation
    const kind = kindOf(conversation)
    return kind ? { key, kind, conversation, place: placeOf(conversation), atMs } : []
  })
  for (const thread of threads.toSorted((a, b) => b.atMs - a.atMs)) {
    const { session, root, unread, mentions, atMs } = thread
    const conversation = bySession.get(session)
    if (unread === 0 || conversation === undefined) continue
    const isNotified = notifiedReplies(conversation.notify, thread) > 0
    const kind = !isNotified ? 'quiet' : mentions > 0 ? 'mention' : 'thread'
    const place = { ...placeOf(conversation), thread: root }
    stops.push({ key: placeKey(session, root), kind, conversation, place, atMs })
  }
  return kinds.flatMap(kind => stops.filter(stop => stop.kind === kind))
}

/**
 * Steps through all unread conversations and threads in rounds. One that the user leaves unread
 * comes up again only in the next round, so it cannot block the others.
 */
export class CatchUp {
  readonly stops = computed(() => this.#readStops())
  /** The unread places other than the open one. */
  readonly others = computed(() => this.stops.value.filter(({ key }) => key !== this.#openKey()))
  /** Whether the user is still at the place that the last step opened. */
  readonly isActive = computed(() => {
    const last = this.#trail.value.at(-1)
    return last !== undefined && last.key === this.#openKey()
  })
  /** Why the last step chose its destination. */
  readonly reason = computed(() => this.#trail.value.at(-1)?.kind)
  /** The destination of `next`. */
  readonly upcoming = computed(() => {
    const others = this.others.value
    return others.find(stop => !this.#isVisited(stop)) ?? others[0]
  })
  readonly #readStops: () => Stop[]
  readonly #openKey: () => string | undefined
  readonly #trail = signal<readonly Stop[]>([])
  /** The places visited in this round, each with its newest message's time at that visit. */
  readonly #visited = signal<ReadonlyMap<string, number>>(new Map())

  constructor(readStops: () => Stop[], openKey: () => string | undefined) {
    this.#readStops = readStops
    this.#openKey = openKey
  }

  /** Returns the next place to open, or undefined if nothing else is unread. */
  next(): Stop | undefined {
    const stop = this.upcoming.peek()
    if (stop === undefined) return undefined
    const unread = new Set(this.stops.peek().map(({ key }) => key))
    const isNewRound = this.#isVisited(stop)
    const visited = [...this.#visited.peek()].filter(([key]) => unread.has(key) && !isNewRound)
    this.#visited.value = new Map(visited).set(stop.key, stop.atMs)
    this.#trail.value = [...this.#trail.peek().slice(1 - trailMax), stop]
    return stop
  }

  /** Returns the previous step's place or, if there is none, the last unread place. */
  previous(): Stop | undefined {
    const trail = this.isActive.peek() ? this.#trail.peek().slice(0, -1) : []
    const stop = trail.at(-1) ?? this.others.peek().at(-1)
    if (stop === undefined) return undefined
    // Mark the current place as unvisited, so that the next step returns to it.
    const left = this.#openKey()
    this.#visited.value = new Map([...this.#visited.peek()].filter(([key]) => key !== left))
    this.#trail.value = trail.length > 0 ? trail : [stop]
    return stop
  }

  end(): void {
    this.#trail.value = []
  }

  /**
   * Whether a place was already visited in this round. After a pause, a new message makes it
   * eligible again.
   */
  #isVisited({ key, atMs }: Stop): boolean {
    const visitedMs = this.#visited.value.get(key)
    return visitedMs !== undefined && (this.isActive.value || atMs <= visitedMs)
  }
}

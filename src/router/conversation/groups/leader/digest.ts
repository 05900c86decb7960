import { getOrInsert } from '@ringset/base/collections'
import { isBreak } from '@ringset/protocol'
import { usersConcerned } from '@ringset/protocol/content'
import {
  decodeGroupEvent,
  type GroupEvent,
  isAmendment,
  isContent,
  isUncounted,
  type Message,
  messageKinds
} from '@ringset/protocol/packets'

/** The entry count at which a digest is full. One more page would still fit in a summary. */
const entriesMax = 4_096
/**
 * The maximum number of threads whose replies a digest tracks. A device discovers replies in other
 * threads with its next heartbeat.
 */
const threadsMax = 256

/** Events that affect other members only through the member count and the owner. */
const routineActions: ReadonlySet<GroupEvent['action']> = new Set([
  'add',
  'join',
  'leave',
  'remove',
  'request',
  'decline'
])

/** When a digest must be sent. `never` means that it is only sent along with later messages. */
export type Urgency = 'never' | 'soon' | 'now'

/**
 * Collects consecutive messages of a large group for its passive devices. Each message is either
 * delivered in full or replaced by a summary. The digest stores only msgids, so a recall also
 * applies to messages that are still unsent. See docs/internals/large-groups.md.
 */
export class Digest {
  readonly isShown: boolean
  /** The digest covers the messages after this msgid, up to `last`. */
  after = 0
  last = 0
  urgency: Urgency = 'never'
  hasEvents = false
  readonly counted: number[] = []
  /** Maps each thread root to its newest reply. */
  readonly replies = new Map<number, number>()
  /**
   * For each user, the last message that had to be sent immediately, such as a mention. The user's
   * digest starts after that message. If the message was lost, the device therefore sees a gap and
   * fetches it, whereas a summary covering it would hide the loss.
   */
  readonly sentTo = new Map<string, number>()
  readonly #isListener: (uid: string) => boolean
  readonly #kept: number[] = []
  readonly #routineEvents: number[] = []
  /** Maps each message to its newest reaction, which is sent with the total reaction counts. */
  readonly #reactions = new Map<number, number>()

  /**
   * Creates an empty digest.
   * @param isShown whether the receiving devices are displaying the group.
   */
  constructor(isShown: boolean, isListener: (uid: string) => boolean) {
    this.#isListener = isListener
    this.isShown = isShown
  }

  get isFull(): boolean {
    const entries = this.counted.length + this.#kept.length + this.#routineEvents.length
    return entries + this.sentTo.size + this.#reactions.size >= entriesMax
  }

  /** Whether the message continues the digest without a gap, as `add` requires. */
  isContinuedBy({ msgid }: Message): boolean {
    return this.last === 0 || msgid <= this.last + 1
  }

  /**
   * Adds the next messages of the group.
   * @param preview the msgid of the group's newest message in the main timeline.
   * @returns the messages addressed to individual users, by uid. They must be sent immediately.
   */
  add(messages: readonly Message[], preview: number): Map<string, number[]> {
    const personal = new Map<string, number[]>()
    if (this.last === 0) this.after = this.last = messages[0]!.msgid - 1
    for (const message of messages) {
      // The digest has this message already. The leader resends a message if some member may have
      // missed it, so the digest must be sent.
      if (message.msgid <= this.last) {
        this.#raise('soon')
        continue
      }
      this.last = message.msgid
      const uids = this.isShown ? this.#addShown(message) : this.#addHidden(message, preview)
      for (const uid of uids) getOrInsert(personal, uid, () => []).push(message.msgid)
    }
    if (this.isFull) this.urgency = 'now'
    return personal
  }

  /** Returns the unsorted msgids to deliver in full. Admins also get every join and leave. */
  kept(isAdmin: boolean): number[] {
    return [...this.#kept, ...this.#reactions.values(), ...(isAdmin ? this.#routineEvents : [])]
  }

  #addShown(message: Message): readonly string[] {
    const { msgid, from, header } = message
    if (isReaction(message) && header!.late === undefined) {
      this.#reactions.set(header!.target, msgid)
      this.#raise('soon')
      return [from]
    }
    if (!this.#noteRoutineEvent(message)) return this.#keep(msgid, 'now')
    this.#routineEvents.push(msgid)
    this.#raise('soon')
    return this.#listenersIn(message)
  }

  #addHidden(message: Message, preview: number): readonly string[] {
    const { msgid, header } = message
    const kind = header?.kind ?? messageKinds.content
    if (header?.mentionsAll || isBreak(message)) return this.#keep(msgid, 'now')
    if (isContent(message)) {
      if (!isUncounted(message)) this.counted.push(msgid)
      const root = header?.thread?.root
      if (root && (this.replies.size < threadsMax || this.replies.has(root)))
        this.replies.set(root, msgid)
      this.#raise('soon')
      return usersConcerned(message)
    }
    if (this.#noteRoutineEvent(message)) return this.#listenersIn(message)
    const changesPreview = kind === messageKinds.edit && header!.target === preview
    const isOmitted = isAmendment(kind) && kind !== messageKinds.recall && !changesPreview
    if (isOmitted || kind === messageKinds.roster) return []
    this.#keep(msgid, 'soon')
    return usersConcerned(message)
  }

  #noteRoutineEvent({ header, body }: Message): boolean {
    if (header?.kind !== messageKinds.membership) return false
    const { action, owner } = decodeGroupEvent(body)
    const isRoutine = routineActions.has(action) && owner !== ''
    this.hasEvents ||= isRoutine
    return isRoutine
  }

  /**
   * Returns the online users named in a join or leave. Each returned user takes an entry in
   * `sentTo`, so the offline users of a bulk change would fill the digest. They need no entry:
   * every page contains its reader's own join and leave events (`PassiveListeners`).
   */
  #listenersIn(event: Message): readonly string[] {
    return usersConcerned(event).filter(this.#isListener)
  }

  #keep(msgid: number, urgency: Urgency): readonly string[] {
    this.#kept.push(msgid)
    this.#raise(urgency)
    return []
  }

  #raise(urgency: Urgency): void {
    if (this.urgency !== 'now') this.urgency = urgency
  }
}

export function isReaction({ header }: Message): boolean {
  return header?.kind === messageKinds.reaction || header?.kind === messageKinds.unreaction
}

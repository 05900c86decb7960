import { isGroup, parseSession, peerOf } from '@ringset/protocol'
import type { Summary } from '@ringset/protocol/content'
import { isCrowded, levelInForce } from '@ringset/protocol/features'
import {
  chosenLevel,
  defaultConversationSettings,
  groupLimits,
  isContent,
  isErasure,
  isThreadOnly,
  type Message,
  messageKinds,
  type ReadState
} from '@ringset/protocol/packets'
import type { Conversation } from '../api.ts'
import type { GroupSummary } from '../groups/group-api.ts'
import { changesMembership, groupEventOf, summaryAfter, withFacts } from '../groups/group-state.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'
import { amended, statusOf } from './amendments.ts'
import type { Preferences } from './preferences.ts'
import { removedBy } from './retention.ts'

/** The maximum number of messages counted locally before the count is reread from the cluster. */
const newerMax = 1_000

/** What this device knows about one session. */
export class KnownConversation {
  /** The newest state from the cluster. */
  state: ReadState
  /** Whether `state` came from the cluster, with no chance of missed changes since. */
  hasState = false
  /**
   * The preview message. Undefined until the session is listed, or after the message is evicted.
   */
  message: Message | undefined
  group: GroupSummary | undefined
  /** The highest msgid known from the conversation list or from received messages. */
  latestMsgid = 0
  /** The user's last non-deferred message in a group. Sending it has moved the read cursor. */
  sentTo = 0
  /** Whether the application has listed the conversation, or expects an event for it. */
  isShown = false
  /** Whether the group was deleted. Its remaining notices must not list it again. */
  isDeleted = false
  /**
   * What was last reported to the application: a summary of the conversation, and the user's own
   * cursor.
   */
  reported = ''
  reportedReadTo = 0
  /** The pending request for the state, if any. */
  reading: Promise<void> | undefined
  isResettingMark = false
  hasSummaries = false
  /** Whether `state` came from the store, and so may have a read cursor that the cluster lacks. */
  isRestored = false
  /**
   * Unread messages above `state.latest`. An entry with `counted` stands for all the messages in
   * that list.
   */
  #newer: {
    readonly msgid: number
    mentionBy?: string | undefined
    readonly counted?: number[]
  }[] = []

  constructor(session: string) {
    this.state = { session, latest: 0, unread: 0, readTo: 0, peerReadTo: 0, peerDeliveredTo: 0 }
  }

  get newestMsgid(): number {
    return Math.max(this.latestMsgid, this.state.latest)
  }

  /**
   * Large groups rely on heartbeats to correct counts, so that members do not all query at once.
   */
  get #isLarge(): boolean {
    return this.hasSummaries || isCrowded(this.group?.memberCount ?? 0)
  }

  /** Merges a state that may be out of order: a notice can arrive before an older response. */
  merge(state: ReadState): void {
    const known = this.isRestored ? state : this.state
    this.isRestored = false
    const lead =
      state.readTo - known.readTo ||
      state.latest - known.latest ||
      (state.threadsVersion ?? 0) - (known.threadsVersion ?? 0)
    const isNewer = lead >= 0
    const laterVersion = (state.settings?.version ?? 0) - (known.settings?.version ?? 0)
    const newest = (laterVersion === 0 ? isNewer : laterVersion > 0) ? state : known
    this.state = {
      ...(isNewer ? state : known),
      settings: newest.settings,
      isRequest: newest.isRequest,
      peerReadTo: Math.max(known.peerReadTo, state.peerReadTo),
      peerDeliveredTo: Math.max(known.peerDeliveredTo, state.peerDeliveredTo)
    }
    this.hasState = true
    if (this.#newer.length === 0) return
    this.#newer = this.#newer.filter(({ msgid }) => msgid > this.state.latest)
  }

  /** Returns false if the entry has to be reread. */
  applySummary(msgid: number, { counted, group }: Summary, uid: string): boolean {
    const unknown = counted.filter(id => id > this.latestMsgid)
    this.latestMsgid = msgid
    this.hasSummaries = true
    this.group &&= withFacts(this.group, group, uid)
    if (unknown.length > 0 && msgid > this.state.latest && this.#newer.length < newerMax)
      this.#newer.push({ msgid, counted: unknown })
    return this.#newer.length < newerMax
  }

  /** Applies a message of any other kind. Returns false if the entry has to be reread. */
  apply(message: Message, uid: string): boolean {
    const { msgid, from, header } = message
    const { session, latest } = this.state
    const follows = msgid <= this.newestMsgid + 1
    this.latestMsgid = msgid
    const event = groupEventOf(session, message)
    if (event && this.group) this.group = summaryAfter(this.group, event, uid)
    const isRemoved = removedBy(message)
    if (isRemoved !== undefined) {
      const isGone = this.message !== undefined && isRemoved(this.message.msgid)
      // The notice is not displayed, but preserves the conversation's position in the list.
      if (isGone)
        this.message = { ...message, msgid: this.message!.msgid, atMs: this.message!.atMs }
      return follows && (this.#isLarge || (this.state.unread === 0 && this.#newer.length === 0))
    }
    if (!isContent(message)) {
      this.message &&= amended(this.message, message, uid)
      // A recalled broadcast leaves its thread, where the user may have read it.
      const isCounted =
        header?.kind !== messageKinds.recall ||
        (this.#dropMention(header.target) && !header.thread?.broadcast)
      // The messages of an erased user are no longer unread.
      const isUnread = isErasure(message) && msgid > latest && header!.target > this.state.readTo
      const isExact = this.#isLarge || (isCounted && !isUnread)
      return follows && isExact && !(event && changesMembership(event, uid))
    }
    if (isThreadOnly(message)) return follows
    if (from === uid && !header?.reminder) {
      if (isGroup(session) && !header?.deferred) this.sentTo = msgid
      // Replying accepts a conversation request.
      if (this.state.isRequest) this.state = { ...this.state, isRequest: false }
    } else if (msgid > latest && this.#newer.length < newerMax && !header?.uncounted) {
      this.#newer.push({
        msgid,
        mentionBy: header?.mentionsAll || header?.mentions.includes(uid) ? from : undefined
      })
    }
    // An edited message has the mentions of its edit, which do not count.
    if (msgid > latest && header?.status?.editedAtMs && isGroup(session)) return false
    // Only the cluster knows whether a first message is a request.
    return follows && latest > 0 && this.#newer.length < newerMax
  }

  /** Returns false if only the cluster knows whether the recalled message was an unread mention. */
  #dropMention(recalled: number): boolean {
    const { mentions = 0, readTo, latest } = this.state
    for (const one of this.#newer) if (one.msgid === recalled) one.mentionBy = undefined
    return mentions === 0 || recalled <= readTo || recalled > latest
  }

  /** @param readTo the read cursor, including any update that is not yet acknowledged. */
  conversation(
    uid: string,
    readTo: number,
    preferences: Pick<Preferences, 'blocked' | 'userLevel'>
  ): Conversation {
    const { blocked: blockedUsers, userLevel } = preferences
    const { state, message, group } = this
    const { session, peerReadTo, peerDeliveredTo, isRequest = false } = state
    const { version, accepted, blocked, ...stored } = state.settings ?? defaultConversationSettings
    const settings = { ...stored, notify: chosenLevel(state.settings) }
    // Edits and events may follow the newest message.
    const hasNewest = message !== undefined && this.latestMsgid >= state.latest
    const hasReadAll = readTo >= state.latest || (hasNewest && readTo >= message.msgid)
    // If an unacknowledged cursor is partway through, the response will supply the exact count.
    const known = hasReadAll ? undefined : state
    const newer = this.#newer.filter(({ msgid }) => msgid > readTo)
    const floor = Math.max(readTo, state.latest)
    const count = ({ counted }: (typeof newer)[number]): number =>
      counted?.filter(msgid => msgid > floor).length ?? 1
    const newerCount = newer.reduce((sum, entry) => sum + count(entry), 0)
    const mentions = newer.filter(({ mentionBy }) => mentionBy && !blockedUsers.has(mentionBy))
    const isVisible = message && isContent(message) && message.msgid > settings.clearedTo
    return {
      session,
      group,
      readTo,
      peerReadTo,
      peerDeliveredTo,
      settings,
      notify: levelInForce(settings.notify, userLevel.notify, isGroup(session), group?.memberCount),
      isRequest,
      peer: peerOf(parseSession(session), uid) ?? '',
      latest: isVisible ? new ReceivedMessage(session, message) : undefined,
      atMs: message?.atMs ?? 0,
      unread: blocked ? 0 : (known?.unread ?? 0) + newerCount,
      unreadMentions: Math.min((known?.mentions ?? 0) + mentions.length, groupLimits.mentions),
      isBlocked: blocked
    }
  }

  /** A fingerprint that changes whenever the conversation does. */
  summary({ latest, ...conversation }: Conversation): string {
    return JSON.stringify([
      latest?.msgid,
      this.message && statusOf(this.message).asOf,
      conversation
    ])
  }
}

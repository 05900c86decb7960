import { RingsetError } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import type { Body } from '@ringset/protocol/content'
import { type NotifyLevel, notifyLevels } from '@ringset/protocol/features'
import { type ConversationPatch, isContent } from '@ringset/protocol/packets'
import type { Call } from './calls.ts'
import { callOptions, requireUid, sessionOf } from './client-arguments.ts'
import { type AmendmentKind, emojiRule, encodeAmendment } from './conversations/amendments.ts'
import type { Conversations } from './conversations/conversations.ts'
import { settingsPatch } from './conversations/preferences.ts'
import { exchangeRetention } from './conversations/retention.ts'
import type { GroupCall } from './groups/group.ts'
import type { Group } from './groups/group-api.ts'
import { lazyGroup } from './groups/lazy-group.ts'
import { withExtras } from './lazy.ts'
import type { ConversationCalls, LiveConversation } from './live/live-api.ts'
import type { LiveConversations } from './live/live-conversation.ts'
import type {
  CallOptions,
  ConversationId,
  ConversationSettings,
  FollowedThread,
  MentionPage,
  Message,
  Patch,
  Privacy,
  Retention,
  RetentionPolicy,
  SearchOptions,
  SearchPage,
  SearchRange,
  StorageUsage
} from './message-api.ts'
import { ReceivedMessage } from './receiving/received-message.ts'
import type { Sender } from './sending/sender.ts'

/** The parts of a client that its conversation calls use. */
export interface ConversationParts {
  readonly call: Call
  readonly sender: Sender
  readonly conversations: Conversations
  readonly live: LiveConversations
}

const concurrentMarks = 8

async function inBatches<T>(items: readonly T[], mark: (item: T) => Promise<void>): Promise<void> {
  for (let at = 0; at < items.length; at += concurrentMarks)
    await Promise.all(items.slice(at, at + concurrentMarks).map(mark))
}

/** See `ConversationCalls`. `MessengerClient` adds the connection. */
export abstract class ConversationClient implements ConversationCalls {
  abstract readonly uid: string
  protected abstract readonly parts: ConversationParts

  conversation(to: ConversationId): LiveConversation {
    return this.parts.live.get(sessionOf(this.uid, to, 'conversation.to'))
  }

  thread(to: ConversationId, root: number): LiveConversation {
    return this.parts.live.get(this.#threadAt(to, root).session, root)
  }

  async threadHistory(
    to: ConversationId,
    root: number,
    after = 0,
    options: CallOptions = {}
  ): Promise<Message[]> {
    const msgid = rules.integer(0)(after, 'thread.after') + 1
    const { page } = await this.parts.call(
      'THREAD',
      { ...this.#threadAt(to, root), msgid, backward: false, limit: 200 },
      options
    )
    return page.messages
      .filter(isContent)
      .map(message => new ReceivedMessage(page.session, message))
  }

  async markThreadRead(
    to: ConversationId,
    root: number,
    msgid: number,
    options: CallOptions = {}
  ): Promise<void> {
    const readTo = rules.integer(0)(msgid, 'thread.msgid')
    await this.parts.call(
      'THREAD_MARK',
      { ...this.#threadAt(to, root), readTo, version: 0 },
      options
    )
  }

  async threads(options: CallOptions = {}): Promise<readonly FollowedThread[]> {
    return (await this.parts.call('THREADS', { uid: this.uid, session: '' }, options)).threads
  }

  async follow(
    to: ConversationId,
    root: number,
    following = true,
    options: CallOptions = {}
  ): Promise<void> {
    const request = { ...this.#threadAt(to, root), readTo: 0 }
    const { version } = await this.parts.call('THREAD_MARK', { ...request, version: 0 }, options)
    const state = await this.parts.call('THREAD_MARK', { ...request, version, following }, options)
    if (state.version === version) throw new RingsetError('MESSAGE_NOT_FOUND')
  }

  async mentions(after = 0, options: CallOptions = {}): Promise<MentionPage> {
    const skip = rules.integer(0)(after, 'mentions.after')
    const { results, next } = await this.parts.call('MENTIONS', { uid: this.uid, skip }, options)
    return {
      messages: results.map(result => new ReceivedMessage(result.session, result.message)),
      next
    }
  }

  group(name: string): Group {
    const call: GroupCall = async (kind, request, options) => {
      const answer = await this.parts.call(kind, { ...request, uid: this.uid } as never, options)
      if (kind === 'GROUP_CHANGE' && !('trial' in request))
        this.parts.live.groupChanged(request.session)
      return answer
    }
    return lazyGroup(name, call)
  }

  edit(to: ConversationId, msgid: number, body: Body, options?: CallOptions): Promise<void> {
    return this.#amend('edit', to, msgid, body, options)
  }

  recall(to: ConversationId, msgid: number, options?: CallOptions): Promise<void> {
    return this.#amend('recall', to, msgid, undefined, options)
  }

  react(to: ConversationId, msgid: number, emoji: string, options?: CallOptions): Promise<void> {
    return this.#amend('react', to, msgid, emoji, options)
  }

  unreact(to: ConversationId, msgid: number, emoji: string, options?: CallOptions): Promise<void> {
    return this.#amend('unreact', to, msgid, emoji, options)
  }

  pin(to: ConversationId, msgid: number, options?: CallOptions): Promise<void> {
    return this.#amend('pin', to, msgid, undefined, options)
  }

  unpin(to: ConversationId, msgid: number, options?: CallOptions): Promise<void> {
    return this.#amend('unpin', to, msgid, undefined, options)
  }

  async reactors(
    to: ConversationId,
    msgid: number,
    emoji: string,
    options: CallOptions = {}
  ): Promise<string[]> {
    const request = {
      uid: this.uid,
      session: sessionOf(this.uid, to, 'reactors.to'),
      msgid: rules.integer(1)(msgid, 'reactors.msgid'),
      emoji: emojiRule(emoji, 'reactors.emoji')
    }
    return (await this.parts.call('REACTIONS', request, options)).uids
  }

  async pinned(to: ConversationId, options: CallOptions = {}): Promise<Message[]> {
    const { call } = this.parts
    const session = sessionOf(this.uid, to, 'pinned.to')
    const { msgids, messages } = await call('PINS', { uid: this.uid, session }, options)
    // Fetch the rest individually, because large messages may not all fit in one response.
    for (const from of msgids.filter(msgid => !messages.some(message => message.msgid === msgid))) {
      const [found] = (await call('HISTORY', { session, from, limit: 1 }, options)).messages
      if (found?.msgid === from) messages.push(found)
    }
    return messages.map(message => new ReceivedMessage(session, message))
  }

  async search(
    words: string,
    range: SearchRange = {},
    options: SearchOptions = {}
  ): Promise<SearchPage> {
    return await withExtras(({ searchMessages, withOpenGroups }) => {
      const read = withOpenGroups(this.parts.call, range, options)
      return searchMessages(read, this.uid, words, range, options.onProgress)
    }, options)
  }

  async updateSettings(
    to: ConversationId,
    settings: Patch<ConversationSettings>,
    options?: CallOptions
  ): Promise<ConversationSettings> {
    const session = sessionOf(this.uid, to, 'updateSettings.to')
    await this.#change(session, settingsPatch(settings, 'updateSettings.settings'), options)
    return this.parts.conversations.of(session).settings
  }

  async notifyLevel(options?: CallOptions): Promise<NotifyLevel> {
    await this.privacy(options)
    return this.parts.conversations.preferences.userLevel.notify
  }

  async setNotifyLevel(level: NotifyLevel, options: CallOptions = {}): Promise<void> {
    const checked = rules.oneOf(notifyLevels)(level, 'setNotifyLevel.level')
    await this.parts.conversations.preferences.setUserLevel(checked, options)
  }

  async markConversationRead(to: ConversationId, options: CallOptions = {}): Promise<void> {
    const session = sessionOf(this.uid, to, 'markConversationRead.to')
    await this.parts.conversations.readAll(session, options)
    await this.#readThreads(session, options)
  }

  async markAllRead(options: CallOptions = {}): Promise<void> {
    const { conversations } = this.parts
    for await (const states of conversations.states(options)) {
      const unread = states.filter(
        state => !state.isRequest && (state.unread > 0 || state.settings?.markedUnread)
      )
      await inBatches(unread, state => conversations.readAll(state.session, options, state))
    }
    await this.#readThreads('', options)
  }

  /** @param session the session to process, or an empty string for all sessions. */
  async #readThreads(session: string, options: CallOptions): Promise<void> {
    const { threads } = await this.parts.call('THREADS', { uid: this.uid, session }, options)
    await inBatches(
      threads.filter(({ unread }) => unread > 0),
      thread => this.markThreadRead(thread.session, thread.root, thread.latest, options)
    )
  }

  async clear(to: ConversationId, options: CallOptions = {}): Promise<void> {
    const session = sessionOf(this.uid, to, 'clear.to')
    const clearedTo = await this.parts.conversations.readNewestMsgid(session, options)
    await this.#change(session, { clearedTo }, options)
  }

  retention(to: ConversationId, options: CallOptions = {}): Promise<Retention> {
    return this.#retention(to, undefined, options)
  }

  setRetention(
    to: ConversationId,
    policy: Patch<RetentionPolicy>,
    options: CallOptions = {}
  ): Promise<Retention> {
    return this.#retention(to, policy ?? {}, options)
  }

  storage(options: CallOptions = {}): Promise<StorageUsage> {
    return this.parts.call('STORAGE', { uid: this.uid }, options)
  }

  async accept(to: ConversationId, options?: CallOptions): Promise<void> {
    await this.#change(sessionOf(this.uid, to, 'accept.to'), { accepted: true }, options)
  }

  async block(uid: string, options?: CallOptions): Promise<void> {
    await this.#change(this.#sessionWith(uid, 'block.uid'), { blocked: true }, options)
  }

  async unblock(uid: string, options?: CallOptions): Promise<void> {
    await this.#change(this.#sessionWith(uid, 'unblock.uid'), { blocked: false }, options)
  }

  async blocked(options: CallOptions = {}): Promise<string[]> {
    await this.privacy(options)
    return [...this.parts.conversations.preferences.blocked].sort()
  }

  privacy(options?: CallOptions): Promise<Privacy> {
    return this.updatePrivacy({}, options)
  }

  updatePrivacy(settings: Patch<Privacy>, options: CallOptions = {}): Promise<Privacy> {
    return this.parts.conversations.preferences.changePrivacy(settings, options)
  }

  async #retention(
    to: ConversationId,
    policy: Patch<RetentionPolicy> | undefined,
    options: CallOptions
  ): Promise<Retention> {
    const session = sessionOf(this.uid, to, 'retention.to')
    return await exchangeRetention(
      change => this.parts.call('RETENTION', { uid: this.uid, session, ...change }, options),
      policy
    )
  }

  #threadAt(to: ConversationId, root: number) {
    return {
      uid: this.uid,
      session: sessionOf(this.uid, to, 'thread.to'),
      root: rules.integer(1)(root, 'thread.root')
    }
  }

  #sessionWith(uid: string, name: string): string {
    if (uid === this.uid) throw rules.invalid(name, 'another user', uid)
    return p2pSession(requireUid(this.uid), rules.uid(uid, name))
  }

  #change(session: string, patch: ConversationPatch, options: CallOptions = {}): Promise<void> {
    return this.parts.conversations.preferences.changeSettings(session, patch, options)
  }

  async #amend(
    kind: AmendmentKind,
    to: unknown,
    msgid: unknown,
    content: unknown,
    options: CallOptions = {}
  ): Promise<void> {
    const amendment = encodeAmendment(kind, sessionOf(this.uid, to, `${kind}.to`), msgid, content)
    await this.parts.sender.amend(amendment, callOptions(options, `${kind}.options`))
  }
}

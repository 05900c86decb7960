import type { RingsetError } from '@ringset/base'
import { eraMessages, isBreak, isGroup } from '@ringset/protocol'
import { isRecalled } from '@ringset/protocol/content'
import { isContent, message as layout, type Message } from '@ringset/protocol/packets'
import type { LostHistory } from '../api.ts'
import type { Call } from '../calls.ts'
import { endOfLifeMs } from '../conversations/retention.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'
import { keptPrefix } from './saved-state.ts'
import { fromWireText, wireText } from './wire-text.ts'

/** The key prefix, with one row per conversation. The bare prefix records the restore itself. */
export const lostPrefix = `${keptPrefix}lost/`

/** Errors after which the device deletes everything it stored for the conversation. */
export const refusals = new Set(['NOT_MEMBER', 'GROUP_CLOSED', 'GROUP_NOT_FOUND', 'FORBIDDEN'])

const retryMs = 5_000

interface Ports {
  readonly call: Call
  uid(): string
  /** Stores a row; undefined deletes it. */
  save(key: string, value: string | undefined): void
  onChange(): void
}

/** The messages that are known to be lost, and then the unchecked copies from each reset. */
type Copies = Message[][]

/**
 * The copies of messages that the server has lost in a restore or a recovery. At a reset, the store
 * passes all its messages here. They stay hidden until the server reports which of them it still
 * has. Those copies are then deleted, because the messages may have been recalled since.
 */
export class LostMessages {
  readonly #ports: Ports
  readonly #copies = new Map<string, Copies>()
  /** The sessions with unchecked copies. */
  readonly #unchecked = new Set<string>()
  #notice: Pick<LostHistory, 'restoredToMs'> | undefined
  #checkAtMs = 0

  constructor(ports: Ports) {
    this.#ports = ports
  }

  state(): LostHistory | undefined {
    const messages = [...this.#copies].flatMap(([session, [lost]]) =>
      lost!.map(message => new ReceivedMessage(session, message))
    )
    const isComplete = this.#unchecked.size === 0
    return this.#notice && { ...this.#notice, messages, isComplete, discard: () => this.clear() }
  }

  /** Reads a row from an earlier run. Throws if it is damaged. */
  restoreRow(session: string, value: string): void {
    const decode = (texts: string[]) => texts.map(text => fromWireText(layout, text))
    if (session === '') this.noteRestore(JSON.parse(value).restoredToMs)
    else this.#set(session, JSON.parse(value).map(decode))
  }

  noteRestore(restoredToMs: number | undefined): void {
    this.#notice = { restoredToMs }
    this.#ports.save(lostPrefix, JSON.stringify(this.#notice))
    this.#ports.onChange()
  }

  /** @param messages the stored messages from before the reset, oldest first. */
  add(session: string, messages: readonly Message[]): void {
    const readable = messages.filter(one => isContent(one) && !isBreak(one) && !isRecalled(one))
    this.#set(session, [...(this.#copies.get(session) ?? [[]]), readable])
  }

  /**
   * Deletes a conversation, or its messages up to a msgid, when the user can no longer read them.
   */
  delete(session: string, throughMsgid = Number.POSITIVE_INFINITY): void {
    this.#deleteWhere(session, ({ msgid }) => msgid <= throughMsgid)
  }

  /** Deletes the messages whose timers have expired. */
  expire(wallMs: number): void {
    for (const session of this.#copies.keys()) {
      this.#deleteWhere(session, message => endOfLifeMs(message) <= wallMs)
    }
  }

  clear(): void {
    if (this.#notice === undefined && this.#copies.size === 0) return
    this.#notice = undefined
    for (const session of this.#copies.keys()) this.delete(session)
    this.#ports.save(lostPrefix, undefined)
    this.#ports.onChange()
  }

  /** Whether `tick` may have work. An idle client skips the call, which allocates a promise. */
  get hasUnchecked(): boolean {
    return this.#unchecked.size > 0
  }

  /** Checks one conversation at a time. Call it only while the client is connected. */
  async tick(nowMs: number): Promise<void> {
    if (nowMs < this.#checkAtMs) return
    this.#checkAtMs = Number.POSITIVE_INFINITY
    for (const session of [...this.#unchecked]) {
      await this.#check(session).catch(({ code }: RingsetError) => {
        if (refusals.has(code)) this.delete(session)
      })
    }
    this.#checkAtMs = this.hasUnchecked ? nowMs + retryMs : 0
  }

  async #check(session: string): Promise<void> {
    const copies = this.#copies.get(session)
    const [lost = [], unchecked = [], ...later] = copies ?? []
    const keptCount = await this.#countKept(session, unchecked).catch(error =>
      // If the group is unknown, it was created after the backup.
      error.code === 'GROUP_NOT_FOUND' ? 0 : Promise.reject(error)
    )
    if (copies !== this.#copies.get(session) || keptCount === undefined) return
    this.#set(session, [[...lost, ...unchecked.slice(keptCount)], ...later])
  }

  /**
   * Counts the messages that the server still has, or returns undefined if only a stale copy
   * answers. The two histories share a prefix, so this is a binary search, which usually needs only
   * one read.
   */
  async #countKept(session: string, messages: readonly Message[]): Promise<number | undefined> {
    const { call, uid } = this.#ports
    let [low, high] = [0, messages.length]
    for (let i = high - 1; low < high; i = (low + high) >> 1) {
      const { msgid, atMs } = messages[i]!
      const page = await call('HISTORY', { session, from: msgid, limit: 1 }, {})
      if (page.stale) return undefined
      const [found] = page.messages
      // Within one era, the server skips only messages that it has deleted on purpose.
      const isSkipped = eraOf(found?.msgid ?? page.latest) > eraOf(msgid) || page.latest < msgid
      if (found?.msgid === msgid ? found.atMs !== atMs : isSkipped) high = i
      else low = i + 1
    }
    if (low === messages.length || !isGroup(session)) return low
    const { state, dissolved } = await call('GROUP_INFO', { uid: uid(), session, invite: '' }, {})
    return state === 'member' && !dissolved ? low : messages.length
  }

  #deleteWhere(session: string, test: (message: Message) => boolean): void {
    const copies = this.#copies.get(session)
    if (!copies?.some(messages => messages.some(test))) return
    this.#set(
      session,
      copies.map(messages => messages.filter(message => !test(message)))
    )
  }

  #set(session: string, [lost = [], ...others]: Copies): void {
    const copies = [lost, ...others.filter(messages => messages.length > 0)]
    const shownCount = this.#copies.get(session)?.[0]?.length ?? 0
    const isEmpty = copies.flat().length === 0
    if (isEmpty) this.#copies.delete(session)
    else this.#copies.set(session, copies)
    if (copies.length > 1) this.#unchecked.add(session)
    else this.#unchecked.delete(session)
    const texts = copies.map(messages => messages.map(message => wireText(layout, message)))
    this.#ports.save(lostPrefix + session, isEmpty ? undefined : JSON.stringify(texts))
    if (lost.length !== shownCount || this.#unchecked.size === 0) this.#ports.onChange()
  }
}

const eraOf = (msgid: number): number => Math.floor(msgid / eraMessages)

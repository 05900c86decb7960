import { isBreak, isNext } from '@ringset/protocol'
import { omitsContent } from '@ringset/protocol/content'
import { isContent, type Message } from '@ringset/protocol/packets'
import { amended, withReply } from '../conversations/amendments.ts'
import type { Range } from '../conversations/page-before.ts'
import { isItem } from './is-item.ts'

export const timelineLimits = { pageItems: 50, keptItems: 1_000 } as const

/** A stored message that is an item of the list. */
export interface TimelineMessage {
  readonly key: string
  message: Message
}

/** Whether `message` follows `msgid` without skipping anything that a timeline needs. */
export function continues(message: Message, msgid: number): boolean {
  return isNext(message, msgid) && !omitsContent(message)
}

/** A range of one session without gaps, and single messages outside it. Synchronous. */
export class Timeline {
  entries: TimelineMessage[] = []
  /** Messages that replies and pins refer to. The value is undefined if it is unreadable. */
  readonly others = new Map<number, TimelineMessage | undefined>()
  loaded = false
  hasOlder = false
  /** The last msgid of the range, of any kind. */
  to = 0
  unreadAfter: number | undefined
  /** The newest known msgid of the session. */
  newest = 0
  readonly isItem: (message: Message) => boolean
  readonly #keyOf: (message: Message) => string

  constructor(keyOf: (message: Message) => string, root?: number) {
    this.isItem = message => isItem(message, root)
    this.#keyOf = keyOf
  }

  get hasNewer(): boolean {
    return this.loaded && this.newest > this.to
  }

  find(msgid: number): TimelineMessage | undefined {
    const { entries } = this
    let low = 0
    for (let high = entries.length; low < high;) {
      const middle = (low + high) >>> 1
      if (entries[middle]!.message.msgid < msgid) low = middle + 1
      else high = middle
    }
    return entries[low]?.message.msgid === msgid ? entries[low] : this.others.get(msgid)
  }

  /** Replaces the range with `older` followed by `newer`. */
  replace(older: Range & { readonly hasOlder: boolean }, newer?: Range): void {
    this.entries = []
    this.to = 0
    this.hasOlder = older.hasOlder
    this.loaded = true
    this.unreadAfter = undefined
    this.append(older)
    if (newer !== undefined) this.append(newer)
    else if (older.messages.length === 0) this.to = older.latest
  }

  /** Like `replace`, for messages that were read again. Their items keep their keys. */
  renew(older: Range & { readonly hasOlder: boolean }, newer?: Range): void {
    const keys = new Map(this.entries.map(({ key, message }) => [message.msgid, key]))
    const { unreadAfter } = this
    this.replace(older, newer)
    this.unreadAfter = unreadAfter
    this.entries = this.entries.map(entry => ({
      ...entry,
      key: keys.get(entry.message.msgid) ?? entry.key
    }))
    this.others.clear()
  }

  prepend(range: Range & { readonly hasOlder: boolean }): void {
    const all = [...this.#entriesOf(range, 0), ...this.entries]
    this.entries = all.slice(0, timelineLimits.keptItems)
    this.hasOlder = range.hasOlder
    const firstDropped = all[timelineLimits.keptItems]
    if (firstDropped !== undefined) this.to = this.entries.at(-1)!.message.msgid
  }

  append(range: Range): void {
    this.entries.push(...this.#entriesOf(range, this.to))
    this.to = Math.max(this.to, range.messages.at(-1)?.msgid ?? 0)
    this.newest = Math.max(this.newest, range.latest)
    this.keepLast(timelineLimits.keptItems)
  }

  /** Removes the messages before `first`, which have expired. */
  expire(first: number): void {
    if ((this.entries[0]?.message.msgid ?? 0) <= first) this.hasOlder = false
    this.entries = this.entries.filter(({ message }) => message.msgid >= first)
    for (const msgid of this.others.keys()) if (msgid < first) this.others.set(msgid, undefined)
  }

  /** Removes the content messages that have disappeared. Events and breaks are kept. */
  removeContent(isRemoved: (msgid: number) => boolean): void {
    this.entries = this.entries.filter(
      ({ message }) => !isRemoved(message.msgid) || !isContent(message) || isBreak(message)
    )
    for (const msgid of this.others.keys()) if (isRemoved(msgid)) this.others.set(msgid, undefined)
  }

  /** Unpins the messages before `first`, which have moved to the archive. */
  archive(first: number): void {
    for (const entry of [...this.entries, ...this.others.values()]) {
      const header = entry?.message.header
      if (entry === undefined || entry.message.msgid >= first || !header?.status?.pinned) continue
      const status = { ...header.status, pinned: false }
      entry.message = { ...entry.message, header: { ...header, status } }
    }
  }

  /** Records that there are no readable messages after the range. */
  endReached(): void {
    this.newest = this.to
  }

  addOther(msgid: number, message: Message | undefined): void {
    const isFound = message?.msgid === msgid && isContent(message)
    this.others.set(msgid, isFound ? { key: `${msgid}`, message } : undefined)
  }

  /**
   * Applies a message that the client has received; a duplicate has no effect. Returns true if
   * messages are missing between it and a range that was complete.
   * @param mayDrop whether a full range drops its oldest item. Otherwise it stops growing.
   */
  receive(message: Message, uid: string, mayDrop: boolean): boolean {
    const { msgid } = message
    const wasComplete = this.loaded && !this.hasNewer
    this.newest = Math.max(this.newest, msgid)
    const target = message.header?.target ?? 0
    for (const entry of target === 0 ? [] : [this.find(target), this.others.get(target)]) {
      if (entry !== undefined) entry.message = amended(entry.message, message, uid)
    }
    const root = this.find(message.header?.thread?.root ?? 0)
    if (root) root.message = withReply(root.message, message)
    if (!this.loaded || msgid <= this.to) return false
    if (!continues(message, this.to)) return wasComplete
    if (this.isItem(message)) {
      if (this.entries.length >= timelineLimits.keptItems && !mayDrop) return false
      this.entries.push({ key: this.#keyOf(message), message })
      this.keepLast(timelineLimits.keptItems)
    }
    this.to = msgid
    return false
  }

  keepLast(count: number): void {
    if (this.entries.length <= count) return
    this.entries = this.entries.slice(-count)
    this.hasOlder = true
    if (this.entries[0]!.message.msgid > (this.unreadAfter ?? 0)) this.unreadAfter = undefined
  }

  #entriesOf({ messages }: Range, after: number): TimelineMessage[] {
    return messages.flatMap(message => {
      if (message.msgid <= after || !this.isItem(message)) return []
      return { key: this.#keyOf(message), message }
    })
  }
}

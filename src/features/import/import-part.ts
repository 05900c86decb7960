import { ignoring, RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { isBreak, isGap, isGroup, isNext, parseSession } from '@ringset/protocol'
import {
  decodeGroupEvent,
  groupLimits,
  type Message,
  messageKinds,
  plainHeader,
  recordLimits
} from '@ringset/protocol/packets'
import { fileRecords } from '@ringset/protocol/records'
import { featureLevels, hasLevel } from '@ringset/routing-table'
import type { ServiceContext } from '@ringset/services/foundation'
import { compareAndSet, conflict } from '@ringset/services/records'
import pMap from 'p-map'
import { requestsAtOnce } from './origin.ts'
import { importRecords } from './records.ts'

const pageMessages = 500
const uploadsAllowedMs = 86_400_000

/**
 * A session that receives history. A source conversation gets an additional part when its last part
 * cannot take more history without affecting existing messages. Msgids never change, so history
 * would follow the live messages, and retention by count would delete those first.
 */
export class ImportPart {
  /** The key of this part's records. */
  readonly key: string
  readonly session: string
  /** The owner of this part's records. For a group, this is the group's name. */
  readonly owner: string
  readonly #context: ServiceContext

  constructor(
    context: ServiceContext,
    origin: string,
    { session, part }: { readonly session: string; readonly part?: number | undefined }
  ) {
    this.#context = context
    this.key = partKey(origin, part ?? 0)
    this.session = session
    this.owner = parseSession(session).routingKey
  }

  /** `version` is 0 before the first write. */
  async progress() {
    const stored = await this.#progresses.get(this.owner, this.key)
    const value = stored?.value ?? { position: 0, msgid: 0, isRead: true, isOpen: true, atMs: 0 }
    return { ...value, version: stored?.version ?? 0 }
  }

  /** Lets importers upload files for a day, although the session may refuse live messages. */
  async allowUploads(): Promise<void> {
    const { records, table } = this.#context
    if (!hasLevel(table().table, featureLevels.importTargets)) return
    const dueAtMs = records.wallMs() + uploadsAllowedMs
    await records.collection(fileRecords.importTarget).put(this.owner, this.session, 0, { dueAtMs })
  }

  indexKey(position: number): string {
    return `${this.key}/${`${position}`.padStart(16, '0')}`
  }

  /**
   * The index entries for the range of these ascending positions, and some around it. Undefined if
   * the part has no index, as after an import by version 1.1.0.
   */
  async indexOver(positions: readonly number[]): Promise<[number, number][] | undefined> {
    const index = this.#context.records.collection(importRecords.index)
    const prefix = `${this.key}/`
    if ((await index.list(this.owner, { prefix, limit: 1 })).items.length === 0) return undefined
    const entries: [number, number][] = []
    const read = (after: string) => index.list(this.owner, { prefix, after, limit: 20 })
    for await (const { items, next } of pagesAfter(read, this.indexKey(positions[0]! - 1))) {
      entries.push(...items.flatMap(({ value }) => value))
      if (next !== undefined && next >= this.indexKey(positions.at(-1)!)) break
    }
    return entries
  }

  /** Filters these ascending positions to those that no run has sent to this part. */
  async lacking(positions: readonly number[]): Promise<readonly number[]> {
    if (positions.length === 0) return positions
    const entries = await this.indexOver(positions)
    if (entries === undefined) {
      const { position: last } = await this.progress()
      return positions.filter(position => position > last)
    }
    const sent = new Set(entries.map(([position]) => position))
    return positions.filter(position => !sent.has(position))
  }

  /** Yields the messages of a range of msgids, as far as the routers have and show them. */
  async *messages(first: number, last: number): AsyncGenerator<Message> {
    const { owner, session } = this
    const { asBackend } = this.#context
    const uid = isGroup(session) ? (await asBackend().group(owner).info()).owner : owner
    for (let from = first; uid && from <= last;) {
      const range = {
        uid,
        session,
        from,
        limit: Math.min(pageMessages, last - from + 1),
        copy: false
      }
      const { messages } = await asBackend().request(owner, 'HISTORY_READ', range)
      if (messages.length === 0) return
      yield* messages
      from = messages.at(-1)!.msgid + 1
    }
  }

  /** Whether a message in this range comes from live use of the session, or cannot be examined. */
  async isUsedBetween(after: number, latest: number): Promise<boolean> {
    if (latest <= after) return false
    let previous = after
    let followsBreak = false
    for await (const message of this.messages(after + 1, latest)) {
      // A break in a group is followed by its roster, which users see as hidden messages.
      const isRoster: boolean = followsBreak && message.header?.kind === messageKinds.hidden
      if (!isNext(message, previous) || (!isRoster && isUse(message))) return true
      followsBreak = isRoster || isBreak(message)
      previous = message.msgid
    }
    return previous < latest
  }

  /**
   * Returns all users that the import has added, or only those who had left in the source system.
   */
  async added(which: 'all' | 'former' = 'all'): Promise<Set<string>> {
    const prefix = this.#prefixOf(which)
    const uids = new Set<string>()
    const members = this.#context.records.collection(importRecords.member)
    for await (const { key } of members.all(this.owner, prefix)) uids.add(key.slice(prefix.length))
    return uids
  }

  async noteAdded(which: 'all' | 'former', uids: readonly string[]): Promise<void> {
    const { records } = this.#context
    const members = records.collection(importRecords.member)
    const changes = uids.map(uid => members.putting(this.#prefixOf(which) + uid, 0))
    while (changes.length > 0)
      await records.write(this.owner, changes.splice(0, recordLimits.changes))
  }

  /** Lists the current members, stopping once the import limit is exceeded. */
  async present(): Promise<readonly string[]> {
    const parts = parseSession(this.session)
    if (parts.type === 'p2p') return parts.members
    return await this.#members({ limit: groupLimits.listedMembers + 1 })
  }

  /** Filters the users to members of the group. */
  async presentAmong(users: Iterable<string>): Promise<Set<string>> {
    const present = new Set<string>()
    for (const rest = [...users]; rest.length > 0;) {
      const uids = rest.splice(0, groupLimits.changeUsers)
      for (const uid of await this.#members({ uids })) present.add(uid)
    }
    return present
  }

  async #members(query: { limit: number } | { uids: string[] }): Promise<string[]> {
    const members = this.#context.asBackend().group(this.owner).members(query)
    return ((await members.catch(ignoring('GROUP_DISSOLVED'))) ?? []).map(({ uid }) => uid)
  }

  /** Completes a group's first import. Removes former members, and then lets people write. */
  async release(staysArchived: boolean): Promise<void> {
    const { asBackend } = this.#context
    const { owner } = await asBackend().group(this.owner).info()
    if (!owner) return
    for (const uid of await this.presentAmong(await this.added('former'))) {
      if (uid !== owner) await asBackend().group(this.owner, { uid }).leave()
    }
    if (!staysArchived) await asBackend().group(this.owner).update({ status: 'active' })
  }

  /**
   * Records the first unread msgid of some members, before the step that follows `latest` is
   * written. It replaces what a step that was not applied has recorded.
   */
  async noteUnread(msgids: ReadonlyMap<string, number>, latest: number): Promise<void> {
    const unread = this.#context.records.collection(importRecords.unread)
    await pMap(
      msgids,
      ([uid, msgid]) =>
        unread.update(this.owner, `${this.key}/${uid}`, (old = msgid) =>
          old > latest ? msgid : old
        ),
      requestsAtOnce
    )
  }

  /**
   * Marks the imported messages as read, up to each member's first unread one. Rejects with
   * ROUTER_BEHIND while a copy is missing any of them.
   */
  async markRead(): Promise<void> {
    const { owner, session } = this
    const { asBackend } = this.#context
    const { version, ...progress } = await this.progress()
    if (progress.isRead || !progress.isOpen) return
    const { msgid } = progress
    const firstUnread = new Map<string, number>()
    const unread = this.#context.records.collection(importRecords.unread)
    for await (const { key, value } of unread.all(owner, `${this.key}/`))
      firstUnread.set(key.slice(this.key.length + 1), value)
    const read = async (uid: string, last: number): Promise<void> => {
      const to = Math.min(last, (firstUnread.get(uid) ?? Infinity) - 1)
      const { latest } = await asBackend().request(uid, 'READ', { uid, session, msgid: to })
      if (latest < to) throw new RingsetError('ROUTER_BEHIND')
    }
    const former = await this.added()
    await pMap(
      await this.present(),
      uid => {
        former.delete(uid)
        return read(uid, msgid)
      },
      requestsAtOnce
    )
    await pMap(
      [...former],
      async uid => {
        const range = { uid, session, from: msgid, limit: 1, copy: false }
        const atHome = await asBackend()
          .request(owner, 'HISTORY_READ', range)
          .catch(ignoring('NOT_MEMBER'))
        await read(uid, Math.min(atHome?.latest ?? 0, msgid))
      },
      requestsAtOnce
    )
    await this.#progresses.put(owner, this.key, { ...progress, isRead: true }, { version })
  }

  /** Starts this part at the previous part's position. */
  async begin(position: number): Promise<void> {
    const progress = { position, msgid: 0, isRead: true, isOpen: true }
    await this.#progresses.put(this.owner, this.key, progress, { version: 0 })
  }

  /**
   * Closes the part and returns its final position. A concurrent import can no longer add to it.
   */
  close(): Promise<number> {
    return compareAndSet(async () => {
      const { version, ...progress } = await this.progress()
      const closed = { ...progress, isOpen: false }
      const isWritten = await this.#progresses.put(this.owner, this.key, closed, { version })
      return isWritten ? progress.position : conflict
    })
  }

  get #progresses() {
    return this.#context.records.collection(importRecords.progress)
  }

  #prefixOf(which: 'all' | 'former'): string {
    return which === 'all' ? `${this.key}/` : `${this.key}#former/`
  }
}

export const partKey = (origin: string, part: number): string =>
  part === 0 ? origin : `${origin}~${part}`

/** Message kinds that do not indicate live use, because erasure and retention also write them. */
const harmlessKinds: readonly number[] = [
  messageKinds.recall,
  messageKinds.unreaction,
  messageKinds.expiry
]

function isUse(message: Message): boolean {
  // After a restore, every session continues with a break, even a new one.
  if (isBreak(message)) return isGap(message)
  const { header = plainHeader, body } = message
  if (header.importedAtMs || harmlessKinds.includes(header.kind)) return false
  // An import must not bring back a user whom an admin has removed.
  return header.kind !== messageKinds.membership || decodeGroupEvent(body).action === 'remove'
}

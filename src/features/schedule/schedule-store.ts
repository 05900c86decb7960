import { randomBytes, randomInt } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import {
  type Content,
  decodeBody,
  type Encoded,
  fileIdsOf,
  workOfDecoding
} from '@ringset/protocol/content'
import { prices, type RecordChange } from '@ringset/protocol/packets'
import {
  joinParts,
  partsPrefix,
  type ScheduledRecord,
  scheduleLimits,
  scheduleRecords
} from '@ringset/protocol/server'
import { currentWork } from '@ringset/services/foundation'
import { duePollMs, type Item, type Records } from '@ringset/services/records'

export type StoredItem = Item<ScheduledRecord>
export type Confirmation = Pick<
  ScheduledRecord,
  'clusterId' | 'recoveryEra' | 'slotEpoch' | 'takeoverEpoch' | 'signInId' | 'accountId'
>

/** A permit is checked at this interval, and is deleted once its item no longer references it. */
const permitMs = 600_000
/** The `msgid` value that marks a permit as revoked, so that no message can use it. */
const revoked = -1
/** Base64 encodes three bytes as four characters. */
const partLength = (scheduleLimits.partBytes / 3) * 4

export const hasEnded = ({ state }: ScheduledRecord): boolean =>
  state === 'sent' || state === 'cancelled'

/** Returns an item's first due time. Messages that must stay in order are due one poll apart. */
const turnOf = ({ atMs, after }: ScheduledRecord): number => atMs + (after?.count ?? 0) * duePollMs

/** A failure notice goes to the user's own notes, whose routing key is the uid. */
export const permitOwnerOf = ({ owner, value }: StoredItem): string =>
  value.state === 'failed' ? owner : parseSession(value.session).routingKey

const partKey = (id: string, value: ScheduledRecord, index: number): string =>
  partsPrefix(id, value) + `${index}`.padStart(2, '0')

/**
 * Decodes content. Waits for the current call's budget first, and charges it for the decoding work.
 */
async function decodePaced(encoded: Encoded): Promise<Content> {
  const work = currentWork()
  await work?.pace()
  work?.debit(workOfDecoding(encoded))
  return decodeBody(encoded).content
}

/** Adds an explanation, because the routers do not say which quota a write exceeded. */
function explainQuota(error: unknown): never {
  if (!(error instanceof RingsetError) || error.code !== 'STORAGE_QUOTA_EXCEEDED') throw error
  const { parts, partBytes, partValues, items } = scheduleLimits
  const text =
    `a user can have at most ${parts} pending or failed reminders and scheduled messages ` +
    `(every additional ${partBytes} bytes or ${partValues} values count as one more): remove ` +
    'some with CancelScheduled. Including items completed in the last day, the limit is ' +
    `${items}. The tenant's storage quota also applies`
  throw new RingsetError(error.code, text, error.facts)
}

/**
 * The records of reminders and scheduled messages (ADR 380). Each write of an item is conditional
 * on its version. An item with a permit may be written only after `settle`, or after its message
 * was acknowledged: otherwise that message could still be stored.
 */
export class ScheduleStore {
  readonly items
  readonly #parts
  readonly #permits
  readonly #records: Records

  constructor(records: Records) {
    this.#records = records
    this.items = records.collection(scheduleRecords.item)
    this.#parts = records.collection(scheduleRecords.part)
    this.#permits = records.collection(scheduleRecords.permit)
  }

  /** Registers the task that deletes permits that are no longer needed. */
  handlePermits(): void {
    this.#records.onDue(this.#permits, async ({ owner, key, value, version }) => {
      const item = await this.items.get(value.uid, value.id)
      if (`${item?.value.permit}` !== key) return
      const dueAtMs = this.#records.wallMs() + permitMs
      await this.#permits.put(owner, key, value, { version, dueAtMs })
    })
  }

  /** A user's unfinished items. */
  async openItems(uid: string): Promise<StoredItem[]> {
    const items: StoredItem[] = []
    for await (const item of this.items.all(uid)) if (!hasEnded(item.value)) items.push(item)
    return items
  }

  /**
   * Resolves with a predicate for whether an open item other than `exceptId` may reference a file.
   * An item without content is being changed, so it may reference any file.
   */
  async fileUse(uid: string, session: string, exceptId?: string): Promise<(id: string) => boolean> {
    const items = await this.openItems(uid)
    const contents = await this.contents(
      items.filter(({ key, value }) => key !== exceptId && value.session === session)
    )
    return id => contents.some(content => !content || fileIdsOf(content.files ?? []).includes(id))
  }

  /** The contents of one user's items. An item that has changed may yield undefined. */
  async contents(items: readonly StoredItem[]): Promise<(Content | undefined)[]> {
    const [first] = items
    if (first === undefined) return []
    const prefix = items.length === 1 ? partsPrefix(first.key, first.value) : ''
    const found = new Map<string, string>()
    for await (const { key, value } of this.#parts.all(first.owner, prefix)) found.set(key, value)
    const contents: (Content | undefined)[] = []
    for (const { key, value } of items) {
      const parts = Array.from({ length: value.parts }, (_, i) => found.get(partKey(key, value, i)))
      const isWhole = parts.every(part => part !== undefined)
      contents.push(isWhole ? await decodePaced(joinParts(value.type, parts)) : undefined)
    }
    return contents
  }

  /**
   * Stores an item with new content. False if `before` is outdated. Rejects with
   * STORAGE_QUOTA_EXCEEDED.
   */
  write(
    { owner, key }: Pick<StoredItem, 'owner' | 'key'>,
    before: StoredItem | undefined,
    fields: Confirmation &
      Pick<ScheduledRecord, 'kind' | 'atMs' | 'session' | 'about' | 'writtenAtMs' | 'after'>,
    { type, body }: Encoded
  ): Promise<boolean> {
    const text = body.toString('base64')
    const values = workOfDecoding({ type, body }) / prices.value
    // Content with many small values is padded with empty parts, which exist only to count against
    // the quota.
    const parts = Math.ceil(
      Math.max(text.length / partLength, values / scheduleLimits.partValues, 1)
    )
    const revision = randomBytes(6).toString('hex')
    const value = { ...fields, state: 'waiting', type, parts, revision } as const
    const changes = [
      this.items.putting(key, value, { version: before?.version ?? 0, dueAtMs: turnOf(value) }),
      ...(before ? this.#deletingParts(before) : []),
      ...Array.from({ length: parts }, (_, i) =>
        this.#parts.putting(
          partKey(key, value, i),
          text.slice(i * partLength, (i + 1) * partLength)
        )
      )
    ]
    return this.#records.write(owner, changes).catch(explainQuota)
  }

  /**
   * Changes the state of an item. The result is undefined if the item is outdated.
   * @param dueAtMs the next due time, or 0 if the item should never become due.
   */
  async update(
    item: StoredItem,
    fields: Partial<ScheduledRecord>,
    dueAtMs: number
  ): Promise<StoredItem | undefined> {
    const value = { ...item.value, ...fields }
    const version = randomInt(1, 2 ** 48)
    const changes = [
      this.items.putting(item.key, value, { version: item.version, dueAtMs }),
      ...(hasEnded(value) ? this.#deletingParts(item) : [])
    ]
    const isApplied = await this.#records.write(item.owner, changes, version)
    return isApplied ? { ...item, value, version, dueAtMs } : undefined
  }

  /**
   * Deletes the content of an item, and keeps its result for a day. Returns false if the item is
   * outdated.
   */
  async end(item: StoredItem, result: { state: 'sent'; msgid: number } | { state: 'cancelled' }) {
    const fields = { ...result, parts: 0, permit: undefined, error: undefined, about: undefined }
    const dueAtMs = this.#records.wallMs() + scheduleLimits.endedMs
    return (await this.update(item, fields, dueAtMs)) !== undefined
  }

  /**
   * Gives an item a new permit. The permit is written first, and under a new number. A process that
   * stalls between the two writes can therefore neither acquire the item nor renew an earlier
   * permit.
   */
  async begin(item: StoredItem): Promise<StoredItem | undefined> {
    const permit = randomInt(1, 2 ** 48)
    const value = { uid: item.owner, id: item.key, msgid: 0 }
    const dueAtMs = this.#records.wallMs() + permitMs
    await this.#permits.put(permitOwnerOf(item), `${permit}`, value, { version: 0, dueAtMs })
    return await this.update(item, { permit }, item.dueAtMs)
  }

  /**
   * Settles the outcome of an item's send attempt. The result is the msgid if the message was
   * stored. Otherwise it is 0, and the attempt can no longer store the message.
   */
  async settle(item: StoredItem): Promise<number> {
    const { permit } = item.value
    if (permit === undefined) return 0
    const settled = await this.#permits.update(permitOwnerOf(item), `${permit}`, value =>
      value?.msgid === 0 ? { ...value, msgid: revoked } : value
    )
    return Math.max(settled?.msgid ?? 0, 0)
  }

  #deletingParts({ key, value }: StoredItem): RecordChange[] {
    return Array.from({ length: value.parts }, (_, i) =>
      this.#parts.deleting(partKey(key, value, i))
    )
  }
}

import { type ErrorCode, errorCodes, isFinalRefusal } from '@ringset/base'
import { firstKeyId, p2pSession, parseSession } from '@ringset/protocol'
import { type Content, encodeBody, scheduleNotices } from '@ringset/protocol/content'
import { plainHeader } from '@ringset/protocol/packets'
import { fileRecords } from '@ringset/protocol/records'
import { type ScheduledRecord, scheduleLimits } from '@ringset/protocol/server'
import { isProduction, type TableView } from '@ringset/routing-table'
import {
  credentialRefusal,
  isLeaked,
  isSuspended,
  refusalError,
  type UserAccess
} from '@ringset/routing-table/access'
import type { ServiceContext } from '@ringset/services/foundation'
import { duePollMs, taskRetryMs } from '@ringset/services/records'
import {
  type Confirmation,
  hasEnded,
  permitOwnerOf,
  ScheduleStore,
  type StoredItem
} from './schedule-store.ts'

/** How long a message is retried while the hook is failing. */
const hookPatienceMs = 600_000
/** The maximum backoff for an item that is waiting for a takeover or for a ban to end. */
const pauseMaxMs = 86_400_000
/** The search for an earlier message skips at most this many cancelled messages. */
const predecessorsMax = 16

/** The fields that record the cluster's state at the time the user confirms an item. */
export function confirmationOf(uid: string, view: TableView): Confirmation {
  const { clusterId, recovery, lineage } = view.table!
  const { slotEpoch } = view.owner(view.slotOf(uid))!
  const takeoverEpoch = isProduction(view.table) ? (lineage?.takeoverEpoch ?? 0) : undefined
  return { clusterId, recoveryEra: recovery?.era ?? 0, slotEpoch, takeoverEpoch }
}

/**
 * Whether a message may come from older data, and so may have been sent, changed or cancelled: from
 * a backup, a resumed set, or the survivor of a lost set. The table does not list the recovered
 * slots, so this includes every slot that may have moved after a set was lost.
 */
function mayBeOutdated({ owner, value }: StoredItem, view: TableView): boolean {
  if (value.kind !== 'message' || view.table === undefined) return false
  const { clusterId, recovery, lineage, resumptions = [] } = view.table
  if (value.clusterId !== clusterId) return true
  // If this cluster has taken over again, another cluster may have served the user in between.
  if ((value.takeoverEpoch ?? Infinity) < (lineage?.takeoverEpoch ?? 0)) return true
  const { recoveryEra = 0, slotEpoch = 1 } = value
  const now = view.owner(view.slotOf(owner))!
  const resumedEpoch = resumptions.find(({ setId }) => setId === now.setId)?.epoch ?? 0
  if (slotEpoch < Math.min(resumedEpoch, now.slotEpoch)) return true
  if (recovery === undefined || recovery.era <= recoveryEra) return false
  // Only the epoch of the last recovery is known.
  const lostEpoch = recovery.era === recoveryEra + 1 ? recovery.epoch : 0
  return now.slotEpoch > Math.max(slotEpoch, lostEpoch)
}

/**
 * Returns, for each of a user's items, the reason why it awaits the author's confirmation, if any.
 * A message is held if the sign-in that scheduled it was revoked, since that sign-in may have been
 * stolen. Any item is held if it derives from a leaked API key. Rejects with SET_UNAVAILABLE
 * while access is closed.
 */
export async function holdsOf(
  context: ServiceContext,
  uid: string,
  items: readonly StoredItem[]
): Promise<(ErrorCode | undefined)[]> {
  const signIns = items.map(({ value }) => (value.kind === 'message' ? value.signInId : undefined))
  const access = signIns.some(id => id !== undefined) ? await accessOf(context, uid) : undefined
  const view = context.table()
  return items.map((item, i) => {
    if (mayBeOutdated(item, view)) return 'SCHEDULE_RESTORED'
    if (isLeaked(view.table, item.value.keyStamp)) return 'SCHEDULE_SIGNED_OUT'
    const issuedAtMs = signIns[i]
    if (issuedAtMs === undefined) return undefined
    const { accountId } = item.value
    const refusal = credentialRefusal({ uid, issuedAtMs, accountId }, view.table, access)
    if (refusal === 'SET_UNAVAILABLE') throw refusalError(refusal)
    // A ban is reported by the send attempt instead.
    const isOver = refusal === 'TOKEN_REVOKED' || refusal === 'TOKEN_EXPIRED'
    return isOver ? 'SCHEDULE_SIGNED_OUT' : undefined
  })
}

export async function accessOf({ asBackend }: ServiceContext, uid: string): Promise<UserAccess> {
  return (await asBackend().request(uid, 'LOOKUP', { uids: [uid] })).users[0]!
}

/** The notice of a reminder. It references the message but includes none of its text. */
export function reminderContent(
  id: string,
  { about }: Pick<ScheduledRecord, 'about'>,
  { text }: Content
): Content {
  const fields = { id, ...about }
  return { text: `⏰ ${text}`.trim(), customType: scheduleNotices.reminder, fields }
}

function unsentContent({ key: id, value: { session, error = '' } }: StoredItem): Content {
  const reason = errorCodes[error as ErrorCode]?.summary ?? error
  const text = `A scheduled message was not sent. ${reason}`
  return { text, customType: scheduleNotices.unsent, fields: { id, session, error } }
}

/**
 * How long a message waits for its predecessor: until the poll after the predecessor's next run. A
 * task is postponed by `taskRetryMs` when it starts, so one with about that delay is running now.
 */
function pauseAfter(earlier: StoredItem, nowMs: number): number {
  const leftMs = earlier.dueAtMs - nowMs
  const isRunning = Math.abs(leftMs - taskRetryMs) < duePollMs
  // Half an interval makes the message due at the next poll, however long this run has taken.
  return isRunning || leftMs <= 0 ? duePollMs / 2 : Math.min(leftMs + duePollMs, taskRetryMs)
}

/**
 * Sends the reminders and the scheduled messages that are due (ADR 380). A task may run any number
 * of times, even in several processes at once. Each run first settles the previous attempt.
 */
export class ScheduleTasks {
  readonly #context: ServiceContext
  readonly #store: ScheduleStore

  constructor(context: ServiceContext) {
    this.#context = context
    this.#store = new ScheduleStore(context.records)
  }

  /** Registers the task handlers in this process. */
  handle(): void {
    this.#store.handlePermits()
    this.#context.records.onDue(this.#store.items, item => this.#run(item), permitOwnerOf)
  }

  /**
   * Runs a due item. Resolving without a write deletes the item, which must happen only if it is
   * finished.
   */
  async #run(item: StoredItem): Promise<void> {
    if (hasEnded(item.value)) return
    const msgid = await this.#store.settle(item)
    const { table } = this.#context.table()
    if (msgid > 0) await this.#finish(item, msgid)
    else if (!isProduction(table) || isSuspended(table, item.owner)) await this.#pause(item)
    else if (item.value.state === 'failed') await this.#notify(item, unsentContent(item))
    else {
      const [content] = await this.#store.contents([item])
      if (content === undefined) await this.#pause(item)
      else if (isLeaked(table, item.value.keyStamp)) await this.#fail(item, 'SCHEDULE_SIGNED_OUT')
      else if (item.value.kind === 'message') await this.#send(item, content)
      else await this.#notify(item, reminderContent(item.key, item.value, content))
    }
  }

  async #send(due: StoredItem, content: Content): Promise<void> {
    const { asUser, clock } = this.#context
    const [hold] = await holdsOf(this.#context, due.owner, [due])
    if (hold) return await this.#fail(due, hold)
    const lateMs = clock.wallMs() - due.value.atMs
    if (lateMs > scheduleLimits.lateMs) return await this.#fail(due, 'SCHEDULE_MISSED')
    const earlier = await this.#predecessorOf(due)
    if (earlier) return await this.#pause(due, pauseAfter(earlier, clock.wallMs()))
    const { session } = due.value
    await this.#attempt(
      due,
      async permit => {
        const body = await this.#withOwnFiles(due, content)
        return await asUser(due.owner).append({ session, body, deferred: true }, { permit })
      },
      (item, code) =>
        code === 'HOOK_FAILED' && lateMs < hookPatienceMs
          ? this.#pause(item)
          : this.#fail(item, code)
    )
  }

  /**
   * A file belongs to one message, and is deleted with it. So a message gets a copy of each file
   * that another item still needs, or that was sent in the meantime. The copies of a failed attempt
   * expire like any unused upload.
   */
  async #withOwnFiles({ owner, key, value: { session } }: StoredItem, content: Content) {
    if (!content.files?.length) return content
    const { records, copyFile } = this.#context
    const { routingKey } = parseSession(session)
    const isShared = await this.#store.fileUse(owner, session, key)
    const own = async <File extends { readonly id: string }>(file: File): Promise<File> => {
      const { id } = file
      const state = (await records.collection(fileRecords.file).get(routingKey, id))?.value.state
      const isTaken = state === 'attached' || (state === 'ready' && isShared(id))
      return isTaken ? { ...file, id: await copyFile(owner, { session, id }) } : file
    }
    const files = []
    for (const { thumbnail, ...file } of content.files) {
      files.push({ ...(await own(file)), ...(thumbnail && { thumbnail: await own(thumbnail) }) })
    }
    return { ...content, files }
  }

  /** Adds a notice to the user's own notes. For a banned user, it waits until the ban ends. */
  #notify(due: StoredItem, content: Content): Promise<void> {
    const { owner: uid } = due
    const append = (permit: number) =>
      this.#context.asBackend().request(uid, 'APPEND', {
        ...encodeBody(content, 'content'),
        uid,
        session: p2pSession(uid, uid),
        deviceId: 'schedule',
        clientMsgId: firstKeyId + permit,
        header: { ...plainHeader, notice: true, reminder: true, permit }
      })
    return this.#attempt(due, append, item => this.#pause(item))
  }

  /** Makes one send attempt. Rejects after a temporary error, so that the task runs again. */
  async #attempt(
    due: StoredItem,
    append: (permit: number) => Promise<{ readonly msgid: number }>,
    onRefusal: (item: StoredItem, code: ErrorCode) => Promise<void>
  ): Promise<void> {
    const item = await this.#store.begin(due)
    if (item === undefined) return
    const result = await append(item.value.permit!).catch(error => {
      if (isFinalRefusal(error)) return error.code
      throw error
    })
    const msgid = typeof result === 'string' ? await this.#store.settle(item) : result.msgid
    if (msgid > 0) await this.#finish(item, msgid)
    // DUPLICATE_EXPIRED means that a change or cancellation revoked the permit. If that operation
    // fails, the item is retried.
    else if (result !== 'DUPLICATE_EXPIRED') await onRefusal(item, result as ErrorCode)
  }

  /**
   * Records a successful send. For a failed item this was its failure notice, and the item is kept
   * without a due time.
   */
  async #finish(item: StoredItem, msgid: number): Promise<void> {
    const { kind, state, atMs } = item.value
    const { metrics, clock } = this.#context
    if (state === 'failed') await this.#store.update(item, { permit: undefined }, 0)
    else if (await this.#store.end(item, { state: 'sent', msgid })) {
      metrics.count(kind === 'message' ? 'scheduled_sent_total' : 'reminders_sent_total')
      metrics.observe('scheduled_delay_ms', Math.max(clock.wallMs() - atMs, 0))
    }
  }

  async #fail(due: StoredItem, error: ErrorCode): Promise<void> {
    const fields = { state: 'failed', error, permit: undefined } as const
    const item = await this.#store.update(due, fields, this.#context.clock.wallMs() + taskRetryMs)
    if (item === undefined) return
    this.#context.metrics.count('scheduled_failed_total')
    await this.#notify(item, unsentContent(item))
  }

  /**
   * Postpones an item. By default, the backoff grows with how overdue it is, so long waits are
   * cheap.
   */
  async #pause(item: StoredItem, pauseMs?: number): Promise<void> {
    const nowMs = this.#context.clock.wallMs()
    const backoffMs = Math.min(Math.max((nowMs - item.value.atMs) / 4, taskRetryMs), pauseMaxMs)
    await this.#store.update(item, { permit: undefined }, nowMs + (pauseMs ?? backoffMs))
  }

  /** The previous message with the same conversation and time, if it is still waiting. */
  async #predecessorOf({ owner, value }: StoredItem): Promise<StoredItem | undefined> {
    let { after } = value
    for (let i = 0; after !== undefined && i < predecessorsMax; i++) {
      const item = await this.#store.items.get(owner, after.id)
      const earlier = item?.value
      if (earlier?.atMs !== value.atMs || earlier.writtenAtMs >= value.writtenAtMs) break
      if (earlier.state !== 'cancelled') return earlier.state === 'waiting' ? item : undefined
      after = earlier.after
    }
    return undefined
  }
}

import { type ErrorCode, RingsetError } from '@ringset/base'
import type { EndpointId } from '@ringset/protocol'
import {
  erasureTask,
  type Packet,
  type PayloadOf,
  recordKey,
  recordLimits,
  type StoredRecord,
  workOfValue
} from '@ringset/protocol/packets'
import { fileRecords, keyIn, teamRecords } from '@ringset/protocol/records'
import { atQuotaOf, quotaOf, scheduleRecords } from '@ringset/protocol/server'
import type { RowPage } from '@ringset/raft'
import { isDrainedService } from '@ringset/routing-table'
import type { QuotaRefusal, TenantQuota } from '#conversation/retention/leader/tenant-quota.ts'
import type { Term } from '#conversation/term.ts'
import type { Fence } from '#kernel/leader/fence/fence.ts'
import {
  groupPrefix,
  numberOf,
  slotRowKey,
  slotRowName,
  sortable
} from '#kernel/state/rows/row-keys.ts'
import { recordCommands } from '../state/record-commands.ts'
import { decodeRecord, duePrefix, recordOwner, recordRows } from '../state/records.ts'
import { checkRecordNames } from './record-reads.ts'

/** How long a due record must go unclaimed before it is given to a node in a drained zone. */
const drainedWaitMs = 15_000
type Write = Packet<'RECORDS_WRITE'>
type Due = Packet<'RECORDS_DUE'>

/** The number of index bytes that one RECORDS_DUE request reads. */
const duePageBytes = 8 * 1024
const scanPageBytes = 16 * 1024

/** These tasks complete a deletion that is already decided, so they need no trusted clock. */
const followUps = [
  recordKey('shared', erasureTask, ''),
  keyIn(fileRecords.message),
  keyIn(fileRecords.sweep)
]
/** Tasks that users are waiting for. They follow the majority's clock, with no grace period. */
const punctual = [keyIn(scheduleRecords.item), keyIn(teamRecords.guestChange)]
/**
 * How far back each poll looks for `followUps` and `punctual` tasks while the clock is untrusted.
 * The leader searches all held-back records once, and afterwards only those that became due within
 * this time.
 */
const followUpMs = 600_000
/**
 * How far ahead a worker's clock may be. A clock further ahead could make the worker fail a
 * punctual message as missed. The limit is large enough to tolerate a wrong time zone.
 */
const workerAheadMs = 15 * 3_600_000

/** Answers RECORDS_WRITE and RECORDS_DUE. */
export class RecordRequests {
  readonly #term: Term
  readonly #fence: Pick<Fence, 'mayBeOutdated'>
  readonly #tenantQuota: TenantQuota
  /** No record is due before this time, so the index need not be read. */
  #earliestMs = 0
  /** Up to this position, the index has only records that wait for the trusted clock. */
  #searchedTo = ''

  constructor(term: Term, fence: Pick<Fence, 'mayBeOutdated'>, tenantQuota: TenantQuota) {
    this.#tenantQuota = tenantQuota
    this.#term = term
    this.#fence = fence
  }

  /** Called when a record with a due time is written. */
  scheduled(dueAtMs: number): void {
    this.#earliestMs = Math.min(this.#earliestMs, dueAtMs)
  }

  /** Answers RECORDS_SCAN with one page of rows. */
  scan(from: EndpointId, request: Packet<'RECORDS_SCAN'>): void {
    const { admission, replies } = this.#term
    const { key, after } = request.payload
    const refusal = admission.leadership()
    if (refusal !== undefined) {
      this.#term.proposer.refuse(from, request, refusal)
      return
    }
    const kind = `/${recordRows.name}/`
    const filter = (rowKey: string) => rowKey.includes(kind) && rowKey.includes(key)
    const range = { after, before: groupPrefix, maxBytes: scanPageBytes, filter }
    this.#term.readRows(range, page => {
      const rows = page.rows.slice(0, recordLimits.page)
      const more = page.more || rows.length < page.rows.length
      const records = rows
        .filter(([rowKey]) => slotRowName(rowKey).kind === recordRows.name)
        .map(([rowKey, row]) => decodeRecord(rowKey, row))
        .filter(record => record.key.startsWith(key))
      replies.ok(from, request, 'RECORDS_SCAN_OK', {
        records,
        next: more ? nextRecordsAfter(rows.at(-1)![0]) : ''
      })
    })
  }

  /** Answers RECORDS_WRITE, or returns its refusal. Throws RingsetError for malformed input. */
  write(from: EndpointId, request: Write): ErrorCode | undefined {
    const { admission, proposer, replies } = this.#term
    const { slot, slotEpoch, payload } = request
    const { owner, id, changes } = payload
    const keys = changes.map(({ key }) => key)
    checkRecordNames(owner, keys)
    if (id === 0) throw new RingsetError('BAD_PACKET', 'a write id must not be 0')
    const adds = changes.some(({ content }) => content !== undefined)
    const refusal =
      admission.refusal(request, this.#term.env.table().slotOf(owner)) ??
      (adds ? admission.room() : undefined)
    if (refusal !== undefined) return refusal
    const write = { slot, slotEpoch, ...payload }
    const ofTenant = this.#tenantRefusal(write)
    if (ofTenant !== undefined) return ofTenant
    const quotas = changes.map(({ key, content }) => (content ? quotaOf(key) : 0))
    proposer.propose<PayloadOf<'RECORDS_WRITE_OK'>>(
      from,
      request,
      writer => {
        if (payload.isHousekeeping)
          recordCommands.maintainRecords.write(writer, { ...write, quotas })
        else if (quotas.some(Boolean))
          recordCommands.writeCountedRecords.write(writer, { ...write, quotas })
        else recordCommands.writeRecords.write(writer, write)
      },
      answer => replies.ok(from, request, 'RECORDS_WRITE_OK', answer)
    )
    return undefined
  }

  /** Only new records count, so a retry passes. A new file is charged at its declared size. */
  #tenantRefusal(write: Write['payload'] & { readonly slot: number }): QuotaRefusal | undefined {
    if (!this.#tenantQuota.isUsed) return undefined
    const stored = (key: string) => this.#term.machine.records.get(this.#term.rows, write, key)
    const added = write.changes.filter(
      ({ key, content }) => content && atQuotaOf(key) && !stored(key)
    )
    if (added.length === 0) return undefined
    const usageKey = keyIn(fileRecords.usage)
    const usage = write.changes.find(({ key }) => key === usageKey)?.content
    const fileBytes = usage ? Number(usage.value) - Number(stored(usageKey)?.value ?? 0) : 0
    const sizeBytes = workOfValue(write.changes) + Math.max(fileBytes, 0)
    const isRefused = added.some(({ key }) => atQuotaOf(key) === 'refused')
    return this.#tenantQuota.refusal(
      { slot: write.slot, name: write.owner },
      sizeBytes,
      isRefused ? 'refused' : 'rationed'
    )
  }

  /**
   * Answers RECORDS_DUE without confirming the leadership. That is safe, because the caller does a
   * version-checked update of each record before it acts.
   * @returns the refusal, if any.
   */
  findDue(from: EndpointId, request: Due): ErrorCode | undefined {
    const { admission, replies } = this.#term
    const refusal = this.#term.env.table().epoch === 0 ? 'NO_TABLE' : admission.leadership()
    if (refusal !== undefined) return refusal
    const { after, wallMs } = request.payload
    if (after === '') {
      if (this.#term.env.wallMs() < this.#earliestMs) {
        replies.ok(from, request, 'RECORDS_DUE_OK', { records: [], next: '' })
        return undefined
      }
      // The page's first row, and any concurrent write, will lower this time again.
      this.#earliestMs = Number.POSITIVE_INFINITY
    }
    const range = { after: duePrefix + after, before: `${duePrefix}~`, maxBytes: duePageBytes }
    this.#term.readRows(range, page => {
      const due = this.#dueIn(page, after)
      if (isDrainedService(this.#term.env.table().table, from)) {
        const overdueAtMs = this.#term.env.wallMs() - drainedWaitMs
        due.records = due.records.filter(({ dueAtMs }) => dueAtMs <= overdueAtMs)
      }
      due.records = due.records.filter(
        ({ key, dueAtMs }) =>
          !key.startsWith(keyIn(scheduleRecords.item)) || this.#maySend(dueAtMs, wallMs)
      )
      replies.ok(from, request, 'RECORDS_DUE_OK', due)
    })
    return undefined
  }

  /** Whether a scheduled item may be given to a worker whose wall clock shows `workerMs`. */
  #maySend(dueAtMs: number, workerMs = 0): boolean {
    // Send nothing while the set may be outdated, because it could list messages that have since
    // been sent or cancelled.
    if (this.#fence.mayBeOutdated) return false
    return Math.max(dueAtMs, workerMs - workerAheadMs) <= this.#term.clock.scheduleMs()
  }

  #dueIn(page: RowPage, after: string): PayloadOf<'RECORDS_DUE_OK'> {
    const { env, machine, rows } = this.#term
    const records: StoredRecord[] = []
    const nowMs = env.wallMs()
    const recentMs = Math.floor(nowMs) - followUpMs
    const { clock } = this.#term
    let extendsSearch = after <= this.#searchedTo
    let next = ''
    for (const [indexKey] of page.rows) {
      if (records.length === recordLimits.page) return { records, next }
      next = indexKey.slice(duePrefix.length)
      const at = next.indexOf('/')
      const dueAtMs = numberOf(next.slice(0, at))
      const rowKey = next.slice(at + 1)
      this.scheduled(dueAtMs)
      if (dueAtMs > nowMs) return { records, next: '' }
      const isHeld = dueAtMs > clock.wallMs()
      if (isHeld && dueAtMs < recentMs && next < this.#searchedTo) {
        const recent = sortable(recentMs + 1_000)
        return { records, next: [recent, this.#searchedTo].sort()[0]! }
      }
      const slot = env.table().slotOf(recordOwner.nameOf(slotRowName(rowKey).id))
      const isOwned = machine.ownership.state(rows, slot) === 'owned'
      const row = isOwned ? rows.get(rowKey) : undefined
      const record = row && decodeRecord(rowKey, row)
      const isAmong = (prefixes: string[]) => prefixes.some(one => record?.key.startsWith(one))
      extendsSearch &&= !isAmong(followUps) && !isAmong(punctual)
      if (extendsSearch && next > this.#searchedTo) this.#searchedTo = next
      if (record?.dueAtMs !== dueAtMs) continue
      const isDue =
        !isHeld || isAmong(followUps) || (isAmong(punctual) && dueAtMs <= clock.majorityMs())
      if (isDue) records.push(record)
    }
    return { records, next: page.more ? next : '' }
  }
}

/** Skips the rows of other kinds. */
function nextRecordsAfter(rowKey: string): string {
  const { slot, kind } = slotRowName(rowKey)
  if (kind === recordRows.name) return rowKey
  const first = slotRowKey(slot, recordRows.name, '')
  return rowKey < first ? first : slotRowKey(slot + 1, recordRows.name, '')
}

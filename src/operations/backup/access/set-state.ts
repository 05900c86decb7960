import { getOrInsert } from '@ringset/core/base/collections/lookup.ts'
import type { Message } from '@ringset/core/protocol/packets/layouts.ts'
import { messageKinds } from '@ringset/core/protocol/packets/message-header.ts'
import { parseRecordKey } from '@ringset/core/protocol/packets/record-kinds.ts'
import { accountRecords } from '@ringset/core/protocol/records/account-records.ts'
import { collections } from '@ringset/core/protocol/records/collections.ts'
import {
  type CollectionFormat,
  decodeValue,
  keyIn
} from '@ringset/core/protocol/records/declaration.ts'
import { pushRecords } from '@ringset/core/protocol/records/device-records.ts'
import { directoryRecords } from '@ringset/core/protocol/records/directory-records.ts'
import { operatorRecords } from '@ringset/core/protocol/records/operator-records.ts'
import { teamRecords } from '@ringset/core/protocol/records/team-records.ts'
import { slotOfKey } from '@ringset/core/protocol/table/slot-of.ts'
import { decodeRecord, recordSeparator } from '@ringset/core/roles/router/state/records/records.ts'
import { RouterMachine } from '@ringset/core/roles/router/state/router-machine.ts'
import { slotRowName, sortable } from '@ringset/core/roles/router/state/rows/row-keys.ts'
import type { RowReader } from '@ringset/core/roles/router/state/rows/row-table.ts'
import { kindInHeader, messageIn } from '@ringset/core/roles/router/state/sessions/timelines.ts'

/** The kinds of rows that say who has access, and those that are needed to find them. */
const comparedRows: ReadonlySet<string> = new Set([
  'ownership',
  'division',
  'access',
  'deactivated',
  'privacy',
  'settings',
  'restriction',
  'timers',
  'erasures',
  'erased-user',
  'group-info',
  'group-roster',
  'group-bucket',
  'group-home',
  'group-outsider',
  'room-settings'
])

export const auditCollections = [
  operatorRecords.audit,
  operatorRecords.auditOfKeys,
  operatorRecords.divertedAudit
]

/** The names of the collections that say who has access, and of the audit log. */
const comparedCollections: ReadonlySet<string> = new Set(
  [
    accountRecords.account,
    accountRecords.signIn,
    accountRecords.ticket,
    directoryRecords.profile,
    teamRecords.link,
    teamRecords.deactivation,
    teamRecords.guest,
    pushRecords.device,
    ...collections.filter(({ grantsAccess }) => grantsAccess),
    ...auditCollections
  ].map(({ name }) => name)
)

/** A message whose text was erased. */
export interface Recall {
  readonly session: string
  readonly msgid: number
  /** A member on whose behalf the recall can be repeated. */
  readonly uid: string
  readonly atMs: number
  /** When the message was sent; undefined if only the archive has it. */
  readonly sentAtMs: number | undefined
}

/** A decoded record. */
export interface Found<T> {
  readonly owner: string
  readonly key: string
  readonly value: T
  readonly dueAtMs: number
}

const ignore = (): void => {}

/** A state machine whose effects on connections and other sets are dropped. */
export const detachedMachine = (): RouterMachine =>
  new RouterMachine({
    appended: ignore,
    changed: ignore,
    queued: ignore,
    registered: ignore,
    ended: ignore,
    unregistered: ignore
  })

/**
 * What one copy of a set says about access. All rows of the copy pass through `add`, but only those
 * of users and groups stay in memory, and no messages.
 */
export class SetState {
  /** Decodes `rows`, as in a router. */
  readonly tables = detachedMachine()
  readonly rows: RowReader = { get: key => this.#kept.get(this.tables.keys.of(key)) }
  /** By the id of the message's row. */
  readonly recalls = new Map<string, Recall>()
  /** When each wanted message that this copy has was sent, by the id of its row. */
  readonly sentAtMs = new Map<string, number>()
  /** The time of the last event of each group, by its session. */
  readonly lastEventMs = new Map<string, number>()
  readonly #kept = new Map<string, Buffer>()
  /** The keys of the kept rows, by their kind or by the prefix of their collection. */
  readonly #keys = new Map<string, string[]>()
  readonly #wanted: ReadonlySet<string>

  /** @param wanted keys of `recalls` in other copies. */
  constructor(slotCount: number, wanted: ReadonlySet<string> = new Set()) {
    this.tables.keys.useSlotCount(slotCount)
    this.#wanted = wanted
  }

  add(key: string, value: Buffer): void {
    const kind = key.split('/', 2)[1]!
    if (kind === 'timeline') this.#addMessage(idOf(key), value)
    else if (comparedRows.has(kind)) this.#keep(kind, key, value)
    else if (kind === 'record') {
      const [scope, name] = key.split(recordSeparator)[1]!.split('/')
      if (comparedCollections.has(name!)) this.#keep(`${scope}/${name}/`, key, value)
    }
  }

  /** The slot of a user, a group or another owner of records, at the time of this copy. */
  slotOf(name: string): number {
    return slotOfKey(name, this.tables.ownership.space(this.rows))
  }

  /** The ownership epoch of the name's slot; undefined if this copy lacks its complete data. */
  epochOf(name: string): number | undefined {
    const { ownership } = this.tables
    if (ownership.space(this.rows).slotCount === 0) return undefined
    const slot = this.slotOf(name)
    const isComplete = ['owned', 'sealed', 'imported'].includes(ownership.state(this.rows, slot))
    return isComplete ? ownership.slotEpoch(this.rows, slot) : undefined
  }

  serves(slot: number): boolean {
    return this.tables.ownership.state(this.rows, slot) === 'owned'
  }

  /** The ids of the rows of a kind, such as the uids of `access`. */
  ids(kind: string): string[] {
    return this.#keys.get(kind)?.map(idOf) ?? []
  }

  records<T>(collection: CollectionFormat<T>): Found<T>[] {
    const prefix = keyIn(collection)
    return (this.#keys.get(prefix) ?? []).flatMap(rowKey => {
      const stored = decodeRecord(rowKey, this.#kept.get(rowKey)!)
      const value = decodeValue(collection, stored.value)
      return value === undefined ? [] : { ...stored, key: parseRecordKey(stored.key).key, value }
    })
  }

  record<T>(collection: CollectionFormat<T>, owner: string, key = ''): T | undefined {
    const at = { slot: this.slotOf(owner), owner }
    const stored = this.tables.records.get(this.rows, at, keyIn(collection, key))
    return stored && decodeValue(collection, stored.value)
  }

  #keep(list: string, key: string, value: Buffer): void {
    // The value is a view of a whole chunk.
    this.#kept.set(key, Buffer.from(value))
    getOrInsert(this.#keys, list, () => []).push(key)
  }

  #addMessage(id: string, row: Buffer): void {
    if (this.#wanted.has(id)) this.sentAtMs.set(id, messageIn(row).atMs)
    if (kindInHeader(row.subarray(1)) === undefined) return
    const session = id.slice(0, id.lastIndexOf('/'))
    const message = messageIn(row)
    if (message.header?.kind === messageKinds.membership) {
      this.lastEventMs.set(session, Math.max(message.atMs, this.lastEventMs.get(session) ?? 0))
    }
    const recall = recallIn(session, message)
    if (recall !== undefined) this.recalls.set(`${session}/${sortable(recall.msgid)}`, recall)
  }
}

/** The parts of the id of a row that belongs to one user in one conversation. */
export function parseMemberId(id: string): { session: string; uid: string } {
  const at = id.lastIndexOf('/')
  return { session: id.slice(0, at), uid: id.slice(at + 1) }
}

/** What follows the slot and the kind in the key of a row. */
const idOf = (key: string): string => slotRowName(key).id

/** A recall overwrites its target. If that is archived, only the recall itself is in the rows. */
function recallIn(
  session: string,
  { msgid, from: uid, atMs, header }: Message
): Recall | undefined {
  const recalledAtMs = header?.status?.recalledAtMs
  if (recalledAtMs) return { session, msgid, uid, atMs: recalledAtMs, sentAtMs: atMs }
  if (header?.kind !== messageKinds.recall || header.late === undefined) return undefined
  return { session, msgid: header.target, uid, atMs, sentAtMs: undefined }
}

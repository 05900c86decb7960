import { bool, list, struct, uint } from '@ringset/base/encoding'
import { namesOfSession, routingKeyOf } from '@ringset/protocol'
import {
  countedDays,
  type DayCounts,
  dayOf,
  partitionOf,
  tenantPartition
} from '@ringset/protocol/features'
import { probePrefix } from '@ringset/protocol/records'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { Tenants } from '#conversation/tenants/state/tenants.ts'
import type { Presence } from '#conversation/users/state/presence.ts'
import type { SetHistory } from '#kernel/state/fence/set-history.ts'
import { groupPrefix } from '#kernel/state/rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'
import type { UserIndex } from '#kernel/state/sessions/user-index.ts'

interface CountsRow extends Row {
  days: { day: number; messages: number; newUsers: number }[]
}

/** The fields of an applied entry that determine which counter to update. */
interface CountedEntry {
  readonly rows: RowReader
  readonly wallMs: number
  readonly space: SlotSpace
}

interface Tables {
  readonly history: SetHistory
  readonly presence: Presence
  readonly users: UserIndex
  readonly tenants: Tenants
  readonly listener: MachineListener
}

type Count = 'messages' | 'newUsers'

const countsRows = 'daily-counts'
/** The common prefix of the partitions' rows. */
export const countsPrefix = `${groupPrefix}/${countsRows}/`

const dayCounts = struct({ day: uint(), messages: uint(), newUsers: uint() })

/**
 * Counts the messages and new users of the last few days, in one row per partition. The commands
 * that store a message count it, so a failover can neither lose nor repeat a count.
 */
export class DailyCounts {
  readonly #table: SetWideTable<CountsRow>
  readonly #switch: SetWideTable<Row & { isOn: boolean }>
  readonly #tables: Tables

  constructor(catalog: RowCatalog, tables: Tables) {
    this.#tables = tables
    this.#switch = new SetWideTable<Row & { isOn: boolean }>(catalog, {
      name: 'counts-real-users',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, isOn: false }),
      ...storedAs(struct({ isOn: bool() }))
    })
    this.#table = new SetWideTable<CountsRow>(catalog, {
      name: countsRows,
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      extraBytes: row => 48 * row.days.length,
      blank: key => ({ key, dirty: false, days: [] }),
      ...storedAs(struct({ days: list(dayCounts, countedDays) }))
    })
  }

  /**
   * Whether the log has reached version 2.2.0, which introduced these counts. The first witnessed
   * branch marks that point.
   */
  isCounting(rows: RowReader): boolean {
    return this.#tables.history.branch(rows) !== undefined
  }

  /**
   * Whether the log has reached the `countRealUsers` command. Until then, every name counts,
   * because replicas of version 2.2.0 must write the same rows.
   */
  countsRealUsers(rows: RowReader): boolean {
    return this.#switch.ofGroup(rows).isOn
  }

  startCountingRealUsers(rows: RowReader): void {
    this.#switch.touch(Object.assign(this.#switch.ofGroup(rows), { isOn: true }))
  }

  of(rows: RowReader, partition: string): readonly DayCounts[] {
    return this.#table.peek(rows, partition).days
  }

  /**
   * Counts a content message for its sender's partition, in the session's home set.
   * @param senderOf returns the sender's uid, or an empty string if there is no sender.
   */
  addMessage(entry: CountedEntry, session: string, senderOf: () => string): void {
    // Probes only write to their own sessions, so avoid decoding the sender in other sessions.
    const isOfProbe = session.includes(probePrefix) && senderOf().startsWith(probePrefix)
    if (isOfProbe && this.countsRealUsers(entry.rows)) return
    const { splits, tenants } = entry.space
    const hasPartitions = splits !== undefined || tenants.length > 0
    this.#add(entry, hasPartitions ? senderOf() || routingKeyOf(session)! : '', 'messages')
    // A tenant's conversation counts for it even if the sender is a shared bot or a back end.
    if (this.#tables.tenants.tenancy(entry.rows).separator !== '')
      this.#addToTenant(entry, namesOfSession(session), 'messages')
  }

  /**
   * Counts a user who has received a first conversation. A name without a connection may be a
   * mistyped recipient or the sender of a webhook, so counting it is deferred until
   * `addConnection`.
   */
  addUser(entry: CountedEntry, uid: string): void {
    const { presence, users } = this.#tables
    const { rows, space } = entry
    if (this.countsRealUsers(rows)) {
      if (uid.startsWith(probePrefix)) return
      const slot = slotOfKey(uid, space)
      if (presence.routes(rows, slot, uid).length === 0) {
        users.setUncounted(rows, slot, uid, true)
        return
      }
    }
    this.#addNewUser(entry, uid)
  }

  /** Counts a user who connects, if `addUser` deferred counting that user. */
  addConnection(entry: CountedEntry, slot: number, uid: string): void {
    const wasUncounted = this.#tables.users.setUncounted(entry.rows, slot, uid, false)
    if (wasUncounted) this.#addNewUser(entry, uid)
  }

  #addNewUser(entry: CountedEntry, uid: string): void {
    this.#add(entry, uid, 'newUsers')
    this.#addToTenant(entry, [uid], 'newUsers')
  }

  /** Counts for the first of these names whose tenant has a separator. */
  #addToTenant(entry: CountedEntry, names: readonly string[], count: Count): void {
    const { tenants, listener } = this.#tables
    const prefix = names.map(name => tenants.separatedPrefixOf(entry.rows, name)).find(Boolean)
    if (prefix === undefined) return
    this.#addTo(entry, tenantPartition(prefix), count)
    listener.tenantCounted?.(prefix)
  }

  #add(entry: CountedEntry, name: string, count: Count): void {
    this.#addTo(entry, partitionOf(name, entry.space), count)
  }

  #addTo({ rows, wallMs }: CountedEntry, partition: string, count: Count): void {
    if (!this.isCounting(rows)) return
    const row = this.#table.ofGroup(rows, partition)
    const day = dayOf(wallMs)
    // Search backwards for the day, because a new leader's clock may still be in the previous day.
    let at = row.days.length - 1
    while (at >= 0 && row.days[at]!.day !== day) at--
    if (at < 0) {
      row.days = [...row.days, { day, messages: 0, newUsers: 0 }].slice(-countedDays)
      at = row.days.length - 1
    }
    row.days[at]![count]++
    this.#table.touch(row)
  }
}

export type StatisticsState = RouterState & { readonly dailyCounts: DailyCounts }

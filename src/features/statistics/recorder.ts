import { timeUnits } from '@ringset/base'
import { inSteps } from '@ringset/base/async'
import { atOnce, type Background } from '@ringset/base/collections'
import {
  countedDays,
  dayOf,
  partitionsOf,
  type SetStats,
  tenantPartition,
  UserSketch
} from '@ringset/protocol/features'
import {
  isSeparatedTenant,
  type RoutingTable,
  type TableView,
  type Tenant,
  type TenantName,
  tenantOf
} from '@ringset/routing-table'
import { ignoreUnavailable, type Records } from '@ringset/services/records'
import { ConnectionMeter } from './connection-meter.ts'
import { allUsers, dayKey, keptDays } from './day-records.ts'
import { censusOwner, FileCensus, type ScanRecords } from './file-census.ts'
import { type SetDay, statisticsRecords } from './records.ts'

/** The interval at which the current day's records are updated. */
export const saveEveryMs = timeUnits.min
const tenantsAtOnce = 16
const measureEveryMs = timeUnits.h
/** The record owner that a set uses for its final records, once it has no slots left. */
const ownerWithoutSlots = '#statistics'

export interface RecorderPorts {
  readonly setId: string
  readonly records: Records
  readonly figures: SetStats
  readonly scan: ScanRecords
  readonly background?: Background
  table(): TableView
  /** Returns the current term if this replica is the leader, and 0 otherwise. */
  ledTerm(): number
  /** The size of this replica's data, or of one tenant's messages in it. */
  databaseBytes(table: RoutingTable, tenant: Tenant | undefined): Promise<number>
}

/** All users, or those of one tenant, during one save. */
interface Scope {
  readonly tenant: TenantName | undefined
  readonly partitions: readonly string[]
  readonly owner: string
  readonly today: number
  /** True for a tenant with a separator. */
  readonly isSparse?: boolean
  /** The fields that are written only to the current day's record. */
  readonly present?: Pick<SetDay, 'layout' | 'sets' | 'databaseBytes' | 'fileBytes'>
}

const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0)

/**
 * Saves the statistics of one set as records, while this replica leads it (ADR 391). A save only
 * raises counts and merges sketches, so it is safe to repeat, even by another leader.
 */
export class StatisticsRecorder {
  readonly #ports: RecorderPorts
  readonly #census: FileCensus
  #term = 0
  #meter = new ConnectionMeter()
  #savedAtMs: number
  #hadSlots = false
  #isBusy = false
  #hasCensusWork = false
  /** The input to each record's last save, by record key. */
  #saved = new Map<string, string>()
  readonly #sizes = new Map<string, { atMs: number; layout: number; sizeBytes: number }>()

  constructor(ports: RecorderPorts) {
    this.#ports = ports
    this.#census = new FileCensus(ports.records, ports.scan)
    this.#savedAtMs = ports.records.wallMs()
  }

  /**
   * Measures and saves the statistics when that is due. Call it every second. If it rejects, the
   * next save catches up.
   */
  async check(): Promise<void> {
    const { figures: stats, records, setId } = this.#ports
    const term = this.#ports.ledTerm()
    if (term !== this.#term) this.#meter = new ConnectionMeter()
    this.#term = term
    const { table } = this.#ports.table()
    if (term === 0 || table === undefined) return
    const wallMs = records.wallMs()
    this.#meter.measure(stats.gateways(), wallMs)
    if (this.#isBusy) return
    const hasSlots = table.runs.some(run => run.setId === setId)
    // Save as soon as the last slot has left, because the set's nodes will be stopped soon.
    const isLast = this.#hadSlots && !hasSlots
    this.#hadSlots = hasSlots
    this.#isBusy = true
    try {
      if (isLast || Math.abs(wallMs - this.#savedAtMs) >= saveEveryMs) {
        this.#savedAtMs = wallMs
        await this.#save(table, wallMs)
      } else if (this.#hasCensusWork) await this.#continueCensus(table)
    } finally {
      this.#isBusy = false
    }
  }

  /**
   * Runs the next step of the file census. After a rejection, the census pauses until the next
   * save.
   */
  async #continueCensus(table: RoutingTable): Promise<void> {
    this.#hasCensusWork = false
    const view = this.#ports.table()
    if (view.owner(view.slotOf(censusOwner))?.setId !== this.#ports.setId) return
    await this.#census.step(table)
    this.#hasCensusWork = !this.#census.isComplete(table)
  }

  async #save(table: RoutingTable, wallMs: number): Promise<void> {
    const { figures: stats, records, setId, background = atOnce } = this.#ports
    const sets = records.requireSets()
    await this.#census.refresh(table).catch(ignoreUnavailable)
    const hasFiles = this.#census.isComplete(table)
    this.#hasCensusWork = !hasFiles
    const owner = sets.ownerIn(setId) ?? ownerWithoutSlots
    const saved = new Map<string, string>()
    const withSlots = table.tenants.filter(tenant => !isSeparatedTenant(table, tenant))
    for (const tenant of [undefined, ...withSlots]) {
      const partitions = tenant ? [tenant.prefix] : partitionsOf(table)
      const setIds = sets.ids(tenant?.prefix)
      const isHere = setIds.includes(setId)
      const present = {
        layout: sets.layout,
        sets: setIds,
        ...(isHere && { databaseBytes: await this.#sizeOf(table, tenant, sets.layout, wallMs) }),
        ...(hasFiles && { fileBytes: sum(partitions.map(one => stats.fileBytes(one))) })
      }
      const scope = { tenant, partitions, owner, present, today: dayOf(wallMs) }
      const days = partitions.flatMap(partition => [
        ...stats.counts(partition).map(({ day }) => day),
        ...stats.activeUsers(partition).keys()
      ])
      if (isHere) days.push(scope.today)
      days.push(...this.#meter.days.filter(day => this.#meter.of(day, tenant?.prefix)?.peak))
      const kept = [...new Set(days)].filter(day => day > scope.today - keptDays)
      const figures: [number, DayFigures][] = []
      await inSteps(background, 'statistics', kept, day => {
        figures.push([day, this.#statsOf(scope, day)])
      })
      for (const [day, ofDay] of figures) await this.#saveDay(scope, day, ofDay, saved)
    }
    this.#saved = saved
    await this.#saveChangedTenants(table, owner, dayOf(wallMs))
  }

  /** A tenant with a separator has records only for the days and sets in which it was active. */
  async #saveChangedTenants(table: RoutingTable, owner: string, today: number): Promise<void> {
    const { figures: stats } = this.#ports
    const save = async (prefix: string): Promise<void> => {
      stats.changedTenants.delete(prefix)
      const tenant = tenantOf(prefix, table)
      if (tenant?.prefix !== prefix) return
      const partition = tenantPartition(prefix)
      const scope = { tenant, partitions: [partition], owner, today, isSparse: true }
      const days = stats.counts(partition).map(({ day }) => day)
      for (const day of new Set([...days, ...stats.activeUsers(partition).keys()])) {
        if (day < today - countedDays) continue
        await this.#saveDay(scope, day, this.#statsOf(scope, day), new Map()).catch(error => {
          stats.changedTenants.add(prefix)
          throw error
        })
      }
    }
    for (const changed = [...stats.changedTenants]; changed.length > 0;)
      await Promise.all(changed.splice(0, tenantsAtOnce).map(save))
  }

  async #sizeOf(table: RoutingTable, tenant: Tenant | undefined, layout: number, atMs: number) {
    const known = this.#sizes.get(tenant?.prefix ?? '')
    const ageMs = known && dayOf(known.atMs) === dayOf(atMs) ? Math.abs(atMs - known.atMs) : -1
    // Measuring a whole set takes one call; measuring a tenant takes two per slot.
    const isValid = ageMs >= 0 && ageMs < measureEveryMs && (tenant || known!.layout === layout)
    if (isValid) return known!.sizeBytes
    const sizeBytes = await this.#ports.databaseBytes(table, tenant)
    this.#sizes.set(tenant?.prefix ?? '', { atMs, layout, sizeBytes })
    return sizeBytes
  }

  async #saveDay(
    scope: Scope,
    day: number,
    figures: DayFigures,
    saved: Map<string, string>
  ): Promise<void> {
    const { records, setId } = this.#ports
    const { tenant, owner, today } = scope
    const prefix = tenant?.prefix ?? ''
    const key = dayKey({ tenant: tenant?.id ?? allUsers, day, setId, prefix }, owner)
    const { users, ...counted } = figures
    const input = JSON.stringify([counted, users.toText()])
    saved.set(key, input)
    if (this.#saved.get(key) === input) return
    const days = records.collection(statisticsRecords.day)
    // Skip the partition's older statistics, which may belong to a former tenant with this prefix.
    if (tenant && !scope.isSparse && day < today - 1 && (await days.get(owner, key)) === undefined)
      return
    const dueAtMs = (day + keptDays) * timeUnits.d
    // Write the sketch first, so that every day with a record also has its user counts.
    const merged = (text = '') => UserSketch.fromText(text).merge(users).toText() || undefined
    await records.collection(statisticsRecords.users).update(owner, key, merged, dueAtMs)
    await days.update(owner, key, stored => withStats(stored, counted), dueAtMs)
  }

  #statsOf({ tenant, partitions, present, today }: Scope, day: number): DayFigures {
    const { figures: stats } = this.#ports
    const counts = partitions.flatMap(one => stats.counts(one)).filter(one => one.day === day)
    const users = new UserSketch()
    for (const partition of partitions) {
      const sketch = stats.activeUsers(partition).get(day)
      if (sketch !== undefined) users.merge(sketch)
    }
    const { peak = 0, intervals = [] } = this.#meter.of(day, tenant?.prefix) ?? {}
    return {
      users,
      messages: sum(counts.map(({ messages }) => messages)),
      newUsers: sum(counts.map(({ newUsers }) => newUsers)),
      peak,
      intervals: [...intervals],
      present: day === today ? present : undefined
    }
  }
}

interface DayStats extends Pick<SetDay, 'messages' | 'newUsers'> {
  readonly peak: number
  readonly intervals: readonly (readonly [interval: number, connections: number])[]
  readonly present: Scope['present'] | undefined
}

type DayFigures = DayStats & { readonly users: UserSketch }

function withStats(stored: SetDay | undefined, stats: DayStats): SetDay {
  const connections = [...(stored?.connections ?? [])]
  for (const [interval, count] of stats.intervals) connections[interval] = count
  const length = connections.findLastIndex(count => count > 0) + 1
  const { layout, sets, databaseBytes, fileBytes } = { ...stored, ...stats.present }
  // Keep the fields in schema order, or `Collection.update` cannot detect an unchanged value.
  return {
    layout: layout ?? 0,
    sets: sets ?? [],
    messages: Math.max(stored?.messages ?? 0, stats.messages),
    newUsers: Math.max(stored?.newUsers ?? 0, stats.newUsers),
    peakConnections: Math.max(stored?.peakConnections ?? 0, stats.peak),
    connections: Array.from({ length }, (_, interval) => connections[interval] ?? 0),
    databaseBytes,
    fileBytes
  }
}

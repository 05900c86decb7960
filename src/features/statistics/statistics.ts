import { setImmediate as nextTurn } from 'node:timers/promises'
import { pagesAfter } from '@ringset/base/async'
import { getOrInsert } from '@ringset/base/collections'
import type { ApiResponse } from '@ringset/net/rpc'
import { UserSketch } from '@ringset/protocol/features'
import { type CollectionFormat, keyIn } from '@ringset/protocol/records'
import { type Records, readAvailable } from '@ringset/services/records'
import {
  allUsers,
  type DayKey,
  dateOf,
  dayPrefix,
  monthDays,
  parseDayKey,
  weekDays
} from './day-records.ts'
import { type SetDay, statisticsRecords } from './records.ts'

export type DayStatistics = ApiResponse<'getStatistics'>['days'][number]

/** The records per page. A record is at most 4 KiB, so a page is at most 256 KiB. */
const pageRecords = 64
/** Yield to the event loop after processing this many days, which takes about 2 ms. */
const daysPerTurn = 8

export interface StatisticsQuery {
  readonly firstDay: number
  readonly lastDay: number
  /** The current, incomplete day. */
  readonly today: number
  /**
   * The day of the backup from which the cluster was restored. The statistics for the rest of that
   * day are lost.
   */
  readonly restoredDay?: number | undefined
  readonly setId?: string | undefined
  /**
   * Limits the statistics to one tenant. With `prefix`, a former tenant with this id and another
   * prefix is left out.
   */
  readonly tenant?: { readonly id: string; readonly prefix?: string } | undefined
  /**
   * Set for a tenant with a separator. It has no records for idle days, so the cluster's records
   * tell which days were counted. Its connections and daily sizes are unknown.
   */
  readonly isSparse?: boolean
}

export interface Statistics {
  /**
   * The statistics of each day, ascending and without gaps. The days before the first recorded day
   * are omitted.
   */
  readonly days: DayStatistics[]
  /** The sets that have records for these days, including sets that have been removed. */
  readonly sets: string[]
  /** True if a set did not respond, so that its records are missing. */
  readonly isPartial: boolean
}

/**
 * Combines the records of all sets. The record count depends on the number of days and sets, but
 * not of users. Rejects with NO_TABLE.
 */
export async function readStatistics(
  records: Records,
  query: StatisticsQuery
): Promise<Statistics> {
  const { firstDay, lastDay, today, setId } = query
  const figures = new Map<number, Map<string, SetDay>>()
  const users = new Map<number, UserSketch>()
  const setIds = new Set<string>()
  const isWanted = (key: DayKey): boolean => (setId ?? key.setId) === key.setId
  const { hasGaps } = await readAvailable(records.requireSets().ids(), async storingSet => {
    // Read the sketches first, so that a set that fails midway cannot yield a day without users.
    for await (const [key, text] of find(records, statisticsRecords.users, storingSet, query)) {
      if (!isWanted(key)) continue
      getOrInsert(users, key.day, () => new UserSketch()).merge(UserSketch.fromText(text))
    }
    for await (const [key, value] of findDays(records, storingSet, query)) {
      if (key.day >= firstDay) setIds.add(key.setId)
      if (!isWanted(key)) continue
      const bySet = getOrInsert(figures, key.day, () => new Map<string, SetDay>())
      bySet.set(key.setId, joined(bySet.get(key.setId) ?? value, value))
    }
  })
  const days: DayStatistics[] = []
  for (let day = Math.max(firstDay, Math.min(...figures.keys())); day <= lastDay; day++) {
    if (day % daysPerTurn === 0) await nextTurn()
    const bySet = figures.get(day)
    const lacksSet = !bySet || (setId === undefined && lacksRecord(bySet))
    days.push({
      ...unknownStats,
      date: dateOf(day),
      ...(bySet && { ...activeUsersOn(day, users), ...totalsOf(bySet, setId) }),
      ...(query.isSparse && { peakConnections: undefined }),
      // A day is also partial if the previous day has no statistics, because counting may have
      // begun late.
      isPartial: lacksSet || day >= today || day === query.restoredDay || !figures.has(day - 1)
    })
  }
  return { days, sets: [...setIds].sort(), isPartial: hasGaps }
}

/** Like `find`. For a sparse tenant, each of the cluster's records stands for an idle day. */
async function* findDays(
  records: Records,
  storingSet: string,
  query: StatisticsQuery
): AsyncGenerator<[DayKey, SetDay]> {
  yield* find(records, statisticsRecords.day, storingSet, query)
  if (!query.isSparse) return
  const ofCluster = find(records, statisticsRecords.day, storingSet, {
    ...query,
    tenant: undefined
  })
  for await (const [key, { layout, sets }] of ofCluster)
    yield [key, { layout, sets, messages: 0, newUsers: 0, peakConnections: 0, connections: [] }]
}

/** The records that one set stores for the days of a query, and for the month before them. */
async function* find<T>(
  records: Records,
  format: CollectionFormat<T>,
  storingSet: string,
  { tenant, firstDay, lastDay }: StatisticsQuery
): AsyncGenerator<[DayKey, T]> {
  const sets = records.requireSets()
  const collection = records.collection(format)
  const id = tenant?.id ?? allUsers
  const range = { key: keyIn(format, `${id}/`), limit: pageRecords }
  const first = keyIn(format, dayPrefix(id, firstDay - monthDays + 1))
  const read = (after: string) =>
    sets.call(storingSet, 'RECORDS_FIND', { ...range, after: after || first })
  for await (const page of pagesAfter(read, '')) {
    for (const { key, value } of page.records.map(record => collection.decode(record))) {
      const parts = parseDayKey(key)
      if (parts.day > lastDay) return
      if ((tenant?.prefix ?? parts.prefix) === parts.prefix) yield [parts, value]
    }
  }
}

/** Merges two records for the same set and day. Both count from the beginning of the day. */
function joined(a: SetDay, b: SetDay): SetDay {
  const length = Math.max(a.connections.length, b.connections.length)
  return {
    ...(a.layout > b.layout ? a : b),
    messages: Math.max(a.messages, b.messages),
    newUsers: Math.max(a.newUsers, b.newUsers),
    peakConnections: Math.max(a.peakConnections, b.peakConnections),
    connections: Array.from({ length }, (_, i) =>
      Math.max(a.connections[i] ?? 0, b.connections[i] ?? 0)
    )
  }
}

function lacksRecord(bySet: ReadonlyMap<string, SetDay>): boolean {
  const expected = [...bySet.values()].flatMap(({ sets }) => sets)
  return expected.length === 0 || expected.some(setId => !bySet.has(setId))
}

function activeUsersOn(day: number, users: ReadonlyMap<number, UserSketch>) {
  const union = new UserSketch()
  let merged = 0
  const estimateOf = (days: number): number => {
    for (; merged < days; merged++) {
      const sketch = users.get(day - merged)
      if (sketch !== undefined) union.merge(sketch)
    }
    return union.estimate()
  }
  return {
    dailyActiveUsers: estimateOf(1),
    weeklyActiveUsers: estimateOf(weekDays),
    monthlyActiveUsers: estimateOf(monthDays)
  }
}

/**
 * @param setId the set to which the query is restricted, if any. `bySet` then contains only that
 * set.
 */
function totalsOf(bySet: ReadonlyMap<string, SetDay>, setId: string | undefined) {
  const all = [...bySet.values()]
  const sumOf = (figure: (one: SetDay) => number): number =>
    all.reduce((sum, one) => sum + figure(one), 0)
  const length = Math.max(...all.map(({ connections }) => connections.length))
  const simultaneous = Array.from({ length }, (_, i) => sumOf(one => one.connections[i] ?? 0))
  // If a set gave up its last slot on this day, its data is now counted in the other sets.
  const holders = setId ? [setId] : all.reduce((a, b) => (a.layout > b.layout ? a : b)).sets
  const sizeOf = (name: 'databaseBytes' | 'fileBytes'): number | undefined => {
    const sizes = holders.flatMap(id => bySet.get(id)?.[name] ?? [])
    const isKnown = sizes.length > 0 && sizes.length === holders.length
    return isKnown ? sizes.reduce((sum, size) => sum + size) : undefined
  }
  return {
    newUsers: sumOf(one => one.newUsers),
    messages: sumOf(one => one.messages),
    peakConnections: Math.max(...all.map(one => one.peakConnections), ...simultaneous),
    databaseBytes: sizeOf('databaseBytes'),
    fileBytes: sizeOf('fileBytes')
  }
}

const unknownStats = {
  dailyActiveUsers: undefined,
  weeklyActiveUsers: undefined,
  monthlyActiveUsers: undefined,
  newUsers: undefined,
  messages: undefined,
  peakConnections: undefined,
  databaseBytes: undefined,
  fileBytes: undefined
} satisfies Partial<DayStatistics>

/**
 * The statistics as CSV (RFC 4180), with the names of the JSON fields as the header. An unknown
 * value is empty.
 */
export function csvOf(days: readonly DayStatistics[]): string {
  const columns = ['date', ...Object.keys(unknownStats), 'isPartial'] as (keyof DayStatistics)[]
  const rows = [columns, ...days.map(day => columns.map(name => day[name] ?? ''))]
  return rows.map(cells => `${cells.join(',')}\r\n`).join('')
}

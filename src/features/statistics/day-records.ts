import { timeUnits } from '@ringset/base'

/**
 * The statistics cover two years, even if one of them is a leap year.
 * @limit Cluster: days of the statistics → older days expire; a request for more gets `BAD_REQUEST`
 */
export const statisticsDays = 731
export const weekDays = 7
export const monthDays = 30
/**
 * Records are kept for an extra month, which is needed to compute monthly active users for the
 * oldest day.
 */
export const keptDays = statisticsDays + monthDays

/** Stands for all users of the cluster. No tenant can have this name. */
export const allUsers = '*'

/** The components of a `statisticsRecords.day` or `statisticsRecords.users` key. */
export interface DayKey {
  /** The id of a tenant, or `allUsers`. */
  readonly tenant: string
  readonly day: number
  readonly setId: string
  /** The tenant's prefix. A later tenant with the same id may have other users. */
  readonly prefix: string
}

/** The date of a day, such as `2027-03-31`. @param day a result of `dayOf`. */
export const dateOf = (day: number): string => new Date(day * timeUnits.d).toJSON().slice(0, 10)

/** The key prefix for one day. Later days have higher keys. */
export const dayPrefix = (tenant: string, day: number): string => `${tenant}/${dateOf(day)}/`

/**
 * Builds a record key. The key ends with the owner, because a set switches to a new owner when the
 * previous owner's slot moves away, and RECORDS_FIND needs unique keys for paging.
 */
export function dayKey({ tenant, day, setId, prefix }: DayKey, owner: string): string {
  return `${dayPrefix(tenant, day)}${setId}/${encodeURIComponent(prefix)}/${owner}`
}

/** The day of a date such as `2027-03-31`; NaN for any other text. */
export function dayOfDate(date: string): number {
  const day = Date.parse(date) / timeUnits.d
  return /^\d{4}-\d\d-\d\d$/.test(date) && day >= 0 && dateOf(day) === date ? day : Number.NaN
}

export function parseDayKey(key: string): DayKey {
  const [tenant = '', date = '', setId = '', prefix = ''] = key.split('/')
  return { tenant, day: dayOfDate(date), setId, prefix: decodeURIComponent(prefix) }
}

import { RingsetError } from '@ringset/base'
import { dayOf, sketchError } from '@ringset/protocol/features'
import { findTenant, isSeparatedTenant, tenantNamed, tenantUnknown } from '@ringset/routing-table'
import { type Call, emptyExample, inRange, type Methods } from '@ringset/services/api'
import { TenantStore } from '@ringset/services/foundation'
import { dayOfDate, monthDays, statisticsDays } from './day-records.ts'
import { csvOf, readStatistics, type StatisticsQuery } from './statistics.ts'

/** The tenant whose statistics the caller gets. Throws OUTSIDE_TENANT and TENANT_UNKNOWN. */
function tenantFor({ caller, table }: Call, id: string | undefined): StatisticsQuery['tenant'] {
  if (caller.key?.tenant) {
    const { tenant } = caller
    if (tenant !== undefined && (id ?? tenant.id) === tenant.id) return tenant
    throw new RingsetError(
      'OUTSIDE_TENANT',
      "a tenant API key can read only its own tenant's statistics"
    )
  }
  if (id === undefined) return undefined
  // A removed tenant keeps its statistics, so the name need not be in the table.
  return /^[\w.-]{1,64}$/.test(id) ? { id } : tenantNamed(table().table!, id.slice(0, 64))
}

export const statisticsMethods = {
  getStatistics: {
    callers: [],
    reveals: 'anything',
    names: { until: 'text', set: 'text', tenant: 'text', format: 'text' },
    retry: 'safe',
    paging: 'whole',
    example: emptyExample,
    async run({ days = monthDays, until, set: setId, tenant: tenantId, format }, call) {
      const tenant = tenantFor(call, tenantId)
      const seesSets = !call.caller.key?.tenant
      if (setId !== undefined && !seesSets)
        throw new RingsetError(
          'SCOPE_MISSING',
          '`set` requires an API key that is not restricted to a tenant'
        )
      const today = dayOf(call.clock.wallMs())
      const untilDay = until === undefined ? today : dayOfDate(until)
      if (Number.isNaN(untilDay))
        throw new RingsetError('BAD_REQUEST', '`until` must be a date such as 2027-03-31')
      const askedDay = untilDay - inRange('days', days, 1, statisticsDays) + 1
      // Future days count towards `days` but have no rows.
      const firstDay = Math.min(Math.max(askedDay, today - statisticsDays + 1), today + 1)
      const lastDay = Math.min(untilDay, today)
      call.caller.charge(Math.floor(days / monthDays))
      const { origin } = call.table().table!
      const restoredDay = origin && dayOf(origin.backupAtMs)
      const table = call.table().table!
      const named = tenant && findTenant(table, tenant.id)
      const isSparse = named !== undefined && isSeparatedTenant(table, named)
      if (isSparse && !call.caller.tenant) await new TenantStore(call).get(named.id)
      const query = { firstDay, lastDay, today, restoredDay, setId, tenant, isSparse }
      const found = await readStatistics(call.records, query)
      if (found.days.length === 0 && !found.isPartial) refuseUnknown(call, setId, tenantId)
      return {
        days: format === 'csv' ? [] : found.days,
        csv: format === 'csv' ? csvOf(found.days) : undefined,
        activeUsersError: Number(sketchError.toFixed(3)),
        sets: seesSets ? found.sets : [],
        isPartial: found.isPartial
      }
    }
  }
} satisfies Partial<Methods>

/** Rejects an unknown set or tenant, so that a typo is not mistaken for empty statistics. */
function refuseUnknown(call: Call, setId: string | undefined, tenantId: string | undefined): void {
  const table = call.table().table!
  if (tenantId !== undefined && !findTenant(table, tenantId)) throw tenantUnknown(table, tenantId)
  if (setId !== undefined && !table.sets.some(({ id }) => id === setId))
    throw new RingsetError('SET_UNKNOWN', `there is no set ${setId.slice(0, 64)}`)
}

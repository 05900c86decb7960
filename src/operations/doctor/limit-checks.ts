import { counted } from '@ringset/core/base/counted.ts'
import { visibleJson } from '@ringset/core/base/visible-json.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import type { Finding } from '@ringset/server/services/health/finding.ts'
import { ok, orOk, warn } from './finding.ts'

/**
 * One finding for each limit that was hit on a node. Throttling is normal, so only refusals are a
 * warning.
 */
export function limitChecks({ nodes }: Pick<ClusterSample, 'nodes'>): Finding[] {
  const findings = nodes.flatMap(({ id, status }) =>
    (status?.limits ?? []).map(({ limit, counts, setting, delayed, refused, callers }) => {
      const actions = `${counted(refused, 'refusal')} and ${counted(delayed, 'delay')}`
      const whom =
        callers.length > 0 ? `, mostly of ${callers.map(one => visibleJson(one)).join(', ')}` : ''
      if (limit === 'tenantStorage') {
        const names = callers.map(one => visibleJson(one)).join(', ')
        const text = `node ${id}: the storage quota of tenant ${names} has caused ${counted(refused, 'refusal')} recently`
        return warn(
          'rate-limits',
          text,
          `raise \`${setting}\`, or delete data with \`retention.tenants\``
        )
      }
      const source = setting === '' ? 'it is not configurable' : `its setting is \`${setting}\``
      const text = `node ${id}: the limit \`${limit}\` on ${counts} has caused ${actions} recently${whom}; ${source}`
      if (refused === 0) return ok('rate-limits', text)
      const raise = setting === '' ? '' : `; if their use is legitimate, raise \`${setting}\``
      return warn('rate-limits', text, `find out why these callers send so much${raise}`)
    })
  )
  return orOk(findings, 'rate-limits', 'no rate limit has delayed or refused a caller recently')
}

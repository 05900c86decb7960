import { counted } from '@ringset/core/base/counted.ts'
import { visibleJson } from '@ringset/core/base/visible-json.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import type { Shortage } from '@ringset/server/services/control/control-source.ts'
import { type Finding, fail, ok, orOk, warn } from './finding.ts'

/* What slows requests down: a resource that a node is short of, or a rate limit on their caller. */

export const shortageRemedies = {
  disk: 'check the disk with `iostat -x` and the kernel log, and move other programs off it, or use a faster one',
  processor:
    'give the node more CPU time: raise its quota, move other programs away, or use a larger machine',
  link: 'transfers continue at this rate; if it is unexpected, check the network between the two machines',
  detour:
    'check the firewall, routes and MTU between the two machines; traffic returns to the direct link once it is stable'
} as const

const hungRemedy =
  'read the kernel log; if the disk does not recover, replace the machine (docs/operate/machines.md)'

export type Resource = keyof typeof shortageRemedies

/** The shortages of all nodes. Each text is a sentence without a capital letter and a full stop. */
export function shortagesIn({ nodes }: ClusterSample): (Shortage & { readonly node: string })[] {
  return nodes.flatMap(({ id, status }) =>
    (status?.shortages ?? []).map(it => ({ ...it, node: id, text: `node ${id} ${it.text}` }))
  )
}

/** No finding in a healthy cluster. */
export function shortageChecks(sample: ClusterSample): Finding[] {
  return shortagesIn(sample).map(({ resource, text, isHung }) =>
    isHung
      ? fail('resources', text, hungRemedy)
      : warn('resources', text, shortageRemedies[resource as Resource] ?? '')
  )
}

/**
 * One finding for each limit that has acted at a node. A delay is the normal work of a limit, so
 * only refusals are a warning.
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
      const source = setting === '' ? 'it has no setting' : `its setting is \`${setting}\``
      const text = `node ${id}: the limit \`${limit}\` on ${counts} has caused ${actions} recently${whom}; ${source}`
      if (refused === 0) return ok('rate-limits', text)
      const raise = setting === '' ? '' : `; if their use is legitimate, raise \`${setting}\``
      return warn('rate-limits', text, `find out why these callers send so much${raise}`)
    })
  )
  return orOk(findings, 'rate-limits', 'no rate limit has delayed or refused a caller recently')
}

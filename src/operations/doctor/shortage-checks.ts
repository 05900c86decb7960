import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import type { Shortage } from '@ringset/server/services/control/control-source.ts'
import { type Finding, fail, warn } from './finding.ts'

export const shortageRemedies = {
  disk: 'check the disk with `iostat -x` and the kernel log, and move other programs off it, or use a faster one',
  processor:
    'give the node more processor time: raise its quota, move other programs away, or use a larger machine',
  link: 'transfers continue at this rate; if it is unexpected, check the network between the two machines'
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

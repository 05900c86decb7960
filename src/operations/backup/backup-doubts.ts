/*
 * A backup has the rows of one replica of each group, and a restore gives them to all. So a backup
 * says what is known against these rows: the *disputes* between the replicas at its time, and the
 * *damage* that the rows themselves show.
 */

import { counted, RingsetError } from '@ringset/base'
import { type ClusterStatus, listedSets, nodesJudged } from '@ringset/control/status'
import type { BrokenRow } from '@ringset/router/rows'
import type { Manifest } from './backup-folder.ts'

type Dispute = NonNullable<Manifest['disputes']>[number]

/** What `RowAudit` has found in one set. */
export interface Damage {
  readonly set: string
  readonly count: number
  readonly examples: readonly BrokenRow[]
}

export const groupName = (set: string): string => (set === '' ? 'the arbiter group' : `set ${set}`)

/**
 * The disputes that are open in any of these views of the cluster.
 * @param statuses the first is that of the cut, whose leaders provide the rows.
 */
export function openDisputes(statuses: readonly ClusterStatus[]): Dispute[] {
  const groups = statuses.flatMap(status => [
    { set: '', view: status.arbiter },
    ...listedSets(status).map(({ id, router }) => ({ set: id, view: router }))
  ])
  return [...Map.groupBy(groups, ({ set }) => set)].flatMap(([set, seen]) => {
    const doubted = seen.flatMap(({ view: { comparison } }) =>
      comparison ? nodesJudged(comparison, 'outvoted', 'disputed') : []
    )
    const source = seen[0]!.view.leader ?? ''
    return doubted.length > 0 ? { set, source, replicas: [...new Set(doubted)].sort() } : []
  })
}

/** Describes the disputes that were open during a backup. */
export function disputesOf({ disputes = [] }: Manifest): string[] {
  return disputes.map(({ set, source, replicas }) => {
    const doubt = replicas.includes(source) ? 'which may be wrong' : 'which were not in doubt'
    return `the rows of ${groupName(set)} were disputed on ${replicas.join(', ')}, and the backup has those of ${source}, ${doubt}`
  })
}

/**
 * Describes damage. The keys are quoted, because they come from a file that anyone may have
 * written.
 */
export function damageText(damage: readonly Damage[]): string {
  const texts = damage.map(({ set, count, examples }) => {
    const named = examples.map(({ key, fault }) => `${quoted(key)} is ${fault}`)
    const more = count > named.length ? ', …' : ''
    return `${groupName(set)} has ${counted(count, 'broken row')} (${named.join(', ')}${more})`
  })
  return texts.join('; ')
}

const quoted = (key: string): string => JSON.stringify(key).replace(/\p{Cc}/gu, '?')

/** Throws BACKUP_DAMAGED. */
export function mustBeIntact(damage: readonly Damage[], preface: string): void {
  if (damage.length === 0) return
  throw new RingsetError('BACKUP_DAMAGED', `${preface}, but ${damageText(damage)}`, {
    remedy:
      'The rest can be restored. Run `ringset set replica compare`, and back up again once the replicas are equal. If all of them have the damage, back up with `--accept-loss`; `verify` still names those rows.'
  })
}

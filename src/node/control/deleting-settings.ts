import { RingsetError } from '@ringset/base'
import { type ClusterConfig, settableFields, sinksOf, withOverrides } from '@ringset/control/config'
import type { RequestOf, ResponseOf } from '@ringset/control/interface'
import { policyFor, stricterJournal, stricterPolicy } from '@ringset/protocol'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'

const namedMax = 4

/** Throws DELETION_UNCONFIRMED if `after` deletes data sooner than `before`. */
export function refuseDeletion(before: ClusterConfig, after: ClusterConfig): void {
  const sinks = sinksOf(after)
  const named = [...before.retention.tenants, ...after.retention.tenants].map(
    ({ tenant }) => tenant
  )
  const hasArchive = sinks.some(({ type }) => type === 'postgres')
  const deleted = [...new Set([undefined, ...named])]
    .flatMap(tenant =>
      stricterPolicy(
        policyFor(before.retention, tenant),
        policyFor(after.retention, tenant),
        tenant
      )
    )
    .map(what => (hasArchive ? `${what} from the routers (only the archive keeps them)` : what))
  deleted.push(...stricterJournal(before.events, after.events, sinks.length > 0))
  if (after.retention.archiveRemoved && !before.retention.archiveRemoved) {
    deleted.push(
      'the archived messages from the history',
      ...stricterPolicy({ maxAgeMs: 0, maxCount: 0 }, after.retention, undefined)
    )
  }
  if (deleted.length > 0) {
    const texts = deleted.length > namedMax ? [...deleted.slice(0, namedMax), 'more'] : deleted
    throw new RingsetError('DELETION_UNCONFIRMED', `this deletes ${texts.join(', and ')}`)
  }
  if (after.retention.graceMs < before.retention.graceMs) {
    throw new RingsetError(
      'DELETION_UNCONFIRMED',
      'this change shortens the grace period of pending deletions'
    )
  }
}

export async function measureSettings(
  { runner, settings }: NodeParts,
  { routers }: NodeRoles,
  { set, values }: RequestOf<'measureDeletion'>
): Promise<ResponseOf<'measureDeletion'>> {
  const role = routers.find(({ setId }) => setId === set)?.role
  if (role === undefined)
    throw new RingsetError('UNSUPPORTED', 'this node has no router for that set', { set })
  const known = Object.entries(values).filter(([name]) => settableFields().includes(name))
  const config = withOverrides(
    settings.file,
    known.map(([name, json]) => ({ name, json }))
  )
  const { graceMs } = config.retention
  return await new Promise(resolve =>
    runner.run(role, () => role.measureDeletion(config, extent => resolve({ ...extent, graceMs })))
  )
}

import { existsSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { RingsetError, shellWord } from '@ringset/base'
import {
  type ClusterConfig,
  changedFields,
  differenceText,
  type Foundation,
  fixedDifferences,
  foundationOf,
  groupName,
  idleChanges,
  installed,
  missingFileStore,
  plannedVerdicts,
  setOfRole,
  valueIn,
  weakenings
} from '@ringset/control/config'
import { proxyLockout } from '@ringset/control/interface'
import type { RoutingTable } from '@ringset/routing-table'
import { readDeployment } from '../deploy/deploy.ts'
import { parseSetup, pathsOf } from '../deploy/deploy-folder.ts'
import { withPublicAddresses } from '../deploy/edits.ts'
import { parseSources, type Sources } from '../deploy/revisions.ts'
import { earlierConfig } from './earlier-config.ts'
import { type Site, withNodes } from './site.ts'
import type { Survey } from './survey.ts'

type Consenting = Pick<Site, 'directory' | 'acceptsRisk' | 'onWarning'>

/** The state of the deployment before the operator's edits. */
export interface Former {
  readonly sources: Sources
  /** Whether a cluster is known to have started from these sources. */
  readonly hasData: boolean
}

/** The sources on the machine with the newest revision. Undefined before the first installation. */
export function installedSources(surveys: readonly Survey[]): Former | undefined {
  const [newest] = surveys
    .filter(({ config }) => config !== '')
    .sort((a, b) => b.revisions.length - a.revisions.length)
  if (newest === undefined) return undefined
  // If the copy of the deployment is missing or damaged, only the configuration is known.
  const sources = parseSources(newest.sources) ?? {
    'cluster.yaml': Buffer.from(newest.config).toString('base64')
  }
  return { sources, hasData: surveys.some(({ nodes }) => nodes !== '') }
}

/**
 * Examines the edits in the folder. Throws CHANGE_WITHOUT_EFFECT, CONFIG_INVALID, and the same
 * errors as `mustConsent`. The edits of an unfinished change were already approved.
 */
export async function mustKeepGuarantees(
  site: Consenting,
  former: Former | undefined
): Promise<void> {
  if (former === undefined || existsSync(pathsOf(site.directory).change)) return
  const textOf = (name: string) => `${Buffer.from(former.sources[name] ?? '', 'base64')}`
  const before = earlierConfig(withPublicAddresses(textOf('cluster.yaml')))
  if (before === undefined) return
  const { config, setup } = readDeployment(site.directory)
  const { seaweedfs } = textOf('setup.yaml') === '' ? setup : parseSetup(textOf('setup.yaml'))
  if (seaweedfs && !setup.seaweedfs && storeOf(before) === storeOf(config)) {
    const text =
      '`files.s3` points to SeaweedFS, which would stop without `seaweedfs` in setup.yaml: restore that entry. For `ringset deploy files move` and other ways to change the store, see docs/operate/files.md'
    throw new RingsetError('CONFIG_INVALID', text)
  }
  const lockout = proxyLockout(before, config)
  if (lockout !== undefined) throw new RingsetError('CONFIG_INVALID', lockout)
  const risks = weakenings(
    plannedVerdicts(before, seaweedfs),
    plannedVerdicts(config, setup.seaweedfs)
  )
  const gone = setup.seaweedfs ? seaweedfs?.filter(host => !setup.seaweedfs!.includes(host)) : []
  if (former.hasData && gone?.length) {
    risks.push(
      `the files on ${gone.join(', ')} are not copied: use \`ringset deploy machine replace\``
    )
  }
  if (!isDeepStrictEqual(before, config)) {
    const table = await withNodes(site, [], async control => (await control.sample()).table)
    const foundation = table ?? (former.hasData ? foundationOf(before) : undefined)
    const faults = idleEdits(before, config, foundation, table?.settings)
    if (faults.length > 0) throw new RingsetError('CHANGE_WITHOUT_EFFECT', faults.join('\n'))
    if (foundation) risks.push(...abandonedFiles(before, config), ...renumbered(before, config))
  }
  mustConsent(site, risks)
}

const storeOf = ({ files }: ClusterConfig): string =>
  (files.s3.url ?? files.folder ?? `${installed.data}/files`).replace(/\/+$/, '')

/**
 * Warns about files left in the old store, because editing the configuration does not move them.
 * The operator may have copied them, so confirmation is enough.
 */
function abandonedFiles(before: ClusterConfig, after: ClusterConfig): string[] {
  if (missingFileStore(before) !== undefined || storeOf(before) === storeOf(after)) return []
  return [
    `the files stay in ${storeOf(before)}, where users can no longer read them: undo the edit and run \`ringset deploy files move\`, unless you have copied them (docs/operate/files.md#change-the-store)`
  ]
}

/**
 * A replica's data and vote are tied to its id. Replicas with `join` are exempt, since they are
 * meant to be new.
 */
function renumbered(before: ClusterConfig, after: ClusterConfig): string[] {
  const replicasOf = ({ nodes }: ClusterConfig) =>
    nodes.flatMap(({ id, roles }) =>
      roles.flatMap(role =>
        'replica' in role ? { ...role, node: id, group: groupName(setOfRole(role)) } : []
      )
    )
  const formers = replicasOf(before)
  return replicasOf(after).flatMap(({ node, group, replica, join }) => {
    const old = formers.find(other => other.node === node && other.group === group)
    if (join || old === undefined || old.replica === replica) return []
    return `${group} loses replica ${old.replica} on node ${node}, and ${replica} is not a member: replicas cannot be renumbered`
  })
}

/** Throws PROMISE_WEAKENED if any guarantee is weakened without the operator's consent. */
export function mustConsent(
  site: Omit<Consenting, 'directory'>,
  weakened: readonly string[]
): void {
  const texts = weakened.map(text => `this change weakens a guarantee: ${text}`)
  if (texts.length > 0 && !site.acceptsRisk)
    throw new RingsetError('PROMISE_WEAKENED', texts.join('\n'))
  for (const text of texts) site.onWarning(text)
}

/**
 * Returns a message for each edit that would have no effect.
 * @param foundation undefined if the cluster has never been started.
 */
function idleEdits(
  before: ClusterConfig,
  after: ClusterConfig,
  foundation: Foundation | undefined,
  settings?: RoutingTable['settings']
): string[] {
  const changed = changedFields(before, after)
  const overridden = (settings?.values ?? []).filter(
    ({ name, json }) => changed.includes(name) && json !== JSON.stringify(valueIn(after, name))
  )
  const dropped = (foundation?.sets ?? []).filter(({ id }) =>
    after.sets.every(set => set.id !== id)
  )
  const renamed = foundation !== undefined && changed.includes('cluster.name')
  return [
    ...(foundation ? fixedDifferences(after, foundation).map(differenceText) : []),
    ...(renamed
      ? ['`cluster.name` cannot change after the first start: the nodes would refuse their data']
      : []),
    ...dropped.map(
      ({ id }) => `the cluster still has set ${id}: remove it with \`ringset set remove ${id}\``
    ),
    ...idleChanges(before, after, foundation),
    ...overridden.map(
      ({ name }) =>
        `\`${name}\` has no effect, because a setting overrides the file: first run \`ringset config unset ${shellWord(name)}\``
    )
  ]
}

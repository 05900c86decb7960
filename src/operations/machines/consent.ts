import { existsSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { RingsetError } from '@ringset/core/base/errors.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import { checkConfigText } from '@ringset/server/config/config.ts'
import {
  changedFields,
  differenceText,
  type Foundation,
  fixedDifferences,
  foundationOf,
  idleChanges
} from '@ringset/server/config/promises/configuration.ts'
import { plannedVerdicts, weakenings } from '@ringset/server/config/promises/promises.ts'
import type { ClusterConfig } from '@ringset/server/config/schema/schema.ts'
import { valueIn } from '@ringset/server/config/settings.ts'
import { readDeployment } from '../deploy/deploy.ts'
import { parseSetup, pathsOf } from '../deploy/deploy-folder.ts'
import { withPublicAddresses } from '../deploy/edits.ts'
import { parseSources, type Sources } from '../deploy/revisions.ts'
import { type Site, withNodes } from './site.ts'
import type { Survey } from './survey.ts'

type Consenting = Pick<Site, 'directory' | 'acceptsRisk' | 'onWarning'>

/** The state of the deployment before the edits of the operator. */
export interface Former {
  readonly sources: Sources
  /** Whether a cluster has certainly started with it. */
  readonly hasData: boolean
}

/** Of the machine with the newest revision. Undefined before the first installation. */
export function installedSources(surveys: readonly Survey[]): Former | undefined {
  const [newest] = surveys
    .filter(({ config }) => config !== '')
    .sort((a, b) => b.revisions.length - a.revisions.length)
  if (newest === undefined) return undefined
  // Version 1.1.0 has left only the configuration.
  const sources = parseSources(newest.sources) ?? {
    'cluster.yaml': Buffer.from(newest.config).toString('base64')
  }
  return { sources, hasData: surveys.some(({ nodes }) => nodes !== '') }
}

/**
 * Examines the edits in the folder. Throws CHANGE_WITHOUT_EFFECT, and like `mustConsent`.
 * The edits of an unfinished change have had their consent.
 */
export async function mustKeepPromises(
  site: Consenting,
  former: Former | undefined
): Promise<void> {
  if (former === undefined || existsSync(pathsOf(site.directory).change)) return
  const textOf = (name: string) => `${Buffer.from(former.sources[name] ?? '', 'base64')}`
  const before = checkConfigText(withPublicAddresses(textOf('cluster.yaml'))).config
  if (before === undefined) return
  const { config, setup } = readDeployment(site.directory)
  if (!isDeepStrictEqual(before, config)) {
    const table = await withNodes(site, [], async control => (await control.sample()).table)
    const foundation = table ?? (former.hasData ? foundationOf(before) : undefined)
    const faults = idleEdits(before, config, foundation, table?.settings)
    if (faults.length > 0) throw new RingsetError('CHANGE_WITHOUT_EFFECT', faults.join('\n'))
  }
  const { seaweedfs } = textOf('setup.yaml') === '' ? setup : parseSetup(textOf('setup.yaml'))
  mustConsent(
    site,
    weakenings(plannedVerdicts(before, seaweedfs), plannedVerdicts(config, setup.seaweedfs))
  )
}

/** Throws PROMISE_WEAKENED unless the operator accepts these, or there are none. */
export function mustConsent(
  site: Omit<Consenting, 'directory'>,
  weakened: readonly string[]
): void {
  const texts = weakened.map(text => `this weakens a promise: ${text}`)
  if (texts.length > 0 && !site.acceptsRisk)
    throw new RingsetError('PROMISE_WEAKENED', texts.join('\n'))
  for (const text of texts) site.onWarning(text)
}

/**
 * A sentence for each edit that would not take effect.
 * @param foundation undefined before the first start.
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
      ? ['`cluster.name` was fixed at the first start: the nodes would refuse their data']
      : []),
    ...dropped.map(
      ({ id }) => `the cluster has set ${id}: remove it with \`ringset set remove ${id}\``
    ),
    ...idleChanges(before, after, foundation),
    ...overridden.map(
      ({ name }) =>
        `\`${name}\` has no effect, because a setting overrides the file: first run \`ringset config unset ${name}\``
    )
  ]
}

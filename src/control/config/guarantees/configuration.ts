import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { shellWord } from '@ringset/base'
import {
  declaredTenants,
  findTenant,
  type RoutingTable,
  reserveSlots,
  type Tenants
} from '@ringset/routing-table'
import { parse } from 'yaml'
import { fromFeatureSettings } from '../feature-settings.ts'
import { missingFileStore } from '../rules/file-rules.ts'
import { sinksOf } from '../schema/events-schema.ts'
import type { ClusterConfig } from '../schema/schema.ts'
import { defaultOf, fieldNames, settableFields, valueIn } from '../settings.ts'
import { broken, type Judgement, kept } from './judgement.ts'
import { advice } from './supervisors.ts'

/* The configuration guarantee: the configuration in the files is in effect. */

/** The fields that were fixed at the first start of the cluster, or of a set. */
export interface Foundation
  extends Pick<RoutingTable, 'slotCount' | 'tenants' | 'tenantSeparator'> {
  readonly sets: readonly { readonly id: string; readonly weight: number }[]
}

export interface ConfigurationFacts {
  /** Why a node could not start with its current file. */
  readonly unusable?: string | undefined
  /** The file's configuration, with the cluster-wide settings applied. */
  readonly config: ClusterConfig
  readonly foundation: Foundation | undefined
  /** The fields and files that have changed since the node started. */
  readonly changed: readonly string[]
  readonly supervisor: string
}

export function judgeConfiguration(facts: ConfigurationFacts): Judgement[] {
  const { unusable, config, foundation, changed, supervisor } = facts
  if (unusable !== undefined) {
    const text = `the configuration file would prevent the next start: ${unusable}`
    return [broken(text, 'correct it; `ringset config check` lists all problems')]
  }
  const fixed = foundation === undefined ? [] : fixedDifferences(config, foundation)
  const faults = [
    ...fixed.map(one =>
      broken(differenceText(one), `restore the previous value of \`${one.field}\``)
    ),
    ...idleSettings(config, foundation)
      .filter(({ isSerious }) => isSerious)
      .map(({ field, text }) =>
        broken(text, `remove it, or run \`ringset config unset ${shellWord(field)}\``)
      )
  ]
  const waiting = changed.filter(name => !fixed.some(({ field }) => field === name))
  if (waiting.length > 0) {
    const text = `changes require a restart: ${waiting.join(', ')}`
    faults.push(broken(text, advice(supervisor).restart))
  }
  return faults.length > 0 ? faults : [kept('the running configuration matches the files')]
}

/**
 * The id of a configuration file, equal for files that differ only in comments and layout. The text
 * must be valid YAML.
 */
export function configurationId(text: string): string {
  return contentId(parse(text, { logLevel: 'error' }))
}

/** The `configurationId` of a file that has already been parsed. */
export function contentId(raw: unknown): string {
  return createHash('sha256').update(JSON.stringify(raw)).digest('hex').slice(0, 16)
}

/** The names of the fields that differ, except `nodes` and `sets`. */
export function changedFields(before: ClusterConfig, after: ClusterConfig): string[] {
  return fieldNames()
    .filter(name => name !== 'nodes' && name !== 'sets')
    .filter(name => !isDeepStrictEqual(valueIn(before, name), valueIn(after, name)))
}

/** The fields that become immutable when the cluster first starts with this configuration. */
export function foundationOf({ cluster, sets }: ClusterConfig): Foundation {
  return { ...cluster, tenants: reserveSlots(cluster.slotCount, cluster.tenants), sets }
}

interface Difference extends Record<string, unknown> {
  readonly field: string
  readonly configured: string
  readonly inForce: string
}

/** The fields that were fixed at the first start, and differ in this configuration. */
export function fixedDifferences(config: ClusterConfig, foundation: Foundation): Difference[] {
  const wanted = foundationOf(config)
  const tenantsText = (of: Foundation): string =>
    declaredTenants(of)
      .map(({ id, prefix, count }) => `${id} "${prefix}" ${count}`)
      .join(', ') || 'none'
  const separator = foundation.tenantSeparator ?? 'none'
  const pairs = [
    ['cluster.slotCount', wanted.slotCount, foundation.slotCount],
    ['cluster.tenants', tenantsText(wanted), tenantsText(foundation)],
    // A separator can also be declared by a command, and the file then need not name it.
    ['cluster.tenantSeparator', wanted.tenantSeparator ?? separator, separator],
    ...wanted.sets.map(({ id, weight }) => {
      const inForce = foundation.sets.find(set => set.id === id)?.weight ?? weight
      return [`sets.${id}.weight`, weight, inForce] as const
    })
  ] as const
  return pairs.flatMap(([field, configured, inForce]) =>
    configured === inForce ? [] : { field, configured: `${configured}`, inForce: `${inForce}` }
  )
}

export function differenceText({ field, configured, inForce }: Difference): string {
  return `\`${field}\` cannot change after the first start: ${inForce} still applies, and ${configured} has no effect`
}

/** A setting with a prerequisite. */
interface Dependency {
  /** A field name, or a section name with a trailing dot. */
  readonly field: string
  /** Set if an operator would be relying on a protection or limit that is not in effect. */
  readonly isSerious?: true
  /** The names of the fields among which `field` is matched. Default: `settableFields`. */
  readonly among?: () => readonly string[]
  /** Returns the field's unmet prerequisite, if any. */
  missing(config: ClusterConfig, tenants: Tenants): string | false | undefined
}

function unknown(kind: string, named: readonly (string | undefined)[], known: readonly string[]) {
  const name = named.find(one => one !== undefined && !known.includes(one))
  return name && `the cluster has no ${kind} ${name}`
}

/** The prerequisite of a list whose items may name a tenant: the cluster has that tenant. */
function tenantIn(
  itemsOf: (config: ClusterConfig) => readonly { readonly tenant?: string | undefined }[]
): Dependency['missing'] {
  return (config, tenants) => {
    const named = itemsOf(config).map(({ tenant }) => tenant)
    const known = named.flatMap(id => findTenant(tenants, id ?? '')?.id ?? [])
    return unknown('tenant', named, known)
  }
}

const dependencies: readonly Dependency[] = [
  { field: 'retention.quotas', isSerious: true, missing: tenantIn(it => it.retention.quotas) },
  // This policy is stored in a tenant's slots. `updateTenant` sets that of any tenant.
  {
    field: 'retention.tenants',
    isSerious: true,
    missing: (config, { tenants }) => tenantIn(it => it.retention.tenants)(config, { tenants })
  },
  { field: 'entry.rules', isSerious: true, missing: tenantIn(it => it.entry.rules) },
  { field: 'handlers.endpoints', isSerious: true, missing: tenantIn(it => it.handlers.endpoints) },
  { field: 'handlers.services', missing: tenantIn(it => it.handlers.services) },
  {
    field: 'entry.oidc.',
    among: fieldNames,
    missing: ({ entry }) => entry.signIn !== 'oidc' && `\`entry.signIn\` is ${entry.signIn}`
  },
  {
    field: 'events.paused',
    missing: config =>
      unknown(
        'sink',
        config.events.paused,
        sinksOf(config).map(({ id }) => id)
      )
  },
  {
    field: 'hook.',
    missing: ({ hook }) => !(hook.url ?? hook.module) && 'the cluster has no hook'
  },
  {
    field: 'files.',
    missing: config =>
      config.files.enabled && missingFileStore(config) && 'the machines have no shared file store'
  }
]

const allDependencies = fromFeatureSettings((features): Dependency[] => [
  ...dependencies,
  ...features.flatMap(({ prerequisites = [] }) => prerequisites)
])

/**
 * Returns the settings that differ from their defaults but have no effect.
 * @param foundation the cluster's immutable fields. By default, they are derived from `config`.
 */
export function idleSettings(config: ClusterConfig, foundation: Foundation = foundationOf(config)) {
  return allDependencies().flatMap(
    ({ field: start, isSerious, among = settableFields, missing }) => {
      const reason = missing(config, foundation)
      if (!reason) return []
      return among()
        .filter(name => name.startsWith(start))
        .filter(name => !isDeepStrictEqual(valueIn(config, name), defaultOf(name)))
        .map(field => ({ field, isSerious, text: `\`${field}\` has no effect: ${reason}` }))
    }
  )
}

/** Returns a message for each changed setting that would have no effect. */
export function idleChanges(
  before: ClusterConfig,
  after: ClusterConfig,
  foundation: Foundation | undefined
): string[] {
  const changed = changedFields(before, after)
  return idleSettings(after, foundation).flatMap(({ field, text }) =>
    changed.includes(field) ? text : []
  )
}

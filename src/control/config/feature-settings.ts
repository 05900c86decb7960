/*
 * The part of the configuration that features define. Every reader of a configuration needs the
 * whole schema, so the program registers the settings of its features once, before it runs a
 * command. Everything else about a feature is passed as an argument.
 */

import type { z } from 'zod'
import { type Rule, rolesOf } from './rules/rule.ts'
import { archiveSinkType, type SinkType } from './schema/events-schema.ts'
import { type ClusterConfig, type ClusterConfigInput, coreSchema } from './schema/schema.ts'
import { type FeaturePort, featurePorts } from './schema/topology-schema.ts'

/** A setting that has an effect only together with another setting. */
export interface Prerequisite {
  /** A field name, or a section name with a trailing dot. */
  readonly field: string
  /** Returns the field's unmet prerequisite, if any. */
  missing(config: ClusterConfig): string | false | undefined
}

/** What one feature adds to the configuration. */
export interface FeatureSettings {
  /** Top-level sections by name. Each must accept `{}`. Add their types to `FeatureSections`. */
  readonly sections?: Readonly<Record<string, z.ZodObject>>
  readonly sinkType?: SinkType
  /** The gateway port that serves the feature's `protocol`. */
  readonly gatewayPort?: FeaturePort
  /** Cross-field validation rules, keyed by the name shown in errors. */
  readonly rules?: Readonly<Record<string, Rule>>
  readonly prerequisites?: readonly Prerequisite[]
  /** The console's label for each `isSettable` field, keyed by the field's full name. */
  readonly titles?: Readonly<Record<string, string>>
}

let registered: readonly FeatureSettings[] = []

/**
 * Sets the features whose settings this process accepts. Until then, only the core settings are
 * known.
 */
export function registerSettings(
  features: readonly { readonly settings?: FeatureSettings }[]
): void {
  registered = features.flatMap(({ settings }) => settings ?? [])
}

/** Returns a getter for a value that is computed once from the registered settings. */
export function fromFeatureSettings<T>(
  compute: (features: readonly FeatureSettings[]) => T
): () => T {
  let cached: { readonly source: typeof registered; readonly value: T } | undefined
  return () => {
    if (cached?.source !== registered) cached = { source: registered, value: compute(registered) }
    return cached.value
  }
}

/** The sink types available in this build. */
export const sinkTypes = fromFeatureSettings(features => [
  ...features.flatMap(({ sinkType }) => sinkType ?? []),
  archiveSinkType
])

/** The schema of a configuration file: the core sections, and then those of the features. */
export const configSchema = fromFeatureSettings(features => {
  const sections = features
    .flatMap(({ sections = {} }) => Object.entries(sections))
    .map(([name, section]) => [name, section.prefault({})])
  const schema: z.ZodType = coreSchema(sinkTypes()).extend(Object.fromEntries(sections))
  const unserved = featurePorts.filter(port => features.every(one => one.gatewayPort !== port))
  return (schema as z.ZodType<ClusterConfig, ClusterConfigInput>).overwrite(config => {
    for (const port of unserved)
      for (const { role } of rolesOf(config, 'transfer')) delete role[port]
    return config
  })
})

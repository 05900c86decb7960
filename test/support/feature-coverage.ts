import { existsSync } from 'node:fs'
import { packagePath } from '@ringset/control/machine'
import { nodeFeatures } from '@ringset/features/node'
import type { Values } from './confidentiality/scene.ts'
import type { Survivors } from './isolation-calls.ts'

/**
 * A feature's declarations for the program-wide tests. These tests find all routes, methods and
 * collections themselves, and fail for one that is not covered.
 */
export interface FeatureCoverage {
  /**
   * The prefix of the keys of each collection: `u/NAME/` with `erasure: 'owner'`, otherwise
   * `s/NAME/`. A prefix must never change once released.
   */
  readonly storedKeys?: readonly string[]
  /**
   * What the confidentiality test puts into a field, by `Method.field`, where the field's role
   * or the method's example would not reach other users' data.
   */
  readonly requestValues?: Readonly<Record<string, Values>>
  /** The operations that cannot succeed in that test, because they need earlier state or a peer. */
  readonly neverPermitted?: RegExp
  /** The methods whose names are not in the usual fields. Their tests must cover tenants' keys. */
  readonly withoutNames?: RegExp
  /** The methods whose examples need every set. `duringOutage` must call them. */
  readonly needsEverySet?: RegExp
  /** Calls each route while another set is down (I-5). Methods are called with their examples. */
  duringOutage?(survivors: Survivors): Promise<void>
}

/** The `coverage.fixture.ts` of each feature that has one, by the name of the feature. */
export async function featureCoverage(): Promise<Map<string, FeatureCoverage>> {
  const found = new Map<string, FeatureCoverage>()
  for (const { name } of nodeFeatures) {
    const path = packagePath('src', 'features', name, 'coverage.fixture.ts')
    if (existsSync(path)) found.set(name, (await import(path)).coverage)
  }
  return found
}

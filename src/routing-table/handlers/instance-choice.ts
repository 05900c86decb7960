import { getOrInsert } from '@ringset/base/collections'
import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import { type CanaryMatch, CanaryRules } from '../canary-rules.ts'
import type { CanaryRule } from '../table.ts'

/** The instance properties that the choice depends on. They are the same at all gateways. */
export interface Candidate {
  readonly instanceId: number
  readonly startedAtMs: number
  readonly version: string
}

/** Compares instances for `sort`, so that the oldest one is first. */
export const byAge = (a: Candidate, b: Candidate): number =>
  a.startedAtMs - b.startedAtMs || a.instanceId - b.instanceId

/**
 * Chooses which instance of a handler gets a request. The canary rules select the version, and a
 * hash selects among its instances. Gateways that know the same instances therefore make the same
 * choice without coordination.
 */
export class InstanceChoice<T extends Candidate> {
  /** The version that serves users who match no canary rule. */
  readonly usualVersion: string
  /** The instances of each version, oldest first. */
  readonly #byVersion = new Map<string, { readonly instance: T; readonly salt: number }[]>()
  readonly #rules: CanaryRules

  /**
   * Groups the instances by version.
   * @param usualVersion the default version. At least one instance must run it.
   */
  constructor(instances: readonly T[], canary: readonly CanaryRule[], usualVersion: string) {
    for (const instance of instances.toSorted(byAge)) {
      const salt = extendHash(emptyHash, `${instance.instanceId}/`)
      getOrInsert(this.#byVersion, instance.version, () => []).push({ instance, salt })
    }
    // Ignore rules for other services' versions, which could shadow this service's rules.
    this.#rules = new CanaryRules(canary.filter(({ version }) => this.#byVersion.has(version)))
    this.usualVersion = usualVersion
  }

  /** Returns the canary rule that assigns the user to one of these versions, if any. */
  ruleOf(uid: string): CanaryMatch | undefined {
    return this.#rules.of(uid)
  }

  /**
   * Ranks the instances of the user's version for a key by rendezvous hashing (Thaler and
   * Ravishankar, 1998). The first instance is the key's *home*.
   */
  ranked(uid: string, key = uid): T[] {
    return ranking(this.#hashed(this.ruleOf(uid)?.version ?? this.usualVersion, key))
  }

  /**
   * Returns the instances, of any version, that may previously have been a key's home. An instance
   * can have ranked first only if its hash is higher than those of all older instances, which is
   * true of about ln n out of n. The current runner-up is included too, because it stands in while
   * the first is unreachable.
   */
  formerHomes(key: string): T[] {
    return [...this.#byVersion.keys()].flatMap(version => {
      const hashed = this.#hashed(version, key)
      const found = new Set(ranking(hashed).slice(0, 2))
      let highest = -1
      for (const { instance, hash } of hashed) {
        if (hash > highest) found.add(instance)
        highest = Math.max(highest, hash)
      }
      return [...found]
    })
  }

  #hashed(version: string, key: string): Hashed<T>[] {
    return this.#byVersion
      .get(version)!
      .map(({ instance, salt }) => ({ instance, hash: hashValue(extendHash(salt, key)) }))
  }
}

interface Hashed<T> {
  readonly instance: T
  readonly hash: number
}

function ranking<T>(hashed: readonly Hashed<T>[]): T[] {
  return hashed.toSorted((a, b) => b.hash - a.hash).map(({ instance }) => instance)
}

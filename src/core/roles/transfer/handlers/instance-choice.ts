import { emptyHash, extendHash, hashValue } from '#base/text-hash.ts'
import { GreyRules } from '#protocol/table/grey-rules.ts'
import type { GreyRule } from '#protocol/table/table.ts'

/** What the choice depends on. All gateways know the same values of an instance. */
export interface Candidate {
  readonly instanceId: number
  readonly startedAtMs: number
  readonly version: string
}

/** Numbers in a version are compared by their values: 1.9 precedes 1.10. */
const sortable = (version: string): string =>
  version.replaceAll(/\d+/g, digits => digits.padStart(32, '0'))

/** Chooses among the instances that offer one handler to one tenant (ADR 289). */
export class InstanceChoice<T extends Candidate> {
  /** Each list has the oldest instance first. */
  readonly #byVersion = new Map<string, { readonly instance: T; readonly salt: number }[]>()
  readonly #rules: GreyRules
  /** For the users whom no rule selects. */
  readonly #usualVersion: string

  /** @param instances at least one. */
  constructor(instances: readonly T[], grey: readonly GreyRule[]) {
    const byAge = instances.toSorted(
      (a, b) => a.startedAtMs - b.startedAtMs || a.instanceId - b.instanceId
    )
    for (const instance of byAge) {
      const others = this.#byVersion.get(instance.version) ?? []
      others.push({ instance, salt: extendHash(emptyHash, `${instance.instanceId}/`) })
      this.#byVersion.set(instance.version, others)
    }
    // A rule for the version of another service must not hide the rules for this one.
    this.#rules = new GreyRules(grey.filter(({ version }) => this.#byVersion.has(version)))
    const versions = [...this.#byVersion.keys()].sort((a, b) =>
      `${sortable(a)} ${a}` < `${sortable(b)} ${b}` ? -1 : 1
    )
    this.#usualVersion = versions.find(one => this.#rules.fits(one, undefined)) ?? versions[0]!
  }

  /**
   * The instances that may be serving a user, the oldest first. The last one takes the user if no
   * other does.
   *
   * A new user goes to the instance with the highest hash (rendezvous hashing; Thaler and
   * Ravishankar, 1998), and stays there when further instances start. So the user's instance has
   * a higher hash than all older ones. Of n instances, about ln n have this property.
   */
  of(uid: string): T[] {
    return this.#ofVersion(uid, this.#versionOf(uid))
  }

  /** The instances of other versions that may have served the user under earlier rules. */
  formerOf(uid: string): T[] {
    const present = this.#versionOf(uid)
    return [...this.#byVersion.keys()].flatMap(version =>
      version === present ? [] : this.#ofVersion(uid, version)
    )
  }

  #versionOf(uid: string): string {
    return this.#rules.of(uid)?.version ?? this.#usualVersion
  }

  #ofVersion(uid: string, version: string): T[] {
    const found: T[] = []
    let highest = -1
    for (const { instance, salt } of this.#byVersion.get(version)!) {
      const hash = hashValue(extendHash(salt, uid))
      if (hash <= highest) continue
      highest = hash
      found.push(instance)
    }
    return found
  }
}

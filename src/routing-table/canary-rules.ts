import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import type { CanaryRule } from './table.ts'

/** The rule that matches a user: requests go to logic services of `version`. */
export interface CanaryMatch {
  readonly version: string
  /**
   * The matching part of the rule, for messages: `users by name`, `users "vip-…"`, `5 % of the
   * users`.
   */
  readonly by: string
}

interface Share {
  readonly match: CanaryMatch
  /** The rule matches the buckets below this number. */
  readonly below: number
  readonly salt: number
}

/** The number of hash buckets. Each is a hundredth of a percent. */
const buckets = 10_000

/**
 * The rules of a table, prepared for look-ups on the hot path. A uid takes precedence over a
 * prefix, a longer prefix over a shorter one, and a prefix over a percentage. Among equal matches,
 * the first rule in the table wins.
 */
export class CanaryRules {
  /** True if there are no rules. Every logic service then serves all users. */
  readonly none: boolean
  readonly #versions: ReadonlySet<string>
  readonly #uids = new Map<string, CanaryMatch>()
  /** The prefix rules, longest prefix first. */
  readonly #prefixes: { readonly prefix: string; readonly match: CanaryMatch }[] = []
  readonly #shares: Share[] = []

  constructor(rules: readonly CanaryRule[]) {
    this.none = rules.length === 0
    this.#versions = new Set(rules.map(({ version }) => version))
    for (const { version, percent, uids, prefixes } of rules) {
      const named = { version, by: 'users by name' }
      for (const uid of uids) if (!this.#uids.has(uid)) this.#uids.set(uid, named)
      for (const prefix of prefixes) {
        this.#prefixes.push({ prefix, match: { version, by: `users "${prefix}…"` } })
      }
      if (percent === 0) continue
      const match = { version, by: `${percent} % of the users` }
      const salt = extendHash(emptyHash, `grey/${version}/`)
      this.#shares.push({ match, below: Math.round((percent * buckets) / 100), salt })
    }
    this.#prefixes.sort((a, b) => b.prefix.length - a.prefix.length)
  }

  /** Returns the rule that matches the user, or undefined if there is none. */
  of(uid: string): CanaryMatch | undefined {
    if (this.none) return undefined
    const named = this.#uids.get(uid)
    if (named !== undefined) return named
    for (const { prefix, match } of this.#prefixes) if (uid.startsWith(prefix)) return match
    for (const { match, below, salt } of this.#shares) {
      if (hashValue(extendHash(salt, uid)) % buckets < below) return match
    }
    return undefined
  }

  /** Whether a logic service of this version serves a user with this `match`. */
  fits(version: string, match: CanaryMatch | undefined): boolean {
    return match === undefined ? !this.#versions.has(version) : version === match.version
  }
}

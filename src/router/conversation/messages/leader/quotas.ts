import type { ErrorCode } from '@ringset/base'
import { limitTable } from '@ringset/limits'
import { isGroup, type RoleEnv } from '@ringset/protocol'
import type { RouterLimits } from '#kernel/limits.ts'

const hourMs = 3_600_000
/** Maximum tracked conversations. Beyond it, the oldest is evicted before its hour is up. */
export const countedMax = 200_000
/** The maximum number of expired conversations removed per call, which bounds its work. */
const expiredPerCall = 2_048

interface Counted {
  /** The key in `#counts`. */
  readonly counter: string
  readonly atMs: number
}

/**
 * Counts the conversations and groups that this set's users have started in the last hour. The
 * counts are kept only in memory, so a leader change resets them. This is acceptable because users
 * cannot trigger a leader change.
 */
export class Quotas {
  readonly #env: RoleEnv
  readonly #limits: RouterLimits
  /** The counted conversations, by user and session, oldest first. */
  readonly #counted = new Map<string, Counted>()
  readonly #counts = new Map<string, number>()

  constructor(env: RoleEnv, limits: RouterLimits) {
    this.#env = env
    this.#limits = limits
  }

  /**
   * Atomically charges one group or several conversations to the user's quota. A session counts
   * once, even across retries.
   * @returns the refusal, if the user would exceed the limit.
   */
  take(uid: string, sessions: readonly string[]): ErrorCode | undefined {
    const ofGroup = sessions.some(isGroup)
    const limit = ofGroup ? this.#limits.newGroupsPerHour : this.#limits.newConversationsPerHour
    if (limit === 0) return undefined
    const atMs = this.#env.nowMs()
    this.#expire(atMs)
    const keys = [...new Set(sessions)]
      .map(session => `${uid}\n${session}`)
      .filter(key => !this.#counted.has(key))
    if (keys.length === 0) return undefined
    const counter = `${uid}\n${ofGroup}`
    const count = (this.#counts.get(counter) ?? 0) + keys.length
    if (count > limit) {
      this.#env.metrics.count('router_quota_refusals_total')
      const name = ofGroup ? 'newGroups' : 'newConversations'
      this.#env.metrics.limited({ name, ...limitTable[name] }, uid, 'refused')
      return ofGroup ? 'TOO_MANY_NEW_GROUPS' : 'TOO_MANY_NEW_CONVERSATIONS'
    }
    this.#counts.set(counter, count)
    for (const key of keys) this.#counted.set(key, { counter, atMs })
    return undefined
  }

  #expire(nowMs: number): void {
    let left = expiredPerCall
    for (const [key, { counter, atMs }] of this.#counted) {
      if (left-- === 0 || (nowMs - atMs < hourMs && this.#counted.size < countedMax)) return
      this.#counted.delete(key)
      const count = this.#counts.get(counter)! - 1
      if (count === 0) this.#counts.delete(counter)
      else this.#counts.set(counter, count)
    }
  }
}

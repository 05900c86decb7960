import { Prng } from '@ringset/core/base/prng.ts'
import { expect } from 'vitest'
import { type Grant, type GrantKind, grantKinds } from './grants.ts'
import type { Site } from './site.ts'

/** The output of `ringset open --json`. */
export interface Plan {
  readonly gap: object | null
  readonly voidsSignIns: boolean
  readonly endings: Record<string, string[]>
  readonly omitted: Record<string, string[]>
  readonly needLinks: string[]
  readonly valid: Record<string, string[]>
  readonly auditEntries: number
}

interface Held {
  readonly name: string
  readonly kind: GrantKind
  readonly grant: Grant
  /** The numbers of the phases in which it began and ended. */
  readonly grantedIn: number
  endedIn?: number
}

/** Which data has gone back, and what was known at the opening. */
interface Rollback {
  /** The last phase whose changes the data has. */
  readonly restored: number
  /** The last phase that a newer state covers. */
  readonly covered: number
}

/** Who should have access. It knows nothing of how the cluster stores or compares that. */
export class AccessModel {
  /** The number of completed calls of `live`. */
  phase = 0
  readonly #random: Prng
  #held: Held[] = []

  constructor(seed: number) {
    this.#random = new Prng(seed, 'revocations')
  }

  /**
   * One phase of concurrent grants and revocations. Returns its number.
   * @param grants the probability of a new grant, for each kind.
   * @param ends the probability that an earlier grant ends.
   */
  async live(site: Site, grants: number, ends: number): Promise<number> {
    const phase = ++this.phase
    const ending = this.#held.filter(({ endedIn }) => !endedIn && this.#random.float() < ends)
    const kinds = Object.entries(grantKinds).filter(() => this.#random.float() < grants)
    const begin = async ([kindName, kind]: [string, GrantKind]): Promise<Held> => {
      const name = `p${phase}-${kindName}`
      const held = { name, kind, grant: await kind.create(site, name), grantedIn: phase }
      await expect.poll(() => outcomeOf(site, held), { message: name }).toBe('works')
      return held
    }
    const end = async (held: Held): Promise<void> => {
      await held.grant.end(site)
      held.endedIn = phase
      await expect
        .poll(() => outcomeOf(site, held), { message: held.name, interval: 300 })
        .not.toBe('works')
    }
    const [added] = await Promise.all([Promise.all(kinds.map(begin)), Promise.all(ending.map(end))])
    this.#held.push(...added)
    return phase
  }

  /** The names of the credentials that work. @param onlyEnded omits those that have not ended. */
  async working(site: Site, onlyEnded = false): Promise<string[]> {
    const tried = this.#held.filter(
      ({ kind, endedIn }) => !kind.isObserved && (!onlyEnded || endedIn)
    )
    const outcomes = await Promise.all(tried.map(held => outcomeOf(site, held)))
    return tried.flatMap(({ name }, i) => (outcomes[i] === 'works' ? name : []))
  }

  /** Checks a cluster after its opening, and then adopts the differences that the plan allows. */
  async check(site: Site, plan: Plan, rollback: Rollback): Promise<void> {
    const outcomes = await Promise.all(this.#held.map(held => outcomeOf(site, held)))
    const faults = this.#held.flatMap((held, i) => {
      const fault = faultOf(held, outcomes[i]!, plan, rollback)
      return fault === undefined ? [] : `${held.name} ${fault}`
    })
    expect(faults).toEqual([])
    this.#held = this.#held.filter(
      ({ kind, grantedIn, endedIn }, i) =>
        grantedIn <= rollback.restored &&
        !(kind.isUndated && endedIn && outcomes[i] === 'works') &&
        (endedIn === undefined ? outcomes[i] === 'works' : endedIn <= rollback.covered)
    )
  }
}

function faultOf(
  { name, kind, grant, grantedIn, endedIn }: Held,
  outcome: string,
  plan: Plan,
  { restored, covered }: Rollback
): string | undefined {
  const isIn = (part: object): boolean => JSON.stringify(part).includes(grant.label ?? name)
  if (endedIn === undefined) {
    if (outcome === 'works' || grantedIn > restored || isIn(plan.endings)) return undefined
    // After any other code, the device would delete its data.
    const isVoided = kind.inGap === 'sign-in' && plan.voidsSignIns && outcome === 'TOKEN_EXPIRED'
    return isVoided ? undefined : `is locked out with ${outcome}, and the plan does not say so`
  }
  if (outcome !== 'works' || (kind.isUndated && isIn(plan.omitted))) return undefined
  if (endedIn <= covered || kind.inGap === 'sign-in' || kind.inGap === 'link') return 'works again'
  if (plan.gap === null) return 'works again, and the plan names no gap'
  return kind.inGap === 'listed' && !isIn(plan.valid) ? 'works again, and is not listed' : undefined
}

/** `works`, or the code of the refusal. A timeout proves neither, so it is retried once. */
async function outcomeOf(site: Site, held: Held, isRetry = false): Promise<string> {
  try {
    return (await held.grant.use(site)) === false ? 'a refusal' : 'works'
  } catch (error) {
    const { code } = error as { code?: string }
    if (code === undefined || (code === 'TIMEOUT' && isRetry)) throw error
    if (code !== 'TIMEOUT') return code
    console.warn(`retrying ${held.name}`, error)
    return await outcomeOf(site, held, true)
  }
}

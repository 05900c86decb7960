import { Prng } from '@ringset/base'
import pMap from 'p-map'
import { expect } from 'vitest'
import type { ReplayReport } from '../../../cmd/commands/backups/replay-text.ts'
import { type Grant, type GrantKind, grantKinds } from './grants.ts'
import type { Site } from './site.ts'

interface Held {
  readonly name: string
  readonly kind: GrantKind
  readonly grant: Grant
}

/** One moment of a history: for each grant, the phase that has revoked it, or 0 if it works. */
export type Moment = ReadonlyMap<Held, number>

/** The data that is available to a restore or a recovery. */
export interface Rollback {
  readonly chosen: Moment
  /** The abandoned history at the cut-off, or as far as it survives. Default: nothing survives. */
  readonly covered?: Moment
  /** The end of the abandoned history, if it survives and `covered` is at a cut-off. */
  readonly last?: Moment
  /** The last moment that both share. Default: `chosen`. */
  readonly common?: Moment
  /**
   * Only one set has been rolled back, and the model does not know which grants that set stores.
   */
  readonly isPartial?: true
}

/** The per-phase probabilities that a grant of each kind is created, revoked and restored. */
interface Activity {
  readonly grants?: number
  readonly ends?: number
  readonly reversals?: number
}

/** The number of grants grows with each phase, but the load on the cluster must not. */
const limited = { concurrency: 16 }

/**
 * A model of who should have access, independent of how the cluster stores or replays revocations.
 */
export class AccessModel {
  now: Moment = new Map()
  readonly #random: Prng
  #phase = 0

  constructor(seed: number) {
    this.#random = new Prng(seed, 'revocations')
  }

  /** One phase of concurrent grants, revocations and reversals. */
  async live(site: Site, { grants = 0, ends = 0, reversals = 0 }: Activity): Promise<Moment> {
    const [phase, next] = [++this.#phase, new Map(this.now)]
    const settle = async (held: Held, endedIn: number): Promise<void> => {
      const works = async () => (await outcomeOf(site, held)) === 'works'
      await expect.poll(works, { message: held.name, interval: 300 }).toBe(endedIn === 0)
      next.set(held, endedIn)
    }
    const changes = [...this.now].map(([held, endedIn]) => async () => {
      const change = endedIn === 0 ? held.grant.end : held.grant.reverse
      if (this.#random.float() >= (endedIn === 0 ? ends : reversals) || !change) return
      await change(site)
      await settle(held, endedIn === 0 ? phase : 0)
    })
    const additions = Object.entries(grantKinds).map(([kindName, kind]) => async () => {
      if (this.#random.float() >= grants) return
      const name = `p${phase}-${kindName}`
      await settle({ name, kind, grant: await kind.create(site, name) }, 0)
    })
    await pMap([...changes, ...additions], act => act(), limited)
    // The order of completion must not decide which grant gets which random number.
    this.now = new Map([...next].sort(([a], [b]) => (a.name < b.name ? -1 : 1)))
    return this.now
  }

  /** The names of the credentials that work. */
  async working(site: Site): Promise<string[]> {
    const tried = [...this.now.keys()].filter(({ kind }) => !kind.isObserved)
    const outcomes = await pMap(tried, held => outcomeOf(site, held), limited)
    return tried.flatMap(({ name }, i) => (outcomes[i] === 'works' ? name : []))
  }

  /**
   * Checks both directions: each revocation that survives holds, and everything else in the chosen
   * history still works. The model then continues with that history.
   */
  async check(site: Site, plan: ReplayReport, rollback: Rollback): Promise<void> {
    const { chosen, common = chosen, isPartial } = rollback
    const next = new Map(chosen)
    const faultOf = async ([held, own]: [Held, number]): Promise<string | undefined> => {
      const { kind, grant, name } = held
      const covered = (kind.ignoresCutOff && rollback.last) || rollback.covered
      const later = covered?.get(held) === common.get(held) ? 0 : (covered?.get(held) ?? 0)
      const endedIn = own || (kind.reverts ? 0 : later)
      const outcome = await outcomeOf(site, held)
      next.set(held, endedIn)
      if (endedIn !== 0 && outcome === 'works') return 'works again'
      if (endedIn !== 0)
        return (await grant.isIntact?.(site)) === false ? 'has lost more' : undefined
      const isVoided = plan.gap !== null && (kind.inGap === 'sign-in' || kind.inGap === 'link')
      if (outcome === 'works') {
        if (isPartial) return undefined
        const isListed = JSON.stringify(plan.remaining).includes(grant.label ?? name)
        return isVoided || (kind.inGap === 'listed' && !isListed)
          ? 'does not fail closed'
          : undefined
      }
      next.delete(held)
      // After any other code, the device would delete its data.
      if (isVoided && (kind.inGap === 'link' || outcome === 'TOKEN_EXPIRED')) return undefined
      return isPartial && later !== 0 ? undefined : `is lost, with ${outcome}`
    }
    const faults = await pMap(chosen, faultOf, limited)
    expect(
      [...chosen.keys()].flatMap(({ name }, i) => (faults[i] ? `${name} ${faults[i]}` : []))
    ).toEqual([])
    this.now = next
  }
}

/** `works`, or the refusal code. A timeout proves neither, so it is retried once. */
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

import type { RaftState } from '../../src/raft/state.ts'
import type { Tampering, Variant } from '../../src/verify/sim/tampering.ts'

/** An intentional defect, in a world where it is likely to have an effect. */
export interface Mutant extends Variant {
  readonly name: string
  /** The defect in one sentence. */
  readonly breaks: string
  /**
   * The checks of the broken rule, one of which must detect the defect: names of the simulation's
   * checks, or the full text of an `assert` in the product. No other exception counts.
   */
  readonly noticedBy: readonly [string, ...string[]]
  tamper(...world: Parameters<Variant['tamper']>): Defects
}

export interface Defects extends Tampering {
  /** Changes the state of the Raft core, right after it was created. */
  core?(state: RaftState): void
}

/** `api` with some methods replaced. */
export function withMethods<T extends object>(api: T, methods: Partial<T>): T {
  return new Proxy(api, {
    get: (target, name) => {
      const own = Reflect.get(methods, name) as unknown
      if (own !== undefined) return own
      const value: unknown = Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    }
  })
}

import type { SimVerdict } from '@ringset/verify/sim'
import type { Variant } from '../../src/verify/sim/tampering.ts'
import type { Mutant } from './mutant.ts'

type Result = Pick<SimVerdict, 'check' | 'text'>

interface Judgement {
  /** `false alarm`: a seed also fails without the defect. */
  readonly outcome: 'detected' | 'survived' | 'false alarm'
  /** A line for each seed that failed. */
  readonly failures: readonly string[]
}

/**
 * Runs the seeds from 1 to `seeds` until a check in `noticedBy` fails. Another failure does not
 * count: it may be a side effect of the defect, or a bug in the mutant itself.
 */
export function judge(
  mutant: Mutant,
  seeds: number,
  run: (seed: number, variant: Variant) => Result
): Judgement {
  const failures: string[] = []
  for (let seed = 1; seed <= seeds; seed++) {
    const result = run(seed, mutant)
    if (result.check === undefined) continue
    const control = run(seed, { world: mutant.world, tamper: () => ({}) })
    if (control.check !== undefined) {
      failures.push(`seed ${seed}, without the defect: ${summary(control)}`)
      return { outcome: 'false alarm', failures }
    }
    const isExpected = mutant.noticedBy.some(name => hasFailed(name, result))
    failures.push(`seed ${seed}${isExpected ? '' : ', not in noticedBy'}: ${summary(result)}`)
    if (isExpected) return { outcome: 'detected', failures }
  }
  return { outcome: 'survived', failures }
}

/** The simulation reports an exception by its error code, or as `throw`. Neither names a rule. */
function hasFailed(name: string, { check = '', text = '' }: Result): boolean {
  const isException = check === 'throw' || /^[A-Z]/.test(check)
  return isException ? text.startsWith(`invariant broken: ${name} {`) : check === name
}

function summary({ check, text = '' }: Result): string {
  return `${check}: ${text.split('\n', 1)[0]!.slice(0, 160)}`
}

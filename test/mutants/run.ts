import { simulate } from '@ringset/verify/sim'
import { judge } from './judge.ts'
import { mutants } from './registry.ts'

/**
 * Breaks each rule on purpose, and verifies that a check of that rule detects it within the seed
 * budget, and that the same seed passes without the defect: `npm run test:mutants [-- NAME …]`.
 * RINGSET_MUTANT_SEEDS is the budget.
 */
const budget = Number(process.env.RINGSET_MUTANT_SEEDS ?? 60)
const faultMs = 10_000
const names = process.argv.slice(2)

const unknown = names.filter(name => !mutants.some(mutant => mutant.name === name))
if (unknown.length > 0) throw new Error(`no such mutant: ${unknown.join(', ')}`)

const failed: string[] = []
for (const mutant of mutants) {
  if (names.length > 0 && !names.includes(mutant.name)) continue
  const startedMs = performance.now()
  const { outcome, failures } = judge(mutant, budget, (seed, variant) =>
    simulate({ seed, faultMs, variant })
  )
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1)
  console.log(`${mutant.name}: ${outcome} (${seconds} s). ${mutant.breaks}`)
  for (const failure of failures) console.log(`  ${failure}`)
  if (outcome !== 'detected') failed.push(mutant.name)
}
if (failed.length > 0) {
  console.log(`${failed.length} FAILED: ${failed.join(', ')}`)
  process.exitCode = 1
}

import { counted } from '@ringset/base/counted.ts'
import { type Claim, claimsOf, livenessClaim } from '../../claims.ts'
import type { ReportCheck, RunFacts } from '../report-checks.ts'
import type { LivenessScope } from './liveness-check.ts'
import { isFailure, type Verdicts } from './verdicts.ts'

export interface TestedClaim extends Claim {
  readonly result: 'holds' | 'refuted' | 'undecided' | 'not tested'
}

const notTested = 'not tested'

/** Returns an undecided check for each claim without data, so that the drill cannot pass. */
export function missingChecks(facts: RunFacts, ran: readonly ReportCheck[]): ReportCheck[] {
  const detail = `${notTested}: the drill recorded no data for it`
  return plannedClaims(facts)
    .map(({ checks: [name] }): ReportCheck => ({ name, ok: 'unknown', detail, examples: [] }))
    .filter(({ name }) => ran.every(check => check.name !== name))
}

/** Names the history checks that had no data and that none of this drill's claims depend on. */
export function idleChecks({ judgement }: RunFacts, ran: readonly ReportCheck[]): string[] {
  const idle = judgement.checks.filter(({ name }) => ran.every(check => check.name !== name))
  return idle.length === 0 ? [] : [`${idle.map(({ name }) => name).join(', ')} (no data)`]
}

/** Mentions the faults that the liveness claim does not cover. */
export function untestedLiveness({ untestedFaults }: LivenessScope): string[] {
  if (untestedFaults === 0) return []
  return [
    `liveness during ${counted(untestedFaults, 'fault')} (shorter than the bound, or nobody could be served)`
  ]
}

/** The result of each claim. No claim holds unless the planned faults have happened. */
export function testedClaims(
  facts: RunFacts,
  ran: readonly ReportCheck[],
  verdicts: Verdicts,
  { tested }: LivenessScope
): TestedClaim[] {
  const hadFaults =
    !facts.interrupted && ran.some(({ name, ok }) => name === 'faults' && ok === true)
  const resultOf = ({ checks }: Claim): TestedClaim['result'] => {
    const own = ran.filter(({ name }) => checks.includes(name))
    if (own.some(check => isFailure(check, verdicts))) return 'refuted'
    const first = own.find(({ name }) => name === checks[0])
    if (first === undefined || first.detail.startsWith(notTested)) return notTested
    return hadFaults && own.every(({ ok }) => ok === true) ? 'holds' : 'undecided'
  }
  const claims = plannedClaims(facts)
  // A check that could not have failed supports no claim.
  if (ran.some(({ name, ok }) => name === 'liveness' && ok === false)) claims.push(livenessClaim())
  else if (tested.length > 0) claims.push(livenessClaim(tested))
  return claims.map(claim => ({ ...claim, result: resultOf(claim) }))
}

/** Returns the scenario's claims, omitting those about sites if the cluster has no home sites. */
function plannedClaims({ scenario, homes }: RunFacts): Claim[] {
  return claimsOf(homes?.size ? scenario : { ...scenario, roundTripMs: undefined })
}

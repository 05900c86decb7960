import { counted } from '@ringset/base'
import { type LedgerRow, ledgerText } from '#traffic/ledger.ts'
import { type Claim, claimsOf, livenessClaim } from '../../claims.ts'
import { isOperation } from '../../scenario.ts'
import { isInjected } from '../recovery.ts'
import type { ReportCheck, RunFacts } from '../report-checks.ts'
import type { LivenessScope } from './liveness-check.ts'
import { isFailure, type Verdicts } from './verdicts.ts'

export interface TestedClaim extends Pick<Claim, 'text' | 'checks'> {
  readonly result: 'holds' | 'refuted' | 'undecided' | 'not tested'
  /** The counts and findings from which the result follows. */
  readonly evidence: string
}

const notTested = 'not tested'

/** Returns an undecided check for each claim without data, so that the drill cannot pass. */
export function missingChecks(facts: RunFacts, ran: readonly ReportCheck[]): ReportCheck[] {
  const detail = `${notTested}: the drill recorded no data for it`
  return plannedClaims(facts)
    .filter(({ isOptional }) => !isOptional)
    .map(({ checks: [name] }): ReportCheck => ({ name, ok: 'unknown', detail, examples: [] }))
    .filter(({ name }) => ran.every(check => check.name !== name))
}

/** Names the history checks that had no data and that none of this drill's claims depend on. */
export function idleChecks({ judgement }: RunFacts, ran: readonly ReportCheck[]): string[] {
  const idle = judgement.checks.filter(({ name }) => ran.every(check => check.name !== name))
  return idle.length === 0 ? [] : [`${idle.map(({ name }) => name).join(', ')} (no data)`]
}

/** Says so if no fault tested liveness. Otherwise the claim names the faults that did. */
export function untestedLiveness({ tested, untestedFaults }: LivenessScope): string[] {
  if (untestedFaults === 0 || tested.length > 0) return []
  return [
    `liveness during ${counted(untestedFaults, 'fault')} (shorter than the bound, or nobody could be served)`
  ]
}

/** The whole ledger: that of the traffic, and the operator's faults and commands. */
export function ledgerOf({ ledger, faults, outcomes }: RunFacts): LedgerRow[] {
  const tried = faults.filter(({ action }) => !isOperation(action) && action !== 'external')
  const injected = tried.filter(isInjected).length
  const ok = outcomes.filter(outcome => outcome.ok).length
  const unknown = outcomes.filter(({ isUnfinished }) => isUnfinished).length
  const rows: LedgerRow[] = [
    ...ledger,
    { kind: 'inject a fault', ok: injected, failed: 0, unknown: tried.length - injected },
    { kind: 'run a command', ok, failed: outcomes.length - ok - unknown, unknown }
  ]
  return rows.filter(row => row.ok + row.failed + row.unknown > 0)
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
  const ledger = ledgerOf(facts)
  const resultOf = (claim: Claim): Pick<TestedClaim, 'result' | 'evidence'> => {
    const { checks, related = [], operations = [] } = claim
    const named = (names: readonly string[]) => ran.filter(({ name }) => names.includes(name))
    const counts = operations.flatMap(kind => ledger.filter(row => row.kind === kind))
    const because = (result: TestedClaim['result'], quoted: ReportCheck[], ...notes: string[]) => {
      const findings = quoted.map(({ name, detail }) => `${name}: ${detail}`)
      return { result, evidence: [...notes, ...findings, ...counts.map(ledgerText)].join('; ') }
    }
    const failed = named(checks).filter(check => isFailure(check, verdicts))
    if (failed.length > 0) return because('refuted', failed)
    const [first] = named([checks[0]])
    const isIdle =
      operations.length > 0 && !counts.some(row => row.kind === operations[0] && row.ok)
    if (first === undefined || isIdle || first.detail.startsWith(notTested)) {
      return because(notTested, [], 'the drill recorded no data for it')
    }
    const open = named([...checks, ...related]).filter(({ ok }) => ok !== true)
    if (open.length > 0) {
      return because('undecided', [first], `not passed: ${open.map(({ name }) => name).join(', ')}`)
    }
    if (hadFaults) return because('holds', [first])
    return because('undecided', [first], 'the planned faults did not all happen')
  }
  const claims = plannedClaims(facts)
  // A check that could not have failed supports no claim.
  if (ran.some(({ name, ok }) => name === 'liveness' && ok === false)) claims.push(livenessClaim())
  else if (tested.length > 0) claims.push(livenessClaim(tested))
  return claims.map(claim => ({ text: claim.text, checks: claim.checks, ...resultOf(claim) }))
}

/** Returns the scenario's claims, omitting those about sites if the cluster has no home sites. */
function plannedClaims({ scenario, homes }: RunFacts): Claim[] {
  return claimsOf(homes?.size ? scenario : { ...scenario, roundTripMs: undefined })
}

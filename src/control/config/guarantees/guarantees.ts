import type { ClusterConfig } from '../schema/schema.ts'
import { type BackupFacts, backupPlaceOf, judgeBackups } from './backups.ts'
import { type ConfigurationFacts, judgeConfiguration } from './configuration.ts'
import type { Judgement } from './judgement.ts'
import {
  type FileFacts,
  filesOf,
  groupsOf,
  judgeFiles,
  judgeMessages,
  type MessageFacts,
  machinesOf
} from './losses.ts'

/*
 * What a deployment guarantees. `deploy init` and change plans evaluate these guarantees against a
 * configuration. Each node evaluates them against what it observes, and reports the verdicts to
 * `status`, `doctor`, the console and Prometheus.
 */

/** What is known about each guarantee. A guarantee without facts is not evaluated. */
export interface Facts {
  readonly 'message-copies'?: MessageFacts | undefined
  readonly 'file-copies'?: FileFacts | undefined
  readonly configuration?: ConfigurationFacts | undefined
  readonly backups?: BackupFacts | undefined
}

type GuaranteeName = keyof Facts

const guarantees: { [Name in GuaranteeName]-?: (facts: NonNullable<Facts[Name]>) => Judgement[] } =
  {
    'message-copies': judgeMessages,
    'file-copies': judgeFiles,
    configuration: judgeConfiguration,
    backups: judgeBackups
  }

export const guaranteeNames = Object.keys(guarantees) as GuaranteeName[]

export interface Verdict extends Judgement {
  readonly promise: GuaranteeName
}

/**
 * Returns at least one verdict for each guarantee with facts. A guarantee with an `ok` verdict has
 * no other verdict.
 */
export function evaluateGuarantees(facts: Facts): Verdict[] {
  return guaranteeNames.flatMap(promise => {
    const judgements = facts[promise] ? guarantees[promise](facts[promise] as never) : []
    return judgements.map(judgement => ({ promise, ...judgement }))
  })
}

/** Whether `ringset deploy` or the Helm chart generated the configuration. */
export function isDeployment({ entry, tls }: ClusterConfig): boolean {
  return entry.publicUrl !== undefined && tls.useNodeCertificate
}

/**
 * Returns the guarantees that this configuration provides while all components are running.
 * @param storeHosts the SeaweedFS machines.
 */
export function plannedVerdicts(config: ClusterConfig, storeHosts?: readonly string[]): Verdict[] {
  const machines = machinesOf(config)
  return evaluateGuarantees({
    'message-copies': { machines, groups: groupsOf(config) },
    'file-copies': filesOf(config, machines, storeHosts),
    backups: { place: backupPlaceOf(config) }
  })
}

/** Describes each guarantee that a change weakens. */
export function weakenings(before: readonly Verdict[], after: readonly Verdict[]): string[] {
  return guaranteeNames.flatMap(name => {
    const [old, next] = [before, after].map(all => all.find(({ promise }) => promise === name))
    if (old?.strength === undefined || next?.strength === undefined) return []
    return next.strength < old.strength ? `now ${old.text}; afterwards ${next.text}` : []
  })
}

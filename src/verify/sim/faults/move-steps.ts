/**
 * The steps of a slot's move to another set, as found in the routing table or in the log of one of
 * the two sets.
 */
export const moveSteps = [
  'begun',
  'import',
  'seal',
  'imported',
  'done',
  'take',
  'leave',
  'forget',
  'settle'
] as const
export type MoveStep = (typeof moveSteps)[number]

/**
 * The group whose leader is killed: that of the source set, of the destination set, or the
 * arbiters.
 */
export const stepVictims = ['source', 'destination', 'arbiter'] as const
export type StepVictim = (typeof stepVictims)[number]

export interface StepKill {
  readonly step: MoveStep
  readonly victim: StepVictim
}

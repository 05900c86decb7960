/** Scaling advice and its execution. */

export type { Advice, ScaleSettings } from '../autoscale/advice.ts'
export { applyStep, needsCommand } from '../autoscale/apply-step.ts'
export { advise } from '../autoscale/measured-load.ts'

/** The interface of autoscaling: measuring the load, advising a step, and applying it. */

export type { Advice, ScaleSettings } from './advice.ts'
export { applyStep, needsCommand } from './apply-step.ts'
export { advise } from './measured-load.ts'

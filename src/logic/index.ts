/** The interface of the logic role, for the process that runs it. */

export { Logic } from './logic.ts'
export { defaultLogicLimits } from './logic-options.ts'

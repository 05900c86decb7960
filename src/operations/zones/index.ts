/** The interface of draining a zone. */

export type { DrainPlan } from './drain-plan.ts'
export { neededError, ZoneOperator } from './zone-operator.ts'

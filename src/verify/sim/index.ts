/** The interface of the deterministic simulation. */

export { traceHeader } from './explain.ts'
export { type Mark, Marks } from './marks.ts'
export { shrink } from './shrink.ts'
export { recordRun, type SimOptions, type SimVerdict, simulate } from './simulate.ts'
export { drawSwarm, type Swarm } from './swarm.ts'

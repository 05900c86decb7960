/** The simulation. */

export { Coverage, type CoveragePoint } from '../sim/coverage-points.ts'
export { traceHeader } from '../sim/explain.ts'
export { shrink } from '../sim/shrink.ts'
export { recordRun, type SimOptions, type SimVerdict, simulate } from '../sim/simulate.ts'
export { drawSwarm, type Swarm } from '../sim/swarm.ts'

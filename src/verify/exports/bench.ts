/** Benchmarks and soak tests. */

export type { BenchOptions, BenchReport, BenchRun } from '../bench/bench.ts'
export { closeBenchClusters } from '../bench/bench-cluster.ts'
export {
  benchMessages,
  benchPopulation,
  type Phase,
  type PopulationOptions,
  phaseNames
} from '../bench/messages-bench.ts'
export { runSoak, type SoakReport } from '../soak/soak.ts'

/** The interface of the benchmarks. */

export type { BenchOptions, BenchReport, BenchRun } from './bench.ts'
export { closeBenchClusters } from './bench-cluster.ts'
export { benchConnections } from './connections/connections-bench.ts'
export { serveIfGenerator } from './connections/generator.ts'
export { benchGroupSizes } from './fan-out/group-sizes-bench.ts'
export { benchGroups } from './fan-out/groups-bench.ts'
export { benchRooms } from './fan-out/rooms-bench.ts'
export {
  benchMessages,
  benchPopulation,
  type Phase,
  type PopulationOptions,
  phaseNames
} from './messages-bench.ts'
export { benchRouter } from './router-bench.ts'

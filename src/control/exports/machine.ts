/** The machine's files, disk faults, CPU counters and `/proc`. */

export {
  type DiskFault,
  diskFaultAt,
  diskFaults,
  diskFaultText,
  diskRemedy,
  faultOf,
  nearestExisting
} from '../config/guarantees/disk-faults.ts'
export {
  type Expiry,
  expiringOf,
  expiryFileName,
  expiryText,
  type GoodBackup,
  type Leftover,
  leftoverKeepMs,
  leftoversIn,
  leftoverWarningMs,
  markLeftover
} from '../config/leftovers.ts'
export {
  busyShareBetween,
  type MachineCpu,
  processCpuMicros,
  readMachineCpu
} from '../config/machine/cpu.ts'
export { descriptorLimit, shareDescriptors } from '../config/machine/descriptors.ts'
export {
  allPids,
  bootId,
  commandLineOf,
  controlGroupOf,
  counterOf,
  isRunning,
  machineTicks,
  pidNamespace,
  type ReadKernel,
  type RunTimes,
  runTimesOf,
  statOf,
  threadsOf
} from '../config/machine/proc.ts'
export { openFile } from '../config/open-file.ts'
export { packagePath } from '../config/package-path.ts'
export { bytesUpTo, editedTextOf, textOf } from '../config/text-of.ts'
export { replaceFile, syncFolder } from '../config/whole-file.ts'

/** The checks of `doctor`. */

export { checkArchiveServer } from '../doctor/archive-verification.ts'
export { deploymentChecks } from '../doctor/deployment-checks.ts'
export { diagnose } from '../doctor/doctor.ts'
export { fail, ok, warn } from '../doctor/finding.ts'
export { machineFaults } from '../doctor/machine-checks.ts'
export { publicReach } from '../doctor/public-checks.ts'

/** The console's server. */

export { startConsole } from '../console/console.ts'
export { LabFiles } from '../console/lab/lab-files.ts'

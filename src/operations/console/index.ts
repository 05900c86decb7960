/** The interface of the server of the web console. */

export { startConsole } from './console.ts'
export { LabFiles } from './lab/lab-files.ts'

/** The interface of the lab, which runs drills from the web console. */

export { runLab } from './lab.ts'

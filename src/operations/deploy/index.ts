/** The interface of generating the files of a deployment. */

export { letsEncrypt, renewCertificate } from './acme.ts'
export { type Deployment, initDeployment, readDeployment, updateDeployment } from './deploy.ts'
export { hostsOf, isHost, pathsOf, type Setup, webServers } from './deploy-folder.ts'
export { webServerBlock } from './nginx.ts'
export {
  chooseProcesses,
  type ProcessLayout,
  type ProcessOptions,
  processLayouts
} from './processes.ts'
export { writeRelayFolder } from './relay-folder.ts'
export { generatedSources } from './revisions.ts'
export { type DataCentre, interleaved } from './sites.ts'
export type { StoreChoice } from './store-choice.ts'
export { clusterFile, setsMax } from './templates.ts'

/** The files of a deployment. */

export { letsEncrypt, renewCertificate } from '../deploy/certificates/acme.ts'
export {
  type Deployment,
  initDeployment,
  readDeployment,
  updateDeployment
} from '../deploy/deploy.ts'
export { hostsOf, isHost, pathsOf, type Setup, webServers } from '../deploy/deploy-folder.ts'
export { webServerBlock } from '../deploy/nginx.ts'
export {
  chooseProcesses,
  furtherPortsNote,
  type ProcessLayout,
  type ProcessOptions,
  processLayouts,
  setsMax
} from '../deploy/processes.ts'
export {
  addRecoveryKey,
  bundleName,
  encryptBundle,
  keepKeyText,
  missingKeyAdvice
} from '../deploy/recovery-key.ts'
export { writeRelayFolder } from '../deploy/relay-folder.ts'
export { generatedSources } from '../deploy/revisions.ts'
export {
  deriveSigningKeys,
  identitiesIn,
  installedSigningKeys,
  installSigningKeys,
  type SigningKey,
  signingKeysFile,
  unsignedAdvice
} from '../deploy/signing-keys.ts'
export { type DataCentre, interleaved } from '../deploy/sites.ts'
export type { StoreChoice } from '../deploy/store-choice.ts'
export { clusterFile, quoted } from '../deploy/templates.ts'
export { unitOf } from '../deploy/units.ts'

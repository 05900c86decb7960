/** The interface of the certificates and the secrets of a cluster. */

export { defaultDays, hostsOf, loadCredential, Pki, type StoredCredential } from './pki.ts'
export { prepareSecrets } from './prepare-secrets.ts'
export {
  hasKeys,
  keyIds,
  nextStep,
  type RotatedKey,
  type RotationStep,
  rotate,
  rotatedKeys,
  rotationSteps
} from './rotation.ts'

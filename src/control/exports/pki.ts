/** The certificates of nodes and operators, and their rotation. */

export { defaultDays, hostsOf, loadCredential, Pki, type StoredCredential } from '../pki/pki.ts'
export { prepareSecrets } from '../pki/prepare-secrets.ts'
export {
  hasKeys,
  keyIds,
  nextStep,
  type RotatedKey,
  type RotationStep,
  rotate,
  rotatedKeys,
  rotationSteps
} from '../pki/rotation.ts'

/** API keys, the checks of credentials, and the permission policy. */

export {
  hasSlot,
  isClosed,
  isClosedTo,
  isSuspended,
  slotSetOf,
  suspendedTenant
} from '../access/access-rules.ts'
export {
  type Creation,
  creationField,
  creationOfStamp,
  creationStates,
  creationsMax,
  findCreation
} from '../access/creations.ts'
export {
  apiOrigin,
  type CredentialRefusal,
  credentialRefusal,
  guestOrigin,
  hasOperatorBan,
  isGuestOrigin,
  isSignedOut,
  issuedGuestOrigin,
  isTokenDisabled,
  keyRefusal,
  noAccountId,
  refusalError,
  requireCredential,
  requireOpen,
  type UserAccess,
  type UserCredential
} from '../access/credentials.ts'
export {
  anyKey,
  isKeyId,
  isLeaked,
  type KeyStamp,
  keyIdOf,
  keyStampOf,
  type LeakedKey,
  leakedKeyField,
  leakedKeysMax,
  noKey
} from '../access/leaked-keys.ts'
export {
  type Action,
  actionRefusal,
  actions,
  allActions,
  allows,
  foldPrefix,
  formerAccess,
  openPolicy,
  type Policy
} from '../access/policy.ts'
export {
  type ApiKey,
  apiKeyField,
  apiKeyLimits,
  apiScopes,
  dialScope,
  handlersScope,
  isAdministrative,
  isScope,
  mayHandle,
  rolesScope,
  scopesOfKey,
  smsScope,
  usualScopes,
  validApiKey
} from '../api-keys.ts'

/** A service's context, budgets, users, devices and event formats. */

export { Budgets } from '../foundation/budgets/budgets.ts'
export {
  type CallWork,
  chargedRequest,
  currentWork,
  uncharged
} from '../foundation/budgets/call-work.ts'
export type { ServiceContext } from '../foundation/context/context.ts'
export type { CreationSource, ShownCreation } from '../foundation/context/creation-source.ts'
export { enabledFeatures } from '../foundation/context/enabled-features.ts'
export { NodeBackend } from '../foundation/context/node-backend.ts'
export { UserCalls } from '../foundation/context/user-calls.ts'
export { UserGateway } from '../foundation/context/user-gateway.ts'
export { type ForwardedProtocol, Forwarder } from '../foundation/devices/forwarder.ts'
export {
  type Batch,
  type ReadReceived,
  readMissed,
  withoutOutdated
} from '../foundation/devices/missed-messages.ts'
export {
  SessionStore,
  type StoredSession,
  sessionSecondsMax
} from '../foundation/devices/stored-session.ts'
export { WaitingMessages } from '../foundation/devices/waiting-messages.ts'
export {
  encodeEvent,
  eventId,
  largestEventBytes,
  messageEvent,
  type PublicEvent,
  parseEventId,
  passesType,
  publicEvent
} from '../foundation/events/event-format.ts'
export {
  collapseKeyOf,
  fittedAlert,
  lifetimeMsOf,
  payloadOf
} from '../foundation/events/push-payload.ts'
export { TenantStore } from '../foundation/tenants/tenant-store.ts'
export { Creations } from '../foundation/users/creations.ts'
export { Deactivations } from '../foundation/users/deactivations.ts'
export { hideWithdrawnGroups } from '../foundation/users/demotion.ts'
export { guestContacts } from '../foundation/users/guest-contacts.ts'
export { Guests } from '../foundation/users/guests.ts'
export { conversationsOf, isTaken } from '../foundation/users/known-users.ts'
export { hasLinkSource } from '../foundation/users/link-sources.ts'
export { currentUid, refuseRetired, retire } from '../foundation/users/retired-uids.ts'
export { copyRevocations, replayRevocations } from '../foundation/users/revocations.ts'

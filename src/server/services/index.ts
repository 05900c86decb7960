/** The interface of the services of a node, for the console and for commands. */

export { hasEffects, type PlannedCall, pathOf } from './api/dispatcher.ts'
export { eventsPath } from './api/http-transport.ts'
export { statusCodes } from './api/problem.ts'
export { ownFieldOf, principalsOf } from './api/user-rules.ts'
export { refuseForeignHosts } from './entry/known-hosts.ts'
export { markerName, type RawStore } from './features/files/file-store.ts'
export { safeName, typeOfName } from './features/files/file-types.ts'
export { FolderStore } from './features/files/folder-store.ts'
export { S3Store } from './features/files/s3-store.ts'
export { mailAddressOf } from './foundation/accounts/link-mail.ts'
export { AuditLog, auditKeepMs, failureText, operatorsOwner } from './foundation/audit/audit-log.ts'
export { bearerOf, type Callers } from './foundation/callers/callers.ts'
export type { Directory } from './foundation/directory/directory.ts'
export { type PublicEvent, publicEvent } from './foundation/events/event-format.ts'
export { type Collection, newestFirst } from './foundation/records/collection.ts'
export { Records } from './foundation/records/records.ts'
export { codedError, failureOf } from './foundation/routes/http-errors.ts'
export { userVerifier } from './foundation/sign-in/sign-in.ts'
export { type EmojiOf, slackEmoji } from './foundation/slack/emoji.ts'
export {
  asFields,
  asList,
  asText,
  cutToBytes,
  type JsonFields,
  slackMessageText
} from './foundation/slack/slack-text.ts'

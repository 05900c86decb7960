/** The types and bodies of messages. */

export {
  attachment,
  attachments,
  fileId,
  fileIdsOf,
  mediaDetails,
  pictureSize
} from '../content/attachments.ts'
export {
  contentHeader,
  type Decoded,
  decodeBody,
  decodeShown,
  type Encoded,
  encodeBody,
  packLimits,
  readableText,
  withoutReferencesFrom,
  workOfDecoding
} from '../content/content.ts'
/** @public The SDK publishes these. */
export type { FieldValue, Thumbnail } from '../content/content-types.ts'
export {
  type Attachment,
  type Body,
  type Content,
  interruptedType,
  type LinkPreview,
  type MediaDetails,
  type MessageType
} from '../content/content-types.ts'
export { checkMessage, messageTypes } from '../content/message-check.ts'
export { sentTypes, textOf, typeName, typeNumbers, typeOf } from '../content/message-types.ts'
export {
  type MessageRef,
  type Scheduled,
  type ScheduleTime,
  scheduleNotices
} from '../content/schedule-types.ts'
export { decodeMessage, encodeMessage, isRecalled, storedAtMs } from '../content/stored-message.ts'
export {
  omitsContent,
  type Summary,
  summaryIn,
  summaryMessage,
  usersConcerned
} from '../content/summary.ts'

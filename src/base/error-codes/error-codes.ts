import { accountErrors } from './account-errors.ts'
import { conversationErrors } from './conversation-errors.ts'
import { directoryErrors } from './directory-errors.ts'
import { featureErrors } from './feature-errors.gen.ts'
import { fileErrors } from './file-errors.ts'
import { groupErrors } from './group-errors.ts'
import { handlerErrors } from './handler-errors.ts'
import { outboundErrors } from './outbound-errors.ts'
import { requestErrors } from './request-errors.ts'
import { roomErrors } from './room-errors.ts'
import { serverErrors } from './server-errors.ts'
import { toolErrors } from './tool-errors.ts'

/** All error codes by name, in the order that the documentation lists them. */
export const errorCodes = {
  ...requestErrors,
  ...groupErrors,
  ...roomErrors,
  ...conversationErrors,
  ...accountErrors,
  ...fileErrors,
  ...directoryErrors,
  ...outboundErrors,
  ...handlerErrors,
  ...featureErrors,
  ...serverErrors,
  ...toolErrors
} as const

export type ErrorCode = keyof typeof errorCodes

const byNumber = new Map<number, ErrorCode>(
  (Object.keys(errorCodes) as ErrorCode[]).map(code => [errorCodes[code].number, code])
)

/** Maps a wire number to its error code. Unknown numbers, as from a newer peer, become INTERNAL. */
export function errorCodeOf(number: number): ErrorCode {
  return byNumber.get(number) ?? 'INTERNAL'
}

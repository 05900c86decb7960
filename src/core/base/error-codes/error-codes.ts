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

/** Every code by name, in the order of the documentation. */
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

/** The code of a number read from a packet; unknown numbers (a newer peer) read as INTERNAL. */
export function errorCodeOf(number: number): ErrorCode {
  return byNumber.get(number) ?? 'INTERNAL'
}

import type { Methods } from '../method.ts'
import { accountMethods } from './account-methods.ts'
import { botMethods } from './bot-methods.ts'
import { callMethods } from './call-methods.ts'
import { conversationMethods } from './conversation-methods.ts'
import { groupMethods } from './group-methods.ts'
import { guestMethods } from './guest-methods.ts'
import { importMethods } from './import-methods.ts'
import { messageMethods } from './message-methods.ts'
import { profileMethods } from './profile-methods.ts'
import { roomMethods } from './room-methods.ts'
import { scheduleMethods } from './schedule-methods.ts'
import { smsMethods } from './sms-methods.ts'
import { statisticsMethods } from './statistics-methods.ts'
import { syncMethods } from './sync-methods.ts'
import { userMethods } from './user-methods.ts'

export const methods: Methods = {
  ...userMethods,
  ...accountMethods,
  ...guestMethods,
  ...messageMethods,
  ...scheduleMethods,
  ...conversationMethods,
  ...syncMethods,
  ...botMethods,
  ...importMethods,
  ...groupMethods,
  ...callMethods,
  ...smsMethods,
  ...statisticsMethods,
  ...profileMethods,
  ...roomMethods
}

import type { DescMethod } from '@bufbuild/protobuf'
import { RingsetError } from '@ringset/base'
import type { MethodName } from '@ringset/net/rpc'
import { groupSession, p2pSession } from '@ringset/protocol'
import type { ConversationFields, Principal, UserRule } from './method.ts'

const both = ['user', 'bot'] as const
const user = ['user'] as const
const bot = ['bot'] as const

type Row = readonly [readonly Principal[], UserRule['ownField'], 'guests too'?]

/** The core methods that users and bots may call. Each row holds the fields of a `UserRule`. */
const rules: { readonly [Name in MethodName]?: Row } = {
  getKey: [both, '', 'guests too'],
  sync: [both, 'uid', 'guests too'],
  request: [both, 'uid'],
  sendMessage: [both, 'from', 'guests too'],
  editMessage: [both, 'from', 'guests too'],
  recallMessage: [both, 'from', 'guests too'],
  addReaction: [both, 'uid', 'guests too'],
  removeReaction: [both, 'uid', 'guests too'],
  listReactors: [both, 'uid', 'guests too'],
  listMessages: [both, 'uid', 'guests too'],
  listConversations: [both, 'uid', 'guests too'],
  updateConversation: [both, 'uid', 'guests too'],
  sendTyping: [both, 'uid', 'guests too'],
  listThreads: [both, 'uid', 'guests too'],
  followThread: [both, 'uid', 'guests too'],
  markRead: [both, 'uid', 'guests too'],
  getFileAddress: [both, '', 'guests too'],
  getGroup: [both, '', 'guests too'],
  listGroupMembers: [both, '', 'guests too'],
  leaveGroup: [both, 'uid', 'guests too'],

  searchMessages: [user, 'uid', 'guests too'],
  createGroup: [user, 'owner'],
  joinGroup: [user, 'uid'],
  listGroupReaders: [user, '', 'guests too'],
  updateGroup: [user, ''],
  addGroupMembers: [user, ''],
  removeGroupMembers: [user, ''],
  declineGroupRequests: [user, ''],
  setGroupRole: [user, ''],
  muteGroupMembers: [user, ''],
  unmuteGroupMembers: [user, ''],
  createGroupInvitation: [user, ''],
  revokeGroupInvitation: [user, ''],
  dissolveGroup: [user, ''],

  // Users access profiles, upload files and export their data only at an entry point.
  exportUser: [[], 'uid'],
  findProfiles: [[], 'uid'],
  updateProfile: [[], 'uid'],
  getProfilePicture: [[], ''],
  getProfiles: [bot, ''],
  createUpload: [bot, 'from']
}

/** The conversations named in a guest's request. Throws FORBIDDEN, BAD_UID, BAD_SESSION. */
export function sessionsOfGuest(
  uid: string,
  method: DescMethod,
  rule: UserRule | undefined,
  request: object
): string[] {
  if (!rule?.admitsGuests) {
    throw new RingsetError('FORBIDDEN', `a guest cannot call ${method.name}`)
  }
  const { to, group, session }: ConversationFields = request
  return [to && p2pSession(uid, to), group && groupSession(group), session].flatMap(
    one => one || []
  )
}

/** Undefined if users and bots cannot call this method of the core. */
export function coreUserRule(name: string): UserRule | undefined {
  const rule = rules[name as MethodName]
  return rule && { principals: rule[0], ownField: rule[1], admitsGuests: rule[2] !== undefined }
}

/** Throws FORBIDDEN and BAD_REQUEST. */
export function checkAsUser(
  uid: string,
  principal: Principal,
  method: DescMethod,
  rule: UserRule | undefined,
  request: object,
  idempotencyKey: string | undefined
): void {
  const field = rule?.ownField
  if (field && Reflect.get(request, field) !== uid) {
    const secret = principal === 'bot' ? 'key' : 'token'
    throw new RingsetError('FORBIDDEN', `with this ${secret}, ${field} must be ${uid}`)
  }
  // Bots may send without a key.
  const hasKey =
    (idempotencyKey ?? Reflect.get(request, 'clientId') ?? Reflect.get(request, 'key')) !==
    undefined
  if (principal === 'user' && method.localName === 'sendMessage' && !hasKey) {
    const text = 'a message needs the header Idempotency-Key, with the same value in each retry'
    throw new RingsetError('BAD_REQUEST', text)
  }
}

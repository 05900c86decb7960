import type { DescMethod } from '@bufbuild/protobuf'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { groupSession, p2pSession } from '@ringset/core/protocol/session.ts'
import type { MethodName } from '@ringset/net/rpc/api-calls.ts'
import type { ConversationFields, Principal, UserRule } from './method.ts'

const both = ['user', 'bot'] as const
const user = ['user'] as const
const bot = ['bot'] as const

/** The core methods that users and bots may call. They act as that user (`Call.actor`). */
const rules: {
  readonly [Name in MethodName]?: readonly [readonly Principal[], UserRule['ownField']]
} = {
  getKey: [both, ''],
  sync: [both, 'uid'],
  request: [both, 'uid'],
  sendMessage: [both, 'from'],
  editMessage: [both, 'from'],
  recallMessage: [both, 'from'],
  addReaction: [both, 'uid'],
  removeReaction: [both, 'uid'],
  listReactors: [both, 'uid'],
  listMessages: [both, 'uid'],
  listConversations: [both, 'uid'],
  updateConversation: [both, 'uid'],
  sendTyping: [both, 'uid'],
  listThreads: [both, 'uid'],
  followThread: [both, 'uid'],
  markRead: [both, 'uid'],
  getFileAddress: [both, ''],
  getGroup: [both, ''],
  listGroupMembers: [both, ''],
  leaveGroup: [both, 'uid'],

  searchMessages: [user, 'uid'],
  createGroup: [user, 'owner'],
  joinGroup: [user, 'uid'],
  listGroupReaders: [user, ''],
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

  // Users access profiles and upload files only at an entry point.
  findProfiles: [[], 'uid'],
  updateProfile: [[], 'uid'],
  getProfilePicture: [[], ''],
  getProfiles: [bot, ''],
  createUpload: [bot, 'from']
}

/** The methods that guests may call too: see `UserRule.admitsGuests`. */
const ofGuests: ReadonlySet<string> = new Set<MethodName>([
  'getKey',
  'sync',
  'sendMessage',
  'editMessage',
  'recallMessage',
  'addReaction',
  'removeReaction',
  'listReactors',
  'listMessages',
  'listConversations',
  'updateConversation',
  'sendTyping',
  'listThreads',
  'followThread',
  'markRead',
  'getFileAddress',
  'searchMessages',
  'getGroup',
  'listGroupMembers',
  'listGroupReaders',
  'leaveGroup'
])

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
  return rule && { principals: rule[0], ownField: rule[1], admitsGuests: ofGuests.has(name) }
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

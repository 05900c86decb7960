/* A request for each method of the server API. Each is measured over HTTP and over gRPC. */

import type { ApiCalls, MethodName } from '@ringset/net/rpc'
import { groupSession, p2pSession } from '@ringset/protocol'
import { type Excuse, measuredIn, needs, type Operation, repeated } from './operation.ts'
import { general as group, people, sentence, team, member as uid, words } from './shapes.ts'
import type { World } from './world.ts'

interface Given {
  /** A name that is new in this call, and the same in the call that prepares it. */
  readonly name: string
  readonly text: string
  /** A message somewhere in the history of `general`. */
  readonly old: number
  /** From the response to the preparing call. */
  readonly msgid: number
  readonly id: string
  readonly code: string
}

type Request<Name extends MethodName> = (given: Given) => Parameters<ApiCalls[Name]>[0]
/** A request, alone or after the method whose effect it needs. */
type Entry<Name extends MethodName> = Request<Name> | readonly [MethodName, Request<Name>] | Excuse

const none = () => ({})
const ofMember = () => ({ uid })
const inGeneral = () => ({ uid, group })
const ofNewUser = ({ name }: Given) => ({ uid: name })
const ofNewGroup = ({ name }: Given) => ({ group: name })
const ofBot = ({ name }: Given) => ({ uid: `${name}:bot` })
const newMember = ({ name }: Given) => ({ group, uids: [name] })
const reaction = ({ msgid }: Given) => ({ uid, group, msgid, emoji: '👍' })
const later = ({ text }: Given) => ({ text, atMs: Date.now() + 86_400_000 })
const file = { name: 'a.txt', type: 'text/plain', sizeBytes: 1 }

export const apiMethods: { readonly [Name in MethodName]: Entry<Name> } = {
  getKey: none,
  issueToken: ofMember,
  sendMessage: ({ text }) => ({ from: uid, group, text }),
  sendMessages: measuredIn('send in bulk to one conversation'),
  editMessage: ['sendMessage', ({ msgid, text }) => ({ from: uid, group, msgid, text })],
  recallMessage: ['sendMessage', ({ msgid }) => ({ from: uid, group, msgid })],
  addReaction: ['sendMessage', reaction],
  removeReaction: ['addReaction', reaction],
  listReactors: ['addReaction', reaction],
  listThreads: ofMember,
  listMessages: ({ old }) => ({ uid, group, beforeMsgid: old, limit: 50 }),
  getFileAddress: measuredIn('download a file'),
  listConversations: () => ({ uid, limit: 50 }),
  updateConversation: ({ old }) => ({ uid, group, settings: { pinned: old % 2 === 0 } }),
  sendTyping: () => ({ uid, group, typing: true }),
  markRead: ['sendMessage', ({ msgid }) => ({ uid: 'u1', group, msgid })],
  followThread: ['sendMessage', ({ msgid }) => ({ uid, group, thread: msgid, following: true })],
  scheduleMessage: given => ({ from: given.name, to: uid, ...later(given) }),
  createReminder: given => ({ uid: given.name, ...later(given) }),
  listScheduled: ['createReminder', ofNewUser],
  updateScheduled: ['createReminder', ({ name, id, text }) => ({ uid: name, id, text })],
  cancelScheduled: ['createReminder', ({ name, id }) => ({ uid: name, id })],
  sync: measuredIn('new device, team'),
  request: needs('a handler'),
  searchMessages: () => ({ uid, words: words.common }),
  getUsers: () => ({ uids: people }),
  listUsers: none,
  checkUser: ofMember,
  getProfiles: () => ({ uids: people.slice(0, 50) }),
  findProfiles: ['updateProfile', ({ name }) => ({ uid, text: name })],
  updateProfile: ({ name }) => ({ uid: name, name }),
  kickUser: ofNewUser,
  signOutUser: ofNewUser,
  banUser: ofNewUser,
  unbanUser: ['banUser', ofNewUser],
  deactivateUser: ['inviteAccount', ofNewUser],
  reactivateUser: ['deactivateUser', ofNewUser],
  exportUser: measuredIn('export, team'),
  eraseUser: measuredIn('erase 50 users with one message each'),
  getErasure: ofMember,
  inviteAccount: ofNewUser,
  resetAccount: needs('an account that has a password'),
  setAccountRole: ['inviteAccount', ({ name }) => ({ uid: name, role: 'viewer' })],
  createTeamLink: () => ({ limit: 1 }),
  listTeamLinks: none,
  revokeTeamLink: ['createTeamLink', ({ id }) => ({ id })],
  listAccounts: none,
  listInvitations: none,
  revokeInvitation: ['inviteAccount', ({ name }) => ({ uid: name })],
  inviteGuest: ({ name }) => ({ uid: name, groups: [group] }),
  listGuests: none,
  updateGuest: ['inviteGuest', ({ name }) => ({ uid: name, untilMs: 0 })],
  demoteMember: ['inviteAccount', ({ name }) => ({ uid: name, groups: [group] })],
  promoteGuest: ['inviteGuest', ofNewUser],
  createBot: ofBot,
  updateBot: ['createBot', given => ({ ...ofBot(given), newKey: true })],
  deleteBot: ['createBot', ofBot],
  listBots: none,
  setBotCommands: ['createBot', given => ({ ...ofBot(given), commands: [] })],
  streamMessage: [
    'createBot',
    ({ name, text }) => ({ from: `${name}:bot`, to: 'u1', id: name, index: 0, text, last: true })
  ],
  createUpload: ({ name }) => ({ from: name, to: uid, ...file }),
  importUsers: ({ name }) => ({ source: 'width', users: [{ id: name, name }] as never }),
  importConversation: ({ name }) => ({ source: 'width', id: name, name, members: ['u1', 'u2'] }),
  importMessages: measuredIn('import'),
  createGroup: ({ name }) => ({ group: name, owner: name, members: people.slice(170) }),
  getGroup: () => ({ group }),
  listGroups: none,
  listGroupMembers: () => ({ group }),
  listGroupReaders: ({ old }) => ({ group: 'team0', msgid: old >> 4 }),
  updateGroup: ({ name }) => ({ group, settings: { title: name } }),
  addGroupMembers: newMember,
  removeGroupMembers: ['addGroupMembers', newMember],
  declineGroupRequests: newMember,
  joinGroup: [
    'createGroupInvitation',
    ({ name, code }) => ({ group: name, uid: 'u1', invitation: code })
  ],
  leaveGroup: ['addGroupMembers', ({ name }) => ({ group, uid: name })],
  setGroupRole: ['addGroupMembers', given => ({ ...newMember(given), role: 'admin' })],
  muteGroupMembers: ['addGroupMembers', newMember],
  unmuteGroupMembers: ['muteGroupMembers', newMember],
  createGroupInvitation: ['createGroup', ofNewGroup],
  revokeGroupInvitation: ['createGroupInvitation', ofNewGroup],
  dissolveGroup: ['createGroup', ofNewGroup],
  listCalls: none,
  getCallServers: none,
  endCall: needs('a call'),
  dialConference: needs('a SIP trunk'),
  getStatistics: none,
  sendSms: needs('an SMS provider'),
  sendRoomMessage: ({ text }) => ({ room: 'lobby', from: uid, text }),
  getRoom: () => ({ room: 'lobby' }),
  updateRoom: ({ name }) => ({ room: 'lobby', ban: [name] }),
  getProfilePicture: ofMember,
  updatePrivacy: ({ name }) => ({ uid: name, notify: 'mentions' }),
  updateRetention: inGeneral,
  pinMessage: ['sendMessage', ({ msgid }) => ({ uid, group, msgid, pinned: false })],
  listPins: inGeneral,
  saveMessage: ({ old }) => ({ uid, group, msgid: old, isSaved: true }),
  listSaved: ofMember,
  listMentions: ofMember,
  findGroups: () => ({ uid, text: 'team' }),
  findGroupsWithGuests: () => ({ uid, groups: [group] }),
  addPreview: needs('a web site'),
  getQuietHours: ofMember,
  setQuietHours: ({ name }) => ({
    uid: name,
    hours: { from: '22:00', to: '07:00', timeZone: 'UTC', days: [] }
  }),
  getPushKey: ofMember,
  subscribePush: needs('a push service'),
  unsubscribePush: ({ name }) => ({ uid, deviceId: name }),
  listPushDevices: ofMember,
  testPush: ofNewUser,
  listStreams: () => ({ uid, session: p2pSession(uid, 'u1') }),
  listCommands: () => ({ uid, session: groupSession(group) }),
  listWebhooks: ['createWebhook', ({ name }) => ({ uid: name, group: name })],
  createWebhook: ['createGroup', ({ name }) => ({ uid: name, group: name, name })],
  removeWebhook: ['createWebhook', ({ name, id }) => ({ uid: name, group: name, id })]
}

/** Makes the calls that a method needs first, and returns its own call. */
async function prepareCall(world: World, api: ApiCalls, method: MethodName, given: Given) {
  const entry = apiMethods[method] as Exclude<Entry<MethodName>, Excuse>
  const [earlier, requestOf] = typeof entry === 'function' ? [undefined, entry] : entry
  if (earlier)
    Object.assign(given, await (await prepareCall(world, api, earlier, given))(), {
      name: given.name
    })
  const request = requestOf(given)
  return (): Promise<object> => api[method](request as never)
}

export const apiOperations: Operation[] = Object.entries(apiMethods)
  .filter(([, entry]) => !('excuse' in entry))
  .flatMap(([method]) =>
    (['HTTP', 'gRPC'] as const).map(via =>
      repeated(method, via, async (world, name) => {
        const old = 100 + world.random.below((await world.once(team)).inGeneral - 100)
        const given = { name, text: sentence(world), old, msgid: 0, id: '', code: '' }
        return prepareCall(world, world.api[via], method as MethodName, given)
      })
    )
  )

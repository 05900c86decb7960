/*
 * A call for each method of the user SDK, of `LogicClient` and of the Python client. A call that
 * does the work of a server API method has that method's name in the report.
 */

import type { MethodName } from '@ringset/net/rpc'
import { groupSession, p2pSession } from '@ringset/protocol'
import type { LogicClient } from '@ringset/sdk/backend'
import type { BasicClient } from '@ringset/sdk/client'
import {
  type Excuse,
  type Interface,
  local,
  measuredIn,
  needs,
  type Operation,
  repeated
} from './operation.ts'
import { general as group, people, sentence, team, member as uid, words } from './shapes.ts'
import type { World } from './world.ts'

interface Given {
  /** A name that is new in this call. */
  readonly name: string
  readonly text: string
  /** A message somewhere in the history of `general`, and a new one of the measured user. */
  readonly old: number
  readonly msgid: number
}

type Call<Client> = (client: Client, given: Given) => unknown
/** A call, alone or after the server API method that does the same. */
type Entry<Client> = Call<Client> | readonly [MethodName, Call<Client>] | Excuse
type Table<Client> = {
  readonly [Name in keyof Client & string as Client[Name] extends (...given: never) => unknown
    ? Name
    : never]: Entry<Client>
}

const to = { group }
const session = groupSession(group)
const emoji = '👍'

export const sdkMethods: Table<BasicClient> = {
  connect: measuredIn('new device, team'),
  reconnect: measuredIn('reconnect, team'),
  messages: measuredIn('catch up on 10,000 messages'),
  sendAll: measuredIn('send in bulk to one conversation'),
  request: needs('a handler'),
  on: local,
  discard: local,
  countUnsent: local,
  stored: local,
  markRead: local,
  close: local,
  forget: local,
  sendSignal: local,
  watchPresence: local,
  send: ['sendMessage', (client, { text }) => client.send(to, text)],
  history: ['listMessages', (client, { old }) => client.history(to, { before: old, limit: 50 })],
  conversations: ['listConversations', client => client.conversations({ limit: 50 })],
  flushReads: [
    'markRead',
    (client, { msgid }) => client.markRead(to, msgid) ?? client.flushReads()
  ],
  room: (client, { name }) => during(client.room(name), room => room.join(), 'leave'),
  showPresence: (client, { old }) => client.showPresence(old % 2 === 0),
  inbox: client => during(client.inbox(), live => live.open(), 'close'),
  conversation: client => during(client.conversation(to), live => live.open(), 'close'),
  thread: (client, { old }) => during(client.thread(to, old), live => live.open(), 'close'),
  threadHistory: (client, { old }) => client.threadHistory(to, old),
  markThreadRead: (client, { old }) => client.markThreadRead(to, old, old),
  threads: ['listThreads', client => client.threads()],
  follow: ['followThread', (client, { msgid }) => client.follow(to, msgid)],
  mentions: ['listMentions', client => client.mentions()],
  group: ['getGroup', client => client.group(group).info()],
  edit: ['editMessage', (client, { msgid, text }) => client.edit(to, msgid, text)],
  recall: ['recallMessage', (client, { msgid }) => client.recall(to, msgid)],
  react: ['addReaction', (client, { msgid }) => client.react(to, msgid, emoji)],
  unreact: ['removeReaction', (client, { msgid }) => client.unreact(to, msgid, emoji)],
  reactors: ['listReactors', (client, { msgid }) => client.reactors(to, msgid, emoji)],
  pin: (client, { msgid }) => client.pin(to, msgid).then(() => client.unpin(to, msgid)),
  unpin: ['pinMessage', (client, { msgid }) => client.unpin(to, msgid)],
  pinned: ['listPins', client => client.pinned(to)],
  search: ['searchMessages', client => client.search(words.common)],
  updateSettings: [
    'updateConversation',
    (client, { old }) => client.updateSettings(to, { pinned: old % 2 === 0 })
  ],
  notifyLevel: client => client.notifyLevel(),
  setNotifyLevel: (client, { old }) => client.setNotifyLevel(old % 2 ? 'all' : 'mentions'),
  markConversationRead: client => client.markConversationRead(to),
  markAllRead: client => client.markAllRead(),
  clear: client => client.clear({ to: 'u199' }),
  retention: ['updateRetention', client => client.retention(to)],
  setRetention: (client, { old }) => client.setRetention({ to: 'u1' }, { maxCount: 1e6 + old }),
  storage: client => client.storage(),
  accept: client => client.accept({ to: 'u1' }),
  block: (client, { name }) => client.block(name),
  unblock: (client, { name }) => client.unblock(name),
  blocked: client => client.blocked(),
  privacy: client => client.privacy(),
  updatePrivacy: client => client.updatePrivacy({})
}

export const backendMethods: Table<LogicClient> = {
  appendAll: measuredIn('send in bulk to one conversation'),
  exportUser: measuredIn('export, team'),
  eraseUser: measuredIn('erase 50 users with one message each'),
  serve: needs('a handler'),
  ready: local,
  route: local,
  tenants: local,
  on: local,
  close: local,
  append: ['sendMessage', (logic, { text }) => logic.append({ uid, group, body: text })],
  edit: ['editMessage', (logic, { msgid, text }) => logic.edit({ uid, group, msgid, body: text })],
  recall: ['recallMessage', (logic, { msgid }) => logic.recall({ uid, group, msgid })],
  react: ['addReaction', (logic, { msgid }) => logic.react({ uid, group, msgid, emoji })],
  unreact: ['removeReaction', (logic, { msgid }) => logic.unreact({ uid, group, msgid, emoji })],
  group: ['getGroup', logic => logic.group(group).info()],
  retention: ['updateRetention', logic => logic.retention(session)],
  setRetention: (logic, { old }) =>
    logic.setRetention(p2pSession(uid, 'u1'), { maxCount: 1e6 + old }),
  storage: logic => logic.storage(uid),
  latest: logic => logic.latest([session]),
  lookup: ['getUsers', logic => logic.lookup(people)],
  kick: ['kickUser', (logic, { name }) => logic.kick(name)],
  signOut: ['signOutUser', (logic, { name }) => logic.signOut(name)],
  ban: ['banUser', (logic, { name }) => logic.ban(name)],
  unban: ['unbanUser', (logic, { name }) => logic.unban(name)],
  changeUser: (logic, { name }) => logic.changeUser(name, 'kick'),
  history: (logic, { old }) => logic.history(uid, to, old, 50),
  historyBefore: ['listMessages', (logic, { old }) => logic.historyBefore(uid, to, old, 50)],
  search: ['searchMessages', logic => logic.search(uid, words.common)],
  erasure: ['getErasure', logic => logic.erasure(uid)],
  publish: [
    'sendRoomMessage',
    (logic, { text }) => logic.publish({ room: 'lobby', uid, body: text })
  ],
  configureRoom: ['updateRoom', (logic, { name }) => logic.configureRoom('lobby', { ban: [name] })],
  roomInfo: ['getRoom', logic => logic.roomInfo('lobby')],
  sequence: logic => logic.sequence('orders')
}

/** A test compares the keys with client.py. */
export const pythonMethods: Readonly<Record<string, Entry<World>>> = {
  serve: needs('a handler'),
  ready: local,
  route: local,
  close: local,
  append: [
    'sendMessage',
    (world, { text }) => world.python(`await logic.append("${uid}", "${session}", "${text}")`)
  ],
  latest: world => world.python(`await logic.latest(["${session}"])`),
  lookup: ['getUsers', world => world.python(`len(await logic.lookup(${JSON.stringify(people)}))`)],
  sequence: world => world.python('len(await logic.sequence("orders"))')
}

/** The commands that people run most. The others call the server API. */
const commands: Readonly<Record<string, Entry<World>>> = {
  send: [
    'sendMessage',
    (world, { text }) => world.cli('send', '--as', uid, '--group', group, text)
  ],
  history: ['listMessages', world => world.cli('chat', 'history', '--as', uid, '--group', group)],
  search: ['searchMessages', world => world.cli('chat', 'search', '--as', uid, words.common)],
  members: ['listGroupMembers', world => world.cli('group', 'members', group)],
  status: world => world.cli('status')
}

async function during<End extends string, T extends Record<End, () => void>>(
  subject: T,
  begin: (subject: T) => Promise<void>,
  end: End
): Promise<void> {
  await begin(subject)
  subject[end]()
}

async function memberDevice(world: World): Promise<BasicClient> {
  const client = await world.device(uid)
  world.defer(() => client.close())
  return client
}

function operationsOf<Client>(
  via: Interface,
  table: Readonly<Record<string, Entry<Client>>>,
  clientOf: (world: World) => Client | Promise<Client>
): Operation[] {
  return Object.entries(table).flatMap(([method, entry]) => {
    if ('excuse' in entry) return []
    const [operation, call] = typeof entry === 'function' ? [method, entry] : entry
    return repeated(operation, via, async (world, name) => {
      const old = 100 + world.random.below((await world.once(team)).inGeneral - 100)
      const { msgid } = await world.logic.append({ uid, group, body: sentence(world) })
      const client = await clientOf(world)
      return () => call(client, { name, text: sentence(world), old, msgid })
    })
  })
}

export const clientOperations: Operation[] = [
  ...operationsOf('LogicClient', backendMethods, world => world.logic),
  ...operationsOf('SDK', sdkMethods, world => world.once(memberDevice)),
  ...operationsOf('Python', pythonMethods, world => world),
  ...operationsOf('CLI', commands, world => world)
]

/*
 * Makes the requests of an operation from its shape. The tables below say which real name or id
 * each field takes. Any other field fails the test, unless a method's declaration describes it.
 */

import { p2pSession, wholeShare } from '@ringset/protocol'
import { fieldsWith } from '@ringset/services/api'
import { groupActions } from '../../../src/protocol/packets/group-layouts.ts'
import type { Shape } from '../costs/shapes.ts'
import { featureCoverage } from '../feature-coverage.ts'
import { type DeclaredMethod, declaredMethods } from '../method-examples.ts'
import { commonEmoji, commonWord, spareGuest, victimDevice, victimLeg } from './fill.ts'
import type { Operation } from './operations.ts'
import type { Place } from './rules.ts'
import type { Scene, Values } from './scene.ts'
import { type Caller, friend, victim, victimBot } from './world.ts'

/** A conversation in which the caller has all permissions. */
export const ownSession = ({ uid }: Caller): string => p2pSession(uid || victim, uid || victim)

/** All additional events of `Sync`. */
export const syncIncludes = ['conversations', 'typing', 'presence', 'profiles']

let lastNumber = Date.now()
const unique: Values = () => [++lastNumber]
const always =
  (...values: unknown[]): Values =>
  () =>
    values
const optional =
  (values: Values): Values =>
  scene => [undefined, ...values(scene)]
const named: Values = ({ place }) => [place.name]
const msgids: Values = ({ place }) => place.targets.map(({ msgid }) => msgid)
const actor: Values = ({ uid }) => [uid]
const text: Values = ({ text }) => [text]
const fileOf = ({ targets }: Place) => ({
  id: targets[0]!.fileId,
  name: 'a',
  type: 'text/plain',
  sizeBytes: 8
})

/** By the name of the field, or by `operation.field`, which has precedence. */
const values: Readonly<Record<string, Values>> = {
  uid: actor,
  from: actor,
  owner: actor,
  user: always(victim),
  uids: always([victim, friend], [friend]),
  members: always([friend]),
  group: named,
  groups: ({ place }) => [[place.name]],
  room: named,
  session: ({ session }) => [session],
  place: ({ session }) => [session],
  sessions: ({ session }) => [[session]],
  'CONVERSATIONS.sessions': optional(({ session }) => [[session]]),
  cursors: ({ session }) => [[{ session, msgid: 0 }]],
  to: always(undefined),
  msgid: msgids,
  root: msgids,
  thread: optional(msgids),
  replyTo: optional(msgids),
  emoji: always(commonEmoji),
  words: always(commonWord),
  handle: optional(always('vera', 'vera@acme', 'acme.vera')),
  text,
  body: ({ text }) => [Buffer.from(text)],
  content: optional(({ place, text }) => [
    { text, files: [fileOf(place)] },
    { text, replyTo: place.targets[0]!.msgid, thread: place.targets[0]!.msgid }
  ]),
  'SendMessages.messages': ({ uid, session, text }) => [[{ from: uid, session, text }]],
  'UpdateConversation.settings': always({ pinned: true }),
  settings: ({ text }) => [{ title: text }],
  device: always('laptop'),
  deviceId: always(victimDevice),
  leg: always(victimLeg),
  id: ({ place }) => place.targets.map(({ fileId }) => fileId),
  limit: always(50),
  pageSize: always(undefined),
  waitSeconds: always(0),
  include: optional(always(syncIncludes)),
  watch: always([victim, friend]),
  watchGroups: ({ place }) => [[place.name]],
  'WATCH.groups': optional(({ session }) => [[session]]),
  'CONVERSATIONS.inbox': optional(always({ prefix: '', tenantPrefix: '', unreadOnly: false })),
  'READ_BY.withCursors': optional(always(true)),
  'ListGroupReaders.msgid': optional(msgids),
  withTotals: optional(always(true)),
  'Sync.shown': ({ session }) => [[session]],
  clientMsgId: unique,
  nonce: unique,
  type: always('text/plain'),
  name: always('a'),
  media: always({ isMuted: false, video: 'off', feed: 0 }),
  exact: always(true),
  source: always('slack'),
  atMs: ({ world }) => [world.clock.wallMs() + 86_400_000],
  about: optional(({ place, session }) => [{ session, msgid: place.targets[0]!.msgid }]),

  'SEND.type': always(0),
  'SEND.order': always(undefined),
  'ROOM_SEND.type': always(0),
  'ROOM_JOIN.after': always(0),
  'PING.position': always(undefined),
  'PING.share': always(wholeShare),
  'PUSH_ACK.cursors': ({ session }) => [[{ session, msgid: 1 }]],
  'HISTORY.from': always(1),
  'SIGNAL.name': ({ text }) => [text],
  'THREAD.msgid': always(0),
  'THREAD.backward': always(false),
  'THREADS.session': ({ session }) => [session, ''],
  'SEARCH.session': ({ session }) => [session, ''],
  'SEARCH.prefix': always(undefined),
  'SEARCH.from': optional(always(friend)),
  'SEARCH.hasFiles': optional(always(true)),
  'SEARCH_OPEN.from': optional(always(friend)),
  'SEARCH_OPEN.hasFiles': optional(always(true)),
  'SEARCH_OPEN.isRequired': optional(always(true)),
  'RETENTION.policy': optional(always({ maxAgeMs: 86_400_000, maxCount: 0 })),
  'GROUP_MEMBERS.filter': optional(always({ prefix: 'acme.z', uids: [], only: 'all' })),
  'GROUP_MEMBERS.enough': always(undefined),
  'GROUP_CHANGE.id': unique,
  'GROUP_CHANGE.trial': always(undefined),
  'GROUP_CHANGE.extras': optional(({ uid }) => [{ labels: ['a'], add: [uid], remove: [] }]),
  'UpdateGroup.add': optional(({ uid }) => [[uid]]),
  'UpdateGroup.remove': always(undefined),
  labels: always(undefined),
  label: optional(always(commonWord)),
  'GROUP_CHANGE.change': ({ uid, text }) =>
    groupActions.map(action => ({
      action,
      uids: ['add', 'role'].includes(action) ? [uid] : action === 'remove' ? [friend] : [],
      settings: ['create', 'update'].includes(action) ? { title: text } : {},
      role: action === 'role' ? 'admin' : 'member',
      untilMs: 0,
      invite: ''
    })),
  'REQUEST.name': always('orders.get'),
  'REQUEST.id': () => [`${++lastNumber}`],
  'REQUEST.timeoutMs': always(1),
  'Request.timeoutMs': always(1),
  'TOKEN.token': ({ world, caller }) => [caller.uid && world.token(caller.uid)],

  'POST /v1/login.room': always(undefined),
  'FindGroups.text': optional(always(commonWord)),
  'POST /v1/update-profile.name': text,
  'POST /v1/files.name': text,
  'POST /v1/files/{id}/copies.to': ({ caller }) => [ownSession(caller)],
  'POST /v1/second-factor/remove.id': always('totp'),
  'AddPreview.link': always('https://example.org/'),
  'DELETE /v1/devices/{id}.id': ({ world }) => [world.ids.signIn],
  'POST /v1/admin/invite-account.uid': always(victim),
  'POST /v1/admin/invite-guest.uid': always(victim),
  'POST /v1/admin/revoke-invitation.uid': always(victim),
  'POST /v1/admin/revoke-team-link.id': ({ world }) => [world.ids.teamLink],
  ...Object.fromEntries(
    ['answer', 'decline', 'leave', 'sync', 'media'].map((route): [string, Values] => [
      `POST /v1/calls/${route}.id`,
      ({ place }) => [place.callId]
    ])
  ),
  'POST /v1/schedule-message.id': () => [`${++lastNumber}`],
  'POST /v1/create-reminder.id': () => [`${++lastNumber}`],
  'POST /v1/update-scheduled.id': ({ world }) => [world.ids.changed],
  'POST /v1/cancel-scheduled.id': ({ world }) => [world.ids.cancelled],
  'GET /console/api/user.name': always(victim),
  'GET /console/api/group.name': named,
  'GET /console/api/group-members.name': ({ place }) => [`group=${place.name}`],

  'SearchMessages.session': ({ session }) => [session, undefined],
  'SearchMessages.from': optional(always(friend)),
  'ListMessages.afterMsgid': optional(always(0)),
  'FollowThread.thread': msgids,
  'FindProfiles.text': optional(always('vera')),
  'UpdateProfile.handle': always(undefined),
  'ListGroupMembers.uids': always(undefined),
  'AddGroupMembers.uids': ({ uid }) => [[uid]],
  'StreamMessage.from': ({ caller }) => [caller.relation === 'bot' ? caller.uid : victimBot],
  'StreamMessage.id': () => [`${++lastNumber}`],
  'InviteAccount.uid': always('acme.new'),
  'InviteGuest.uid': always('acme.new-guest'),
  'UpdateGuest.groups': always([]),
  'UpdateGuest.uid': always(spareGuest),
  'DemoteMember.uid': always(spareGuest),
  'PromoteGuest.uid': always(spareGuest),
  'RevokeInvitation.uid': always('acme.new'),
  removedGroups: always([]),
  tenant: optional(always('acme')),
  'RevokeTeamLink.id': ({ world }) => [world.ids.teamLink],
  prefix: optional(always('acme.')),
  ...Object.fromEntries(
    [...(await featureCoverage()).values()].flatMap(({ requestValues = {} }) =>
      Object.entries(requestValues)
    )
  )
}

/** These fields do not refer to other users' data. They get a plain value if they are required. */
const plainFields = new Set(
  `after afterMsgid beforeMsgid pageToken since sinceMs beforeMs skip enough version changes readTo
  intervalMs fromNewest periodic mode data visible patch firstMessage following notice hasFiles only
  ttlSeconds role untilMs expiresAtMs keep readOnly ban unban status picture isListed email phone
  secondFactors webhookUrl newKey commands index last idleSeconds sizeBytes users dryRun title
  description open archived former firstPosition lastPosition messageCount skipped schemes
  sdkVersion environment rotates deviceKey deviceName ifNew isSaved hours link url download hasVideo
  number hasEncoder hasFailed pieces received action generation feed sdp showsText type
  disposition expires reader deviceClass poller passive typing clientId knownChecksum
  deferred localTime timeZone ringSeconds maxDurationSeconds days until format allowPartial
  clearLabels ifVersion adopt quotaBytes retention digest unreadOnly pinned policy groupAdds notify`.split(
    /\s+/
  )
)

/** The holder of such a secret is not an outsider, so the requests have a wrong one or none. */
const secretFields = new Set(
  `invite invitation code ticket attempt renewal password current credential signature key
  secret`.split(/\s+/)
)

/** A request has at most one of these fields, in this order of preference. */
const alternatives = [
  ['session', 'group', 'to'],
  ['text', 'content', 'data'],
  ['text', 'handle']
]

function plainValue(shape: Shape): unknown {
  if (shape.type === 'list') return []
  if (shape.type === 'json') return {}
  if (shape.type === 'object') {
    return Object.fromEntries(shape.required.map(name => [name, plainValue(shape.fields[name]!)]))
  }
  return shape.plain ?? (shape.type === 'number' ? 1 : 'a'.repeat(16))
}

const fieldsOf = ({ shape }: Operation): [string, Shape][] =>
  shape.type === 'object' ? Object.entries(shape.fields) : []

/** `POST /v1/find-profiles` serves `FindProfiles`, and shares its values. */
const methodOf = (name: string): string =>
  name.replaceAll(/(?:^POST \/v1\/|-)(\w)/g, (_, letter) => letter.toUpperCase())

/** By the role that a method declares for a field. */
const valuesByRole: Readonly<Record<string, Values>> = {
  actor,
  client: actor,
  subject: actor,
  user: always(victim),
  target: always(victim),
  restricted: always(victim),
  peer: always(victim),
  group: named,
  name: named,
  session: ({ session }) => [session]
}

const declarationOf = ({ name }: Operation): DeclaredMethod | undefined =>
  declaredMethods.find(
    method => methodOf(`-${method.name}`) === methodOf(name.replace('/admin', ''))
  )

/** A method's new field needs no rule here: it follows its role, or else the method's example. */
function declaredValues(operation: Operation, field: string): Values | undefined {
  const method = declarationOf(operation)
  if (method === undefined || plainFields.has(field) || secretFields.has(field)) return undefined
  const role: unknown = Reflect.get(method.names, field)
  // A function finds names inside a value, which only a rule can put there.
  if (typeof role === 'function') return undefined
  const byRole = valuesByRole[`${role}`]
  const isList = fieldsOf(operation).some(([name, { type }]) => name === field && type === 'list')
  if (byRole) return scene => byRole(scene).map(value => (isList ? [value] : value))
  return ({ uid, place, session, text }) => {
    const { msgid, fileId: id } = place.targets[0]!
    const names = { uid, peer: friend, group: place.name, name: 'acme.new', bot: victimBot }
    const given = { ...names, session, text, msgid, old: msgid, id, code: '' }
    return [Reflect.get(method.example.request(given), field)]
  }
}

const valuesOf = (operation: Operation, field: string): Values | undefined =>
  values[`${operation.name}.${field}`] ??
  values[`${methodOf(operation.name)}.${field}`] ??
  values[field] ??
  declaredValues(operation, field)

/** The fields for which this file has no rule, as `operation.field`. */
export function unknownFields(operation: Operation): string[] {
  return fieldsOf(operation)
    .filter(([field]) => !valuesOf(operation, field))
    .filter(([field]) => !plainFields.has(field) && !secretFields.has(field))
    .map(([field]) => `${operation.name}.${field}`)
}

/** Whether an operation can succeed only with a secret that the outsiders lack. */
export const needsSecret = ({ shape }: Operation): boolean =>
  shape.type === 'object' && shape.required.some(field => secretFields.has(field))

/** Whether the requests of an operation differ from place to place. */
export const isAboutPlace = (operation: Operation): boolean =>
  fieldsOf(operation).some(([field]) =>
    /^(groups?|room|sessions?|place|cursors|messages|about)$/.test(field)
  ) || fieldsWith(declarationOf(operation)?.names ?? {}, ['group', 'session']).length > 0

/** The plain request, and one for each additional value of a field. */
export function requestsOf(operation: Operation, scene: Scene): Record<string, unknown>[] {
  const { shape } = operation
  const plain: Record<string, unknown> = {}
  const variations: [string, unknown][] = []
  const fields = fieldsOf(operation)
  for (const [field, fieldShape] of fields) {
    const isRequired = shape.type === 'object' && shape.required.includes(field)
    const given = valuesOf(operation, field)?.(scene)
    const [first, ...others] = given ?? []
    // A sample packet has all its fields, including the optional ones.
    const isOmitted = !isRequired || (given !== undefined && operation.family === 'packet')
    plain[field] = first ?? (isOmitted ? undefined : (others.shift() ?? plainValue(fieldShape)))
    variations.push(...others.map((value): [string, unknown] => [field, value]))
  }
  const isMethod = operation.family === 'api' || /schedule|find-profiles/.test(operation.name)
  const without = (request: Record<string, unknown>, kept?: string) => {
    for (const all of isMethod ? alternatives : []) {
      const chosen = all.includes(kept ?? '') ? kept : all.find(one => request[one] !== undefined)
      for (const other of all) if (other !== chosen && other in request) request[other] = undefined
    }
    return request
  }
  return [
    without({ ...plain }),
    ...variations.map(([field, value]) => without({ ...plain, [field]: value }, field))
  ]
}

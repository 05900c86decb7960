import { breakMessage, defaultGroupSettings, wholeShare } from '@ringset/protocol'
import { encodeMessage } from '@ringset/protocol/content'
import {
  blankChange,
  defaultConversationSettings,
  type KindName,
  type Message,
  messageKinds,
  type Page,
  type PayloadOf,
  plainHeader,
  type Route
} from '@ringset/protocol/packets'

const setMark = { branch: 0xa1b2c3d4e5f6, index: 812, messages: 700, uncopied: 350 }
const session = 'p2p/ann/bob'
const uid = 'ann'
const deviceId = 'phone-1'
const bootId = 0x0123456789ab
const atMs = 1_700_000_000_000

const hello: Message = {
  msgid: 300,
  from: 'ann',
  deviceId,
  clientMsgId: 7,
  type: 0,
  atMs,
  body: Buffer.from('héllo')
}
/** A message with all fields of the header. */
const edit: Message = {
  ...hello,
  msgid: 301,
  clientMsgId: 8,
  header: { ordinalOffset: 1, kind: messageKinds.edit, target: 300, mentions: ['bob'] }
}
const thread = {
  session: 'group/team',
  root: 7,
  latest: 300,
  atMs: 1_700_000_000_000,
  readTo: 290,
  unread: 2,
  mentions: 1,
  following: true,
  version: 1,
  broadcasts: 1,
  broadcastMentions: 0
}
const amended: Message = {
  ...hello,
  header: {
    ...plainHeader,
    status: {
      asOf: 303,
      editedAtMs: atMs,
      recalledAtMs: 0,
      recalledBy: '',
      pinned: true,
      reactions: [{ emoji: '👍', count: 1, own: false, uids: ['bob'] }]
    }
  }
}
const page: Page = { session, first: 1, latest: 301, messages: [hello, edit] }
/** Message 300, then the break of a session that was recovered after the loss of its set. */
const pageWithBreak: Page = {
  session,
  first: 1,
  latest: 2 ** 32,
  messages: [hello, breakMessage(1, 300, atMs)]
}

const route: Route = {
  deviceId,
  class: 'mobile',
  transferId: 't1',
  transferBootId: bootId,
  connId: 130,
  connSeq: atMs,
  sinceMs: atMs
}
const room = 'lobby'
const roomContent = { room, nonce: bootId, type: 0, body: Buffer.from('héllo') }
const recordContent = { value: Buffer.from('{}'), dueAtMs: 1_700_000_000_000, isTask: true }
const storedRecord = { owner: uid, key: 'u/device/b', version: 0x0102_0304_0506, ...recordContent }
const roomMessages = [{ id: 41, from: uid, type: 0, atMs, body: roomContent.body }]
const roomUpdate = { room, listeners: 130, readOnly: false, messages: roomMessages }
const roomSettings = { id: 3, keep: 50, readOnly: false, banned: ['eve'] }
const sinkProgress = [{ slot: 627, slotEpoch: 3, generation: 1, position: 41, scanAfter: 'key' }]
const readFact = { type: 'read', session, uid, msgid: 299 } as const
const notified = { uid: 'bob', deviceId: 'phone', session: 'p2p/ann/bob', msgid: 7 }
const notification = {
  ...notified,
  subscription: '{}',
  from: 'ann',
  atMs,
  title: '',
  unread: 2,
  isMention: false,
  isWithdrawn: false,
  content: { type: 0, body: Buffer.from('hi') }
}
const events = [{ slot: 627, position: 41, item: { atMs, era: 0, fact: readFact } }]
const connection = { uid, route }
const append = { session, uid, deviceId, clientMsgId: 7, type: 0, body: Buffer.from('héllo') }
const order = { stream: 0xa1b2c3d4e5f6, position: 12, after: 10, window: 4 }
const appended = { msgid: 300, duplicate: false, atMs }
const cursors = [{ session, msgid: 299 }]
const mark = { index: 9_000, branch: 0xb1c2d3e4f5a6 }
const position = { slotEpoch: 3, ...mark }
const sync = {
  uid,
  share: wholeShare,
  cursors,
  fromNewest: false,
  position,
  skip: 2_048
}
const range = { uid, session, from: 300, limit: 100, copy: false }
const visibility = { visible: false, changes: 4 }
const readState = {
  session,
  latest: 301,
  unread: 1,
  readTo: 300,
  peerReadTo: 298,
  peerDeliveredTo: 301
}
const notice = { reads: [readState], signals: [{ session, from: uid, name: 'typing' }] }
const endpoints = [{ index: 0, id: 'logic/orders' }]
const hint = { setId: 's1', replicaId: 2, term: 9 }
const addresses = ['tcp://127.0.0.1:7121', 'tcp://127.0.0.1:7122']
const empty = {}

const group = { uid, session: 'group/team' }
const readers = { read: ['bob'], unread: ['cy'] }
const groupSamples = {
  GROUP_CHANGE: {
    ...group,
    id: bootId,
    change: { ...blankChange, action: 'create', uids: ['bob'], settings: { title: 'Team' } }
  },
  GROUP_CHANGE_OK: { msgid: 1, changed: true },
  GROUP_INFO: { ...group, invite: '' },
  GROUP_INFO_OK: {
    settings: { ...defaultGroupSettings, title: 'Team' },
    owner: uid,
    memberCount: 2,
    createdAtMs: atMs,
    dissolved: false,
    version: 1,
    state: 'member',
    role: 'owner',
    mutedUntilMs: 0,
    requests: ['cy'],
    invite: 'l0Tg3n4Zq8sX1vKd7mYb2w',
    inviteUntilMs: 0,
    labelled: { labels: ['open'], labelChanges: 1 }
  },
  GROUP_MEMBERS: {
    ...group,
    after: 0,
    filter: { prefix: 'b', uids: [uid], only: 'admins' },
    enough: 10
  },
  GROUP_MEMBERS_OK: { members: [{ uid, role: 'owner', sinceMs: atMs, mutedUntilMs: 0 }], next: 0 },
  READ_BY: { ...group, msgid: 300 },
  READ_BY_OK: readers,
  GROUP_READERS: { session: group.session, msgid: 300, uids: ['bob', 'cy'] },
  GROUP_READERS_OK: readers
} satisfies { [K in KindName]?: PayloadOf<K> }

/** One payload of every packet kind. */
const changes = { heads: cursors, reads: [readState], position, compare: false }

const stableChange = { tenant: '', name: 'orders.cancel', from: '1.1.0', to: '1.2.0' }

const handlerRequest = {
  name: 'orders.cancel',
  id: 'cancel-17',
  mode: 'keyed',
  timeoutMs: 10_000,
  data: Buffer.from('{"order":17}')
} as const

export const packetSamples: { readonly [K in KindName]: PayloadOf<K> } = {
  HELLO: {
    nodeId: 'orders',
    bootId,
    purpose: 'logic-client',
    endpoints,
    secretIds: []
  },
  WELCOME: {
    nodeId: 'n1',
    bootId,
    endpoints: [{ index: 0, id: 'router/s1/1' }],
    hints: [hint],
    secretIds: ['5f0c1e9a77b2'],
    padding: Buffer.alloc(4),
    place: { address: '10.0.0.1:7001', epoch: 5 }
  },
  ERROR: { code: 88, text: 'Too many requests.', retryAfterMs: 200, hint: undefined },
  TABLE_PULL: empty,
  TABLE: empty,
  LINK_PING: empty,
  LINK_PONG: empty,
  LINK_RAFT: { items: [{ to: 1, from: 2, term: 0, data: Buffer.alloc(4) }] },
  LINK_PROBE: { via: 'n3', padding: Buffer.alloc(4) },
  CONNECT: {
    token: 'rs1.YW5u.1900000000000.MAC',
    deviceId,
    class: 'mobile',
    sdkVersion: '1',
    connSeq: atMs
  },
  CONNECTED: {
    position,
    heartbeatMinMs: 10_000,
    heartbeatMaxMs: 300_000,
    serverTimeMs: atMs,
    bodyLimitBytes: 65_536,
    clusterId: bootId,
    reconnectMs: 2_000,
    restoredEra: 1
  },
  REDIRECT: { addresses },
  SEND: { clientMsgId: 7, session, type: 0, body: Buffer.from('héllo'), order },
  ACK: { clientMsgId: 7, session, ...appended },
  PUSH: { pages: [{ ...pageWithBreak, wantedFrom: 1 }], mark },
  PUSH_ACK: { cursors },
  PING: {
    intervalMs: 30_000,
    share: wholeShare,
    cursors,
    fromNewest: false,
    position,
    periodic: false
  },
  PONG: { serverTimeMs: atMs, more: false, ...changes },
  HISTORY: { session, from: 300, limit: 100 },
  HISTORY_OK: { ...pageWithBreak, stale: false },
  KICK: { reason: 'device-limit', by: { deviceId, class: 'web' }, connSeq: 0 },
  RELAY: { addresses },
  RELAY_OK: { address: 'tcp://127.0.0.1:7121' },
  RECONNECT: { withinMs: 2_000, addresses },
  BYE: empty,
  GATEWAYS: { addresses },
  NOTICE: notice,
  END_SIGN_INS: { uid: 'ann', ids: [1_700_000_000_000] },
  END_SIGN_INS_OK: { connections: 1 },
  USER_CHANGE: { uid: 'ann', change: 'ban', after: 3 },
  USER_CHANGE_OK: { changed: true, connections: 2, isPartial: true },
  TOKEN_EXPIRES: { withinMs: 30_000 },
  TOKEN: { token: 'rs1.YW5u.1900000000000.MAC' },
  TOKEN_OK: empty,
  WATCH: { uids: ['bob', 'cid'] },
  WATCH_OK: visibility,
  PRESENCE: { online: ['bob'] },
  VISIBILITY: { uid, visible: false, changes: 3 },
  VISIBILITY_OK: visibility,
  CONTACTS: { uid, uids: ['bob', 'cid'] },
  CONTACTS_OK: { contacts: ['bob'], ...visibility },
  ONLINE: { uid: 'bob', others: ['cid'] },
  SETTINGS: { uid, session, version: 0, patch: { muted: true } },
  SETTINGS_OK: {
    ...readState,
    settings: { ...defaultConversationSettings, version: 1, muted: true, notify: 'nothing' },
    userLevel: { version: 1, notify: 'mentions' }
  },
  PRIVACY: { uid, version: 0, firstMessage: 'request' },
  PRIVACY_OK: { version: 1, firstMessage: 'request', groupAdds: 'everyone', blocked: ['eve'] },
  PINS: { uid, session },
  PINS_OK: { asOf: 303, msgids: [300], messages: [amended] },
  REACTIONS: { uid, session, msgid: 300, emoji: '👍' },
  THREAD: { uid, session: thread.session, root: 7, msgid: 400, backward: true, limit: 50 },
  THREAD_OK: {
    page: { session: thread.session, first: 7, latest: 303, messages: [], stale: false },
    hasOlder: false,
    state: thread
  },
  THREAD_MARK: { uid, session: thread.session, root: 7, readTo: 290, version: 0, following: true },
  THREAD_MARK_OK: thread,
  THREADS: { uid, session: '' },
  THREADS_OK: { threads: [thread], examined: 12 },
  MENTIONS: { uid, skip: 0 },
  MENTIONS_OK: { results: [{ session: thread.session, message: amended }], next: 30 },
  RETENTION: { uid, session, version: 0, policy: { maxAgeMs: 86_400_000, maxCount: 0 } },
  RETENTION_OK: {
    version: 1,
    policy: { maxAgeMs: 86_400_000, maxCount: 0 },
    inherited: { maxAgeMs: 0, maxCount: 10_000 }
  },
  EXTENT: { session },
  EXTENT_OK: { first: 11, sharedTo: 20 },
  STORAGE: { uid },
  STORAGE_OK: { usedBytes: 4_096, quotaBytes: 1_048_576 },
  REACTIONS_OK: { uids: ['bob'] },
  RESTRICT: { uid, session, version: 2, blocked: true, clearedTo: 0 },
  RESTRICT_OK: empty,
  QUOTA: { uid, session, newPeers: ['cy'] },
  QUOTA_OK: empty,
  APPEND_CHECK: {
    session,
    uid,
    deviceId: 'phone',
    clientMsgId: 7,
    type: 0,
    body: Buffer.from('hi')
  },
  APPEND_CHECK_OK: {
    stored: { msgid: 300, atMs: 1, rewritten: { type: 0, body: Buffer.from('**') } }
  },
  ROOM_CHECK: { room: 'live', nonce: 9, type: 0, body: Buffer.from('hi'), uid },
  ROOM_CHECK_OK: { stored: { id: 12, atMs: 1 } },
  GUEST_SCOPE: { uid, sessions: ['group/team', 'group/finance'], uids: ['bob', 'cy'] },
  GUEST_SCOPE_OK: { isGuest: true, readable: ['group/team'], writable: [], visible: ['bob'] },
  MAY_ADD: { by: uid, uids: ['bob', 'cy'], isCall: true },
  MAY_ADD_OK: { refused: ['cy'], newPeers: ['cy'], unknown: ['bob'] },
  GROUP_ORIGIN: { uid, session: 'group/team' },
  GROUP_ORIGIN_OK: { isTrusted: true },
  UNWATCH: { transferBootId: bootId, connIds: [130], uid, isLifted: true },
  ONLINE_OK: { online: ['bob'] },
  READ: { uid, session, msgid: 300 },
  READ_OK: readState,
  ...groupSamples,
  SIGNAL: { uid, session, name: 'typing' },
  CONVERSATIONS: { uid, limit: 50, after: '' },
  CONVERSATIONS_OK: {
    conversations: [{ state: readState, message: { ...hello, msgid: 301, from: 'bob' } }],
    next: `${atMs}/${session}`,
    total: 80
  },
  APPEND: { ...append, order: { ...order, connSeq: 5 } },
  APPEND_OK: appended,
  REGISTER: { ...connection, issuedAtMs: 1_700_000_000_000 },
  REGISTER_OK: { newerConnSeq: 0, position },
  UNREGISTER: connection,
  UNREGISTER_OK: { removed: true },
  LOOKUP: { uids: [uid] },
  LOOKUP_OK: {
    users: [
      {
        uid,
        routes: [route],
        bannedSinceMs: 0,
        notBeforeMs: 0,
        changes: 3,
        endedSignIns: [5],
        routeSignIns: [7]
      }
    ]
  },
  LATEST: { sessions: [session] },
  LATEST_OK: { cursors },
  HISTORY_READ: range,
  HISTORY_READ_OK: { ...page, stale: true },
  SYNC: sync,
  SYNC_OK: {
    pages: [page],
    more: false,
    ...changes,
    next: 4_096,
    costBytes: 131_072
  },
  SEQUENCE: { name: 'orders', count: 100 },
  SEQUENCE_OK: { first: 1_001, count: 100 },
  RENEW: {
    transferId: 't1',
    transferBootId: bootId,
    connections: 130,
    partitions: [{ partition: 'acme-', connections: 128 }]
  },
  RENEW_OK: { leaseMs: 10_000 },
  DELIVER: { transferBootId: bootId, items: [{ connIds: [130, 131], page }], mark },
  NOTIFY: { transferBootId: bootId, items: [{ connIds: [130, 131], notice }] },
  INTEREST: { items: [{ session, uid, transferBootId: 7, connId: 3, interest: 'hidden' }] },
  QUEUED: { withinMs: 60_000, mayHurry: true },
  HURRY: empty,
  REQUEST: handlerRequest,
  REQUEST_OK: { reason: '', data: Buffer.from('{"cancelled":true}') },
  HANDLE: {
    uid,
    deviceId: 'phone',
    tenant: 'acme',
    accepts: 'knownUser',
    ...handlerRequest,
    isGuest: true
  },
  HANDLE_OK: { outcome: 'refused', reason: 'ORDER_SHIPPED', data: Buffer.from('It has left.') },
  OFFER: {
    instance: 'orders-1',
    instanceId: bootId,
    startedAtMs: 1_700_000_000_000,
    version: '1.2.0',
    names: ['orders.cancel'],
    key: 'a-key',
    isStopping: false,
    report: {
      hasAffinity: true,
      concurrency: 100,
      running: 3,
      requests: 900,
      failures: 2,
      guests: 1,
      peers: 3
    }
  },
  OFFER_OK: { peers: 3 },
  STABLE_REPORT: { changes: [stableChange] },
  STABLE_CHECK: { changes: [stableChange] },
  STABLE_CHECK_OK: { hasEnded: [true] },
  GROUP_RECEIPT: { receipt: { session, uid, msgid: 300 }, viewers: [uid] },
  RECEIPTS: { items: [{ uid, session, msgid: 300 }] },
  EVICT: { transferBootId: bootId, connId: 130, reason: 'kicked', by: undefined },
  CLOCK: {},
  OVERDUE_LEASES: { leases: [{ transferId: 't1', transferBootId: bootId, silentMs: 4_000 }] },
  CLOCK_OK: { wallMs: 1_700_000_000_000 },
  RAFT: { data: Buffer.from('0102', 'hex') },
  SLOT_READ: {
    slot: 627,
    epoch: 12,
    part: 'messages',
    after: '',
    ranges: [{ session, from: 1, to: 300 }]
  },
  SLOT_READ_OK: {
    sealed: false,
    next: '',
    sessions: [],
    messages: [{ session, message: hello }],
    rows: []
  },
  CHANNEL: {
    sourceSet: 's1',
    targetSet: 's2',
    routeEpoch: 12,
    firstPosition: 500,
    items: [{ session, message: encodeMessage(hello) }]
  },
  CHANNEL_OK: { position: 500, mark: setMark },
  CHANNEL_END: { epoch: 7 },
  CHANNEL_END_OK: { position: 500, epoch: 7 },
  LOCK_OUTS: { history: 7, notices: [{ uid: 'ann', state: 'erased', changes: 3 }] },
  LOCK_OUTS_OK: {},
  TIME_FLOOR: { floorMs: 1_700_000_000_002 },
  TIME_FLOOR_OK: { timeMs: 1_700_000_000_000 },
  TENANT_STORAGE: { prefix: 'acme-', usedBytes: 2_048 },
  TENANT_STORAGE_OK: { usedBytes: 4_096 },
  TENANT_USAGE: { prefix: 'acme/' },
  TENANT_USAGE_OK: { usedBytes: 4_096 },
  WITNESS: { mark: setMark },
  WITNESS_OK: { marks: [setMark] },
  ROOM_JOIN: { room, after: 40 },
  ROOM_JOIN_OK: roomUpdate,
  ROOM_LEAVE: { room },
  ROOM_LEFT: { room, code: 67 },
  ROOM_SEND: roomContent,
  ROOM_SEND_OK: { id: 41, atMs },
  ROOM_PUSH: roomUpdate,
  ROOM_BROADCAST: { room, listeners: 130, settingsId: 3, banned: ['eve'], messages: roomMessages },
  ROOM_LEASE: { room, listeners: 30, settingsId: 2, after: 40 },
  ROOM_LEASE_OK: {
    leaseId: bootId,
    listeners: 130,
    settings: roomSettings,
    messages: roomMessages
  },
  ROOM_PUBLISH: { ...roomContent, uid },
  ROOM_PUBLISH_OK: { id: 41, atMs },
  ROOM_CHANGE: { room, nonce: bootId, keep: 50, readOnly: false, ban: ['eve'], unban: ['bob'] },
  ROOM_CHANGE_OK: roomSettings,
  SEARCH: {
    uid,
    words: 'lunch',
    session: '',
    limit: 20,
    after: '',
    prefix: 'acme-',
    from: uid,
    hasFiles: true
  },
  SEARCH_OK: {
    results: [{ session, message: amended }],
    next: `${atMs}/300/${session}`,
    isPartial: false,
    costBytes: 640
  },
  SEARCH_OPEN: {
    uid,
    isRequired: true,
    words: 'lunch',
    sessions: [thread.session, 'group/trips'],
    limit: 20,
    after: '',
    from: uid,
    hasFiles: true
  },
  SEARCH_OPEN_OK: {
    results: [{ session: thread.session, message: amended }],
    next: '',
    isPartial: false,
    costBytes: 640,
    others: ['group/trips']
  },
  USER_DATA: { uid, groups: false, skip: 0, limit: 100 },
  USER_DATA_OK: {
    privacy: { version: 1, firstMessage: 'request', groupAdds: 'everyone', blocked: ['eve'] },
    visible: true,
    erasure: { isRunning: true, conversations: 3, finishedAtMs: 0, isPartial: true },
    conversations: [{ session, state: readState }]
  },
  ERASE: { uid, session, from: 1, inArchive: false },
  ERASE_OK: { next: 257, latest: 303 },
  IMPORT: { session, latest: 4, messages: [], id: 9, changes: [] },
  IMPORT_OK: { isApplied: true, latest: 6, refused: [{ msgid: 6, code: 'TOO_MANY_PINS' }] },
  USER_ROOMS: { uid, slot: 7, after: '', erases: false },
  USER_ROOMS_OK: { messages: [{ room, message: roomMessages[0]! }], next: room },
  RECORDS_READ: { owner: uid, key: 'u/device/', after: 'u/device/a', limit: 20 },
  RECORDS_READ_OK: { records: [storedRecord], more: true },
  RECORDS_WRITE: {
    owner: uid,
    id: 0x0102_0304_0506,
    changes: [
      { key: 'u/device/b', version: 0, content: recordContent },
      { key: 'u/device/a', version: undefined, content: undefined }
    ]
  },
  RECORDS_WRITE_OK: { isApplied: true },
  RECORDS_SCAN: { key: 's/file/', after: '' },
  RECORDS_SCAN_OK: { records: [], next: '0001/record/' },
  RECORDS_FIND: { key: 'u/local-entry/', after: '', limit: 20 },
  RECORDS_FIND_OK: { records: [], next: '' },
  NAMES: { slot: 7, groups: false, after: '' },
  NAMES_OK: { names: ['ann'], next: '0007/user/ann' },
  RECORDS_DUE: { after: '' },
  RECORDS_DUE_OK: { records: [storedRecord], next: '' },
  ROOM_READ: { room },
  ROOM_READ_OK: { listeners: 130, gateways: 2, settings: roomSettings, messages: roomMessages },
  EVENTS_LEASE: { sink: 'crm', bootId, error: 'status 500' },
  EVENTS_LEASE_OK: { granted: true },
  EVENTS_PULL: { sink: 'crm', bootId, lane: 1, lanes: 2, limit: 100, delivered: sinkProgress },
  EVENTS_PULL_OK: { events, progress: sinkProgress },
  EVENTS_READ: { fromMs: atMs, after: [{ slot: 627, position: 40 }], limit: 100 },
  EVENTS_READ_OK: { events, more: true },
  WEB_PUSH: { items: [notification] },
  WEB_PUSH_OK: { backlog: 300 },
  UNREAD_CHECK: { delayMs: 600_000, items: [{ uid, session, msgid: 300 }] },
  UNREAD_CHECK_OK: { items: [{ unread: 2, isBehind: false }] },
  NOTIFICATION_READ: notified,
  NOTIFICATION_READ_OK: { notification },
  UNACKNOWLEDGED: { items: [notified] },
  EVENTS_REPLAY: { sink: 'crm', fromMs: atMs, from: [{ slot: 627, position: 0 }] },
  EVENTS_REPLAY_OK: { slots: [627] },
  EVENTS_ASIDE: { sink: 'crm', action: 'resend', positions: [{ slot: 627, position: 0 }] },
  EVENTS_ASIDE_OK: {
    slots: [627],
    count: 1,
    events: [{ slot: 627, position: 2, item: events[0]!.item, reason: 'status 413', isDue: false }]
  },
  ANNOUNCE: {
    role: 'transfer',
    id: 't1',
    setId: 's1',
    nodeId: 'n1',
    bootId,
    address: '127.0.0.1:7101',
    clientAddresses: ['tcp://127.0.0.1:7121'],
    version: '0.1.0',
    stopping: false
  },
  ANNOUNCE_OK: empty,
  MOVE_REPORT: { slot: 627, epoch: 12, outcome: 'imported' },
  MOVE_REPORT_OK: empty,
  TAKEOVER_REPORT: { knownEpoch: 12 },
  ZONE_REPORT: { zone: 'east' },
  NEWEST_EPOCH: {},
  NEWEST_EPOCH_OK: { epoch: 12 },
  OBSERVE: { suspects: [{ nodeId: 'n2', bootId }] },
  OBSERVE_OK: { heard: [true] },
  PROBE: empty,
  PROBE_OK: { bootId, level: 1 },
  DESCRIBE: {},
  DESCRIBE_OK: { peerAddress: '10.0.0.4:7001', controlAddress: '10.0.0.4:7011', zone: 'b' },
  LOAD: empty,
  LOAD_OK: {
    connections: 130,
    capacity: 50_000,
    hasLease: true,
    traits: { pool: 'default', zone: 'east', weight: 1 }
  }
}

import { readdirSync, readFileSync } from 'node:fs'
import { added, ByteWriter, list, struct, uint, variant } from '@ringset/base/encoding'
import { decodeMessage, encodeMessage } from '@ringset/protocol/content'
import {
  blankChange,
  type GroupChange,
  type MessageHeader,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import type { StateMachine } from '@ringset/raft'
import { tableLevels } from '@ringset/routing-table'
import { encodeTable } from '@ringset/routing-table/codec'
import { describe, expect, it } from 'vitest'
import {
  type ArbiterCommand,
  commandTypes,
  encodeCommands
} from '../../src/arbiter/arbiter-commands.ts'
import { ArbiterMachine } from '../../src/arbiter/arbiter-machine.ts'
import { writeAppend } from '../../src/router/kernel/state/commands/append.ts'
import { writeImport } from '../../src/router/kernel/state/commands/channel-commands.ts'
import { beginEntry, finishEntry } from '../../src/router/kernel/state/entries.ts'
import { encodeEra, eraKey } from '../../src/router/kernel/state/eras.ts'
import { divergedKey } from '../../src/router/kernel/state/fence/resumption-state.ts'
import { command } from '../../src/router/kernel/state/kernel-state.ts'
import { progressRow } from '../../src/router/kernel/state/moves/arrival-progress.ts'
import type { SlotStep } from '../../src/router/kernel/state/ownership.ts'
import { emptyState } from '../../src/router/kernel/state/sessions/session-state.ts'
import { blockItems } from '../../src/router/modules/journal/state/journal-rows.ts'
import { commands } from '../../src/router/modules.ts'
import { RouterMachine, writeCommand } from '../../src/router/router-machine.ts'
import { MapRows } from '../support/map-rows.ts'
import {
  type CommandWriter,
  entryOf,
  entryWallMs,
  message,
  ownAll,
  route
} from '../support/router-entries.ts'
import { twoSetTable } from '../support/router-table.ts'
import { expectRecorded } from './recorded.ts'

/*
 * Logs and rows outlive the release that wrote them. These scripts pin their bytes: see "Change
 * a format" in docs/internals/extending.md. A new router command needs no step here, only an
 * `example` in its declaration. Add other steps at the end. Give neighbouring fields different
 * values, so that a swap changes the bytes.
 */

type Step = readonly [name: keyof typeof commands, write: CommandWriter, count?: number]
const step = <K extends Parameters<typeof writeCommand>[1]>(
  name: K,
  command: Parameters<typeof writeCommand<K>>[2]
): Step => [name, writer => writeCommand(writer, name, command)]

const table = twoSetTable()
const slotCount = 64
const session = 'p2p/ann/bob'
const home = { slot: 10, slotEpoch: 4 }
const ann = { slot: table.slotOf('ann'), slotEpoch: 4, uid: 'ann' }
const lobby = { ...home, room: 'lobby' }
const routing = { localMembers: 3, targetSets: ['s2'] }
const cursor = { ...ann, ...routing, homeSlot: home.slot, session, position: 1 }
const connection = { ...ann, route: route({ connId: 6, connSeq: 7 }) }
const login = { ...connection, issuedAtMs: 2 ** 47, devicesMax: 4 }
/** Sessions with a home in another set, and with a home that moves here. */
const copy = { slot: 62, localMembers: 2, session: 'p2p/cat/dan' }
const arriving = { slot: 63, move: 8 }
const moved = { slot: arriving.slot, session: 'p2p/eve/fay' }
const members = [
  { sent: 6, newest: 9, readTo: 5, seen: 2, deliveredTo: 7 },
  { sent: 2, newest: 3, readTo: 8, seen: 4, deliveredTo: 9 }
]

const stored = (msgid: number, from: string): Buffer =>
  encodeMessage({ ...message(msgid, from), clientMsgId: 40 + msgid })

function append(clientMsgId: number, isOrdered: boolean): Step {
  const order = { stream: 0xa1b2c3d4e5f6, position: 1, after: 0, window: 4, connSeq: 7 }
  const content = { type: 2, body: Buffer.from('hello'), ...(isOrdered && { order }) }
  const payload = { session, uid: 'ann', deviceId: 'phone', clientMsgId, ...content }
  return ['append', writer => writeAppend(writer, home.slot, home.slotEpoch, routing, payload)]
}

function amendment(clientMsgId: number, kind: keyof typeof messageKinds, text: string): Step {
  const header = { ...plainHeader, kind: messageKinds[kind], target: 2, withheld: kind === 'pin' }
  const content = { type: 0, header, body: Buffer.from(text) }
  const payload = { session, uid: 'ann', deviceId: 'phone', clientMsgId, ...content }
  const permissions = { isBackEnd: true, blocksPeer: false, editWindowMs: 60_000 }
  return [
    'append',
    writer => writeAppend(writer, home.slot, home.slotEpoch, routing, payload, permissions)
  ]
}

const importCopy = (position: number, msgid: number): Step => [
  'import',
  writer => writeImport(writer, 's2', position, [{ ...copy, message: stored(msgid, 'cat') }])
]

const slotStep = (name: SlotStep, move: number, epoch: number, slot = arriving.slot): Step =>
  step('slotStep', { step: name, slot, move, epoch })

const team = { ...home, session: 'group/team', epoch: 5 }
const owners = [{ slot: table.slotOf('bob'), setId: 's2' }]
const changeGroup = (
  id: number,
  change: Partial<GroupChange> & Pick<GroupChange, 'action'>,
  uid = 'ann'
): Step =>
  step('groupChange', {
    ...team,
    owners,
    targetSets: ['s2'],
    uid,
    id,
    change: { ...blankChange, ...change }
  })
const mention = {
  session: team.session,
  uid: 'bob',
  deviceId: 'phone',
  clientMsgId: 3,
  type: 0,
  header: { ...plainHeader, mentions: ['ann'] },
  body: Buffer.from('hello')
}
/** A group whose home is another set. */
const club = { slot: 62, localMembers: 1, session: 'member/ann/group/club', message: emptyState }
const groupScript: readonly Step[] = [
  changeGroup(18, { action: 'create', uids: ['bob'], settings: { title: 'T', history: 'all' } }),
  changeGroup(19, { action: 'invite', invite: 'a secret of 20 bytes', untilMs: 20 }),
  ['append', writer => writeAppend(writer, home.slot, home.slotEpoch, routing, mention)],
  step('groupRead', { ...ann, homeSlot: home.slot, session: team.session, msgid: 2 }),
  step('introduceAgain', { ...team, epoch: 6, owners }),
  changeGroup(21, { action: 'mute', uids: ['bob'], untilMs: 22 }),
  changeGroup(23, { action: 'remove', uids: ['bob'] }),
  ['import', writer => writeImport(writer, 's3', 1, [club])]
]

const routerScript: Step[] = [
  step('own', { runs: [{ first: 0, count: 62, slotEpoch: 4 }] }),
  step('routeEpoch', { epoch: 5 }),
  step('register', login),
  step('unregister', connection),
  step('register', { ...login, route: route({ class: 'desktop', connId: 8, connSeq: 9 }) }),
  step('expireTransfer', { transferId: 't1', transferBootId: 11 }),
  ...[0, 1, 2].map(changes => step('visibility', { ...ann, visible: changes === 1, changes })),
  ...(['ban', 'sign-out', 'kick', 'unban'] as const).map((change, after) =>
    step('userChange', { ...ann, change, after })
  ),
  step('raiseSequence', { ...home, name: 'orders', step: 100 }),
  append(21, false),
  append(22, false),
  append(23, true),
  // A sender with five ids gets a row of its own.
  append(24, false),
  append(25, false),
  step('receipt', { ...cursor, msgid: 3 }),
  step('read', { ...cursor, msgid: 2 }),
  step('channelAcked', { targetSet: 's2', position: 2 }),
  step('redirect', { slot: home.slot, session, msgid: 1, localMembers: 3, targetSets: ['s3'] }),
  importCopy(1, 1),
  importCopy(2, 4),
  step('fill', { ...copy, messages: [stored(2, 'cat')] }),
  slotStep('import', 8, 0),
  step('importMessages', {
    ...arriving,
    messages: [
      { ...moved, msgid: 9, message: stored(9, 'eve') },
      { ...copy, msgid: 5, message: stored(5, 'cat') }
    ]
  }),
  step('importSessions', {
    ...arriving,
    sessions: [
      {
        ...moved,
        latest: 9,
        state: { preview: 9, atMs: 77, ordinal: 8, members },
        senders: Buffer.of(1)
      }
    ]
  }),
  step('importRows', { ...arriving, rows: [{ key: eraKey(arriving.slot), value: encodeEra(2) }] }),
  step('breakSessions', { ...arriving, era: 2, sessions: [{ ...moved, targetSets: ['s2'] }] }),
  slotStep('imported', 8, 0),
  slotStep('take', 8, 9),
  slotStep('settle', 0, 9),
  slotStep('seal', 10, 0),
  slotStep('unseal', 10, 0),
  slotStep('seal', 11, 0),
  slotStep('leave', 11, 12),
  step('dropRows', { slot: arriving.slot, epoch: 12, keys: [eraKey(arriving.slot)] }),
  slotStep('forget', 0, 12),
  slotStep('rescue', 13, 0),
  slotStep('drop', 13, 0),
  step('roomChange', { ...lobby, nonce: 14, keep: 1, readOnly: true, ban: ['eve'], unban: [] }),
  ...[15, 16].map(nonce =>
    step('roomPublish', {
      ...lobby,
      nonce,
      uid: 'ann',
      type: 2,
      body: Buffer.from('hello'),
      isFromUser: false
    })
  ),
  step('roomChange', { ...lobby, nonce: 17, keep: 0, readOnly: false, ban: [], unban: ['eve'] }),
  ...groupScript
]
const renewal = routerScript.indexOf(groupScript.at(-1)!) + 1
routerScript.push(
  step('gapRenewed', { slot: club.slot, session: 'group/club', renewal, latest: 2 }),
  amendment(31, 'edit', 'bye'),
  amendment(32, 'reaction', '+'),
  amendment(33, 'pin', ''),
  amendment(34, 'recall', ''),
  step('privacy', { ...ann, version: 0, firstMessage: 'request', groupAdds: 'none' }),
  step('settings', {
    ...ann,
    homeSlot: home.slot,
    session,
    version: 0,
    patch: { muted: true, pinned: false, archived: true, blocked: true, clearedTo: 2 }
  }),
  step('restrict', { ...ann, uid: 'bob', session, version: 3, blocked: true, clearedTo: 4 })
)
const sink = { sink: 'db' }
routerScript.push(
  step('configureJournal', { enabled: true, sinks: [{ id: 'db', isArchive: true }] }),
  step('register', { ...login, uid: 'bob', route: route({ transferId: 't9' }) }),
  step('expireTransfer', { transferId: 't9', transferBootId: route().transferBootId }),
  step('reportLostConnections', { ...ann, uids: ['bob'] }),
  step('read', { ...cursor, msgid: 3 }),
  [
    'append',
    writer => {
      for (let i = 0; i < blockItems; i++) append(40 + i, false)[1](writer)
    },
    blockItems
  ],
  step('advanceSink', {
    ...sink,
    delivered: [{ ...home, generation: 0, position: 30, scanAfter: 'key' }]
  }),
  step('moveSink', { ...sink, cursors: [{ slot: home.slot, position: 20 }] }),
  step('trimJournal', { ...home, expiredTo: 25, forcedTo: 22 })
)

routerScript.push(
  changeGroup(24, { action: 'add', uids: ['bob'] }),
  changeGroup(25, { action: 'leave', uids: ['bob'] }),
  changeGroup(26, { action: 'remove', uids: ['ann'] }, 'bob')
)

const expiring = { ...home, session }
/** Begins at msgid 12, after eleven messages. */
const base = Buffer.from('0c0a100b4d0b0205060b03000405050a0700080000', 'hex')
routerScript.push(
  step('slotPolicies', {
    tableEpoch: 7,
    countsBytes: true,
    slots: [{ slot: home.slot, maxAgeMs: 9_000, maxCount: 80 }]
  }),
  step('scheduleSessions', { ...home, sessions: [session], isLast: true }),
  step('sessionTimer', {
    ...expiring,
    targetSets: ['s2'],
    uid: 'ann',
    version: 0,
    maxAgeMs: 5_000,
    maxCount: 60
  }),
  step('expire', {
    ...expiring,
    ...routing,
    dueMs: 35,
    version: 1,
    first: 11,
    outcome: 'disappeared',
    pauseMs: 400,
    deduplicationMs: 500
  }),
  step('expireSenders', {
    ...expiring,
    senders: ['\x03ann\x05phone'],
    isLast: true,
    deduplicationMs: 600
  }),
  step('pullBase', { ...copy, base }),
  slotStep('rescue', 36, 0),
  step('importBases', { ...arriving, move: 36, bases: [{ ...copy, session: 'p2p/gus/hal', base }] })
)
const erasure = { ...ann, beginsAtMs: entryWallMs + 1_000 * routerScript.length + 1_000 }
routerScript.push(
  step('beginErasure', { ...ann, uid: 'zoe', after: 0 }),
  step('eraseMessages', { ...home, targetSets: ['s2'], session, uid: 'ann', from: 36 }),
  step('eraseSettings', {
    ...erasure,
    uid: 'zoe',
    homeSlot: home.slot,
    session,
    clearedTo: 3,
    position: 1
  }),
  step('eraseRoomMessages', { ...home, rooms: ['lobby'], uid: 'ann' }),
  step('finishErasure', { ...erasure, uid: 'zoe' }),
  step('writeRecords', {
    ...home,
    owner: 'ann',
    id: 77,
    changes: [
      { key: 'u/a/', version: 0, content: { value: Buffer.from('1'), dueAtMs: 9, isTask: false } },
      { key: 'u/b/', version: undefined, content: undefined }
    ]
  }),
  step('register', {
    ...login,
    uid: 'sue',
    route: route({ transferId: 't8' }),
    issuedAtMs: 7
  }),
  step('endSignIns', { ...ann, uid: 'sue', ids: [5] }),
  step('requestPushes', { notifications: [{ uid: 'bob', deviceId: 'phone', session, msgid: 3 }] })
)
routerScript.push(
  append(90, false),
  step('sessionTimer', {
    ...expiring,
    targetSets: ['s2'],
    uid: 'bob',
    version: 1,
    maxAgeMs: 7_000,
    maxCount: 50
  }),
  step('disappear', { ...expiring, ...routing, atMs: 2 * entryWallMs }),
  changeGroup(27, { action: 'dissolve' }, '')
)

routerScript.push([
  'amendArchived',
  writer => {
    const header = { ...plainHeader, kind: messageKinds.recall, target: 2 }
    const content = { type: 0, header, body: Buffer.alloc(0) }
    const payload = { session, uid: 'ann', deviceId: 'tablet', clientMsgId: 1, ...content }
    const target = decodeMessage(stored(2, 'ann'))
    const archived = { asOf: 40, target, edits: [9], effect: 'changes' as const }
    const permissions = { isBackEnd: false, blocksPeer: false, editWindowMs: 0, archived }
    writeAppend(writer, home.slot, home.slotEpoch, routing, payload, permissions)
  }
])
routerScript.push(
  step('noteTime', { wallMs: 77 }),
  step('journalLimits', { keepMs: 5, backlogMs: 6 })
)

const hook = { sink: 'hook' }
routerScript.push(
  step('settleBatch', {
    ...hook,
    delivered: [{ ...home, generation: 0, position: 30 }],
    outcomes: [
      { slot: home.slot, position: 28, outcome: 'refused', reason: 'status 413' },
      { slot: home.slot, position: 29, outcome: 'missed', reason: '' }
    ]
  }),
  step('changeSetAside', { ...hook, action: 'resend', positions: [{ ...home, position: 28 }] }),
  step('trimSetAside', { ...home, beforeMs: 2 * entryWallMs })
)

routerScript.push(
  step('configureJournal', { enabled: true, sinks: [{ id: 'store', isArchive: true }] }),
  step('refillArchive', {
    sink: 'store',
    slots: [{ slot: home.slot, generation: 0, isBehind: true }]
  }),
  step('eraseArchived', {
    ...expiring,
    targetSets: ['s2'],
    uid: 'ann',
    withdrawals: [{ target: 1, withheld: false, emoji: '+' }],
    hasGaps: true
  }),
  step('keepTombstones', { ...expiring, msgids: [2 ** 32, ...Array(64).keys()] })
)

const blocking = { ...ann, uid: 'tom', session: 'p2p/sue/tom' }
routerScript.push(
  step('settingsWithTask', { ...blocking, homeSlot: 1, version: 0, patch: { blocked: true } }),
  step('endRestrictionTask', { ...blocking, version: 1 })
)

routerScript.push(
  step('register', {
    ...login,
    uid: 'zed',
    route: route({ transferId: 't8' }),
    issuedAtMs: 2 ** 44
  }),
  step('revokeUser', { ...ann, uid: 'zed', change: 'sign-out', after: 0 })
)

routerScript.push(step('markLeftGroups', { ...ann, left: [team] }))
routerScript.push(
  step('writeRecords', {
    ...home,
    owner: 'ann',
    id: 78,
    changes: [
      {
        key: 'u/local-a/',
        version: 0,
        content: { value: Buffer.from('1'), dueAtMs: 0, isTask: false }
      }
    ]
  })
)
routerScript.push(step('buildOrder', { ...ann, count: 9 }))
routerScript.push(step('postponeRooms', { ...ann, beginsAtMs: 0, slots: [3, 4] }))

routerScript.push(
  step('writeRecords', {
    ...home,
    owner: 'ann',
    id: 79,
    changes: [
      {
        key: 's/deactivation-notice/bob',
        version: undefined,
        content: { value: Buffer.from('{"isDeactivated":true}'), dueAtMs: 0, isTask: false }
      }
    ]
  })
)

const forum = { ...team, session: 'group/forum' }
const post = (clientMsgId: number, fields: Partial<MessageHeader>): Step => {
  const content = { type: 0, header: { ...plainHeader, ...fields }, body: Buffer.from('hi') }
  const payload = { session: forum.session, uid: 'ann', deviceId: 'phone', clientMsgId, ...content }
  return ['append', writer => writeAppend(writer, home.slot, home.slotEpoch, routing, payload)]
}
routerScript.push(
  step('groupChange', {
    ...forum,
    owners: [...owners, { slot: table.slotOf('ann'), setId: 's2' }],
    targetSets: [],
    uid: 'ann',
    id: 1,
    change: { ...blankChange, action: 'create', uids: ['bob'] }
  }),
  post(1, { mentionsAll: true }),
  post(2, { thread: { root: 2, broadcast: false, author: '' }, mentions: ['bob'] }),
  step('markThread', {
    ...forum,
    homeSlot: home.slot,
    uid: 'bob',
    root: 2,
    readTo: 0,
    version: 0,
    following: true
  }),
  step('appendImported', {
    ...forum,
    localMembers: 0,
    targetSets: [],
    latest: 3,
    id: 77,
    changes: [],
    messages: [
      {
        msgid: 4,
        from: 'bob',
        deviceId: '',
        clientMsgId: 0,
        type: 0,
        atMs: 1_000,
        body: Buffer.from('old')
      }
    ]
  })
)
routerScript.push(
  step('settingsWithLevel', {
    ...ann,
    homeSlot: home.slot,
    session: forum.session,
    version: 0,
    patch: { muted: true },
    notify: 'nothing',
    hasTask: false
  }),
  step('privacyWithLevel', { ...ann, homeSlot: home.slot, version: 1, notify: 'mentions' })
)

/** Makes a group large, with one member. */
const packedRoster = encodeMessage({
  ...message(1, ''),
  header: { ...plainHeader, kind: messageKinds.roster },
  body: Buffer.from('ff000301191803657665000000b0b798ffbc31000101ffffffffffffff0f00', 'hex')
})
/** The first piece of a base with the same member. */
const firstPiece = Buffer.concat([
  base.subarray(0, -2),
  Buffer.from('011fff000001191803657665000000b0b798ffbc31000101ffffffffffffff0f0000', 'hex')
])
routerScript.push(
  step('largeGroupChange', {
    ...forum,
    owners,
    targetSets: [],
    uid: 'ann',
    id: 2,
    change: { ...blankChange, action: 'add', uids: ['cid'] },
    membersMax: 9,
    largeAbove: 8
  }),
  step('introduceSome', { ...forum, epoch: 7, owners, from: 16 }),
  step('fill', { ...club, session: 'group/club', messages: [packedRoster] }),
  step('settleBuckets', { members: 2 }),
  step('pullBase', { ...club, session: 'group/club', base: firstPiece }),
  step('slotStep', { step: 'rescue', slot: club.slot, move: 50, epoch: 0 }),
  step('slotStep', { step: 'imported', slot: club.slot, move: 50, epoch: 0 }),
  step('slotStep', { step: 'take', slot: club.slot, move: 50, epoch: 51 }),
  step('restateSome', { slot: club.slot, slotEpoch: 51, session: 'group/club', targetSets: [] })
)
routerScript.push(step('beginBranch', { id: 0xb1c2d3e4f5a6 }))

routerScript.push(
  step('writeCountedRecords', {
    ...home,
    owner: 'ann',
    id: 80,
    changes: [
      { key: 'u/c/', version: 0, content: { value: Buffer.from('1'), dueAtMs: 0, isTask: false } }
    ],
    quotas: [2]
  })
)
// The slot of `home` is sealed from here on. Later steps use that of `club`, in its epoch 51.
routerScript.push(slotStep('seal', 60, 0, home.slot))

const splits = [{ prefix: 'club', epoch: 61 }]
/** The entry with this index carries `splits`. */
const splitIndex = routerScript.push(step('routeEpoch', { epoch: 61 }))
const needs = [{ slot: club.slot + slotCount, session: 'group/club', isNeeded: true }]
routerScript.push(
  step('divideGroups', { original: club.slot, changedIndex: splitIndex, needs, isLast: true }),
  step('configureJournal', { enabled: false, sinks: [] }),
  step('endDivision', { original: club.slot })
)

const mark = { branch: 0xc1d2e3f4a5b6, index: 70, messages: 9, uncopied: 4 }
const rescued = { slot: 10, move: 72, session: 'p2p/eve/gus' }
routerScript.push(
  step('beginWitnessedBranch', { id: 0xd1e2f3a4b5c6, isStart: true }),
  step('witness', { setId: 's2', clusterId: '0123456789ab', mark }),
  step('configureJournal', { enabled: true, sinks: [] }),
  slotStep('leave', 60, 71, rescued.slot),
  slotStep('rescue', rescued.move, 0, rescued.slot),
  step('importCopies', { ...rescued, messages: [{ ...rescued, message: stored(1, 'eve') }] }),
  step('appendDiverged', {
    ...rescued,
    forkMsgid: 1,
    targetSets: ['s2'],
    messages: [stored(1, 'fay')]
  }),
  step('relisted', { era: 2 }),
  step('setUnchecked', { isUnchecked: true }),
  step('fence', { witness: 's2', lost: mark })
)

const batch = [20, 21]
const batchRow = { key: eraKey(20), value: encodeEra(1) }
routerScript.push(
  step('endDivisions', {
    families: [
      { original: 20, changedIndex: splitIndex },
      { original: 21, changedIndex: splitIndex }
    ]
  }),
  step('slotSteps', { step: 'seal', slots: batch, move: 80, epoch: 0 }),
  step('slotSteps', { step: 'leave', slots: batch, move: 80, epoch: 81 }),
  step('slotSteps', { step: 'rescue', slots: batch, move: 82, epoch: 0 }),
  step('importSlots', { move: 82, rows: [batchRow] }),
  step('slotSteps', { step: 'drop', slots: batch, move: 82, epoch: 0 }),
  slotStep('drop', rescued.move, 0, rescued.slot),
  step('slotSteps', { step: 'drop', slots: [63, 63 + slotCount], move: 36, epoch: 0 }),
  step('forgetSlots', { slots: batch, epoch: 82, keys: [batchRow.key] })
)

const guestValue = Buffer.from('{"sinceMs":1,"untilMs":1900000000000,"invitedBy":"root"}')
const guestRecord = { value: guestValue, dueAtMs: 0, isTask: false }
routerScript.push(
  step('writeRecords', {
    ...ann,
    owner: 'ann',
    id: 80,
    changes: [{ key: 'u/local-guest/ann', version: 0, content: guestRecord }]
  })
)

const usage = { value: Buffer.from('70000'), dueAtMs: 0, isTask: false }
routerScript.push(
  step('writeRecords', {
    ...ann,
    owner: 'ann',
    id: 81,
    changes: [{ key: 'u/file-usage/', version: 0, content: usage }]
  }),
  [
    'append',
    writer => {
      const notes = { session: 'p2p/ann/ann', uid: 'ann', deviceId: 'phone', clientMsgId: 1 }
      const payload = { ...notes, type: 2, body: Buffer.from('hello') }
      writeAppend(writer, ann.slot, ann.slotEpoch, { localMembers: 3, targetSets: [] }, payload)
    }
  ]
)

/** A name with the prefix of the split, in the slot that was split from that of `club`. */
const ofSplitClub = Array.from({ length: 1_000 }, (_, n) => `club${n}`).find(
  name => table.slotOf(name) === club.slot
)!
routerScript.push(
  step('countTenantBytes', {}),
  step('writeRecords', {
    slot: club.slot + slotCount,
    slotEpoch: 51,
    owner: ofSplitClub,
    id: 82,
    changes: [{ key: 's/note/a', version: 0, content: usage }]
  })
)

const resumed = { slot: table.slotOf('gus'), move: 90, session: 'p2p/gus/hal' }
const forked = Array.from({ length: 3 }, (_, i) => ({ ...resumed, message: stored(i + 1, 'gus') }))
routerScript.push(
  step('resume', { index: 2e9, epoch: resumed.move, era: 3, slots: [resumed.slot] }),
  step('beginCountedBranch', { id: 0xe1f2a3b4c5d6, isStart: true }),
  step('importCopies', { ...resumed, messages: forked }),
  step('dropDiverged', { ...resumed, forkMsgid: 3, limit: 2 }),
  step('dropMessages', { limit: 2 }),
  step('appendSetAside', {
    items: [{ key: divergedKey(resumed.session, message(3, 'gus')), targetSets: ['s2'] }]
  }),
  slotStep('imported', resumed.move, 0, resumed.slot),
  step('resumed', {}),
  step('restartInbox', { sourceSet: 's2', epoch: 91, acked: 17 }),
  step('beginCountedBranch', { id: 0xf1a2b3c4d5e6, isStart: true }),
  step('fence', { witness: '', lost: { ...mark, messages: 0 } }),
  step('liftFence', {})
)

const unseen = Array.from({ length: 1_000 }, (_, n) => `hook${n}`).find(
  name => table.slotOf(name) === resumed.slot
)!
routerScript.push(step('countRealUsers', {}), [
  'append',
  writer => {
    const notes = { session: `p2p/${unseen}/${unseen}`, uid: unseen }
    const payload = { ...notes, deviceId: 'hook', clientMsgId: 1, type: 2, body: Buffer.from('hi') }
    writeAppend(writer, resumed.slot, resumed.move, { localMembers: 3, targetSets: [] }, payload)
  }
])
const ofUnseen = { slot: resumed.slot, slotEpoch: resumed.move, uid: unseen }
routerScript.push(
  step('registerAccount', {
    ...ofUnseen,
    route: route({ transferId: 't11' }),
    issuedAtMs: 7,
    devicesMax: 1,
    accountId: ''
  }),
  step('endEarlierSignIns', { ...ofUnseen, ids: [12], beforeMs: 9 })
)

const timed = {
  slot: resumed.slot,
  slotEpoch: resumed.move,
  session: `p2p/${unseen}/${unseen}`,
  uid: unseen
}
routerScript.push(
  step('sessionTimer', { ...timed, targetSets: [], version: 0, maxAgeMs: 9_000, maxCount: 0 }),
  [
    'append',
    writer => {
      const payload = {
        ...timed,
        deviceId: 'hook',
        clientMsgId: 2,
        type: 2,
        body: Buffer.from('hi')
      }
      const permissions = {
        isBackEnd: false,
        blocksPeer: false,
        editWindowMs: 0,
        statesLifetime: true
      }
      writeAppend(
        writer,
        timed.slot,
        timed.slotEpoch,
        { localMembers: 3, targetSets: [] },
        payload,
        permissions
      )
    }
  ]
)

routerScript.push(
  step('resume', { index: 3e9, epoch: 95, era: 4, slots: [resumed.slot] }),
  step('appendFork', {
    ...resumed,
    move: 95,
    forkMsgid: 3,
    targetSets: ['s2'],
    messages: [stored(4, 'gus')]
  })
)

routerScript.push(
  slotStep('imported', 95, 0, resumed.slot),
  step('resumed', {}),
  step('dropCopy', { ...resumed, forkMsgid: 2 }),
  step('resetMembers', { uids: ['gus'] }),
  step('dropMessages', { limit: 9 })
)

routerScript.push(
  step('maintainRecords', {
    slot: resumed.slot,
    slotEpoch: 95,
    owner: 'gus',
    id: 81,
    changes: [
      { key: 'u/c/', version: 0, content: { value: Buffer.from('1'), dueAtMs: 0, isTask: false } }
    ],
    quotas: [0]
  })
)

const ofRevoked = { slot: resumed.slot, slotEpoch: 95, uid: unseen }
const writeAccount = (id: number, account: object): Step => {
  const content = { value: Buffer.from(JSON.stringify(account)), dueAtMs: 0, isTask: false }
  const changes = [{ key: 'u/account/', version: undefined, content }]
  return step('writeRecords', { ...ofRevoked, owner: unseen, id, changes })
}
routerScript.push(
  step('startRevocationLog', { secrets: [{ collection: 'account', path: 'passwordHash' }] }),
  writeAccount(501, { createdAtMs: 1, role: 'viewer', passwordHash: 'a' }),
  writeAccount(502, { createdAtMs: 1, role: 'none', passwordHash: 'b' }),
  step('revokeUser', { ...ofRevoked, change: 'ban', after: 0 }),
  step('userChange', { ...ofRevoked, change: 'unban', after: 1 }),
  step('revokeUser', { ...ofRevoked, change: 'tenant-ban', after: 2 }),
  step('beginErasure', { ...ofRevoked, after: 3 })
)

const notes = `p2p/${unseen}/${unseen}`
const appendKeyed = (key: number): Step => [
  'appendKeyed',
  writer => {
    const content = { clientMsgId: 2 ** 52 + key, type: 0, body: Buffer.from('hello') }
    const payload = { session: notes, uid: unseen, deviceId: 'shop', ...content }
    const permissions = { isBackEnd: true, blocksPeer: false, editWindowMs: 0, keysMax: 300 }
    writeAppend(writer, ofRevoked.slot, ofRevoked.slotEpoch, routing, payload, permissions)
  }
]
routerScript.push(appendKeyed(7), appendKeyed(5))
routerScript.push(
  step('expireKeys', {
    beforeMs: entryWallMs + 1_000 * (routerScript.length - 1),
    buckets: [`${notes}/${unseen}/`]
  }),
  step('keyedGroupChange', {
    ...ofRevoked,
    session: `group/${unseen}`,
    epoch: 7,
    owners: [],
    targetSets: [],
    uid: unseen,
    id: 3,
    change: { ...blankChange, action: 'create' },
    membersMax: 9,
    largeAbove: 8,
    digest: 77,
    keysMax: 300
  }),
  step('boundRevocationLog', {}),
  writeAccount(503, { createdAtMs: 1, role: 'none', passwordHash: 'c' })
)

// A slot with a write log, and one that arrives through a write log.
const tracked = { slot: ofRevoked.slot, move: 96 }
const streamed = { slot: table.slotOf('dan'), move: 97 }
const noMessages = { preview: 0, atMs: 0, ordinal: 0, members }
const progress = { move: 97, source: 's2', log: 3, position: 4, copiedBytes: 5, servedAtMs: 6 }
routerScript.push(
  step('trackSlot', { ...tracked, capacity: 128 }),
  writeAccount(504, { createdAtMs: 1, role: 'none', passwordHash: 'd' }),
  step('untrackSlots', { slots: [tracked] }),
  slotStep('rescue', streamed.move, 0, streamed.slot),
  step('importRows', {
    ...streamed,
    rows: [progressRow(streamed.slot, { ...progress, step: 'orders', after: 'key' })]
  }),
  step('importSessions', {
    ...streamed,
    sessions: [{ ...copy, latest: 0, state: noMessages, senders: Buffer.alloc(0) }]
  }),
  step('importOrder', { ...streamed, uid: 'dan', count: 7 }),
  step('unlistSessions', { ...streamed, sessions: [copy.session] })
)
routerScript.push([
  'appendWide',
  writer => {
    const content = { clientMsgId: 1, type: 0, body: Buffer.from('hello') }
    const payload = { session: notes, uid: unseen, deviceId: 'wide', ...content }
    const targetSets = Array<string>(256).fill('s')
    writeAppend(
      writer,
      ofRevoked.slot,
      ofRevoked.slotEpoch,
      { localMembers: 0, targetSets },
      payload
    )
  }
])
routerScript.push(step('logEdits', {}))

const node = { nodeId: 'n7', address: '10.0.0.7:7000' }
const gateway = {
  ...node,
  role: 'transfer',
  id: 't1',
  setId: 's1',
  clientAddresses: ['tcp://10.0.0.7:7100'] as string[],
  version: '1.0.0',
  stopping: false
} as const
const newSet = { setId: 's3', epoch: 20, zone: 'z', weight: 150 }
const routers = [{ replicaId: 2, ...node }]

const ofSecondSet = [...Array(slotCount).keys()]
  .filter(slot => table.owner(slot)?.setId === 's2')
  .slice(0, 2)
const inFirstSet = { sets: ['s1'], isExclusive: false }
const arbiterScript: readonly ArbiterCommand[] = [
  { type: 'bootstrap', table: encodeTable({ ...table.table!, level: tableLevels['1.1.0'] }) },
  { type: 'announce', process: { ...gateway, bootId: 11 } },
  { type: 'announce', process: { ...gateway, bootId: 12 } },
  { type: 'down', endpoint: 'transfer/t1', bootId: 12 },
  { type: 'place', router: { setId: 's1', replicaId: 4, role: 'learner', ...node } },
  { type: 'move', slot: 5, to: 's2' },
  { type: 'endMove', slot: 5, epoch: 6, done: true },
  ...(['add', 'drain', 'clean', 'remove'] as const).map(
    step => ({ type: 'set', change: { step, ...newSet, routers } }) satisfies ArbiterCommand
  ),
  { type: 'routing', request: { type: 'pin', match: 'uid', value: 'ann', setId: 's2' } },
  { type: 'routing', request: { type: 'unpin', match: 'uid', value: 'ann' } },
  {
    type: 'routing',
    request: {
      type: 'setCanary',
      rule: { version: '2.0.0', percent: 5, uids: ['ann'], prefixes: ['b'] }
    }
  },
  { type: 'routing', request: { type: 'removeCanary', version: '2.0.0' } },
  { type: 'set', change: { step: 'lose', ...newSet, setId: 's2', routers } },
  { type: 'level', level: tableLevels['1.1.0'] },
  {
    type: 'settings',
    revision: { version: 1, values: [{ name: 'a.b', json: '2' }], atMs: 77, comment: 'why' }
  },
  { type: 'place', router: { setId: '', replicaId: 4, role: 'learner', ...node } },
  {
    type: 'announce',
    process: { ...gateway, role: 'arbiter', id: '4', bootId: 1, address: 'n7:7001' }
  },
  {
    type: 'recover',
    table: encodeTable({ ...table.table!, level: tableLevels['1.1.0'] }),
    arbiters: [{ replicaId: 4, ...node }]
  },
  {
    type: 'addKey',
    key: {
      name: 'shop',
      hash: 'ab'.repeat(32),
      scopes: ['tokens'],
      tenant: '',
      createdAtMs: 1_000,
      expiresAtMs: 2_000,
      callsPerSecond: 5
    }
  },
  { type: 'revokeKey', hash: 'ab'.repeat(32) },
  { type: 'replaced', knownEpoch: 7 },
  { type: 'takeOver' },
  {
    type: 'addKey',
    key: {
      name: 'k',
      hash: 'ab'.repeat(32),
      scopes: [],
      tenant: '',
      createdAtMs: 1,
      expiresAtMs: 0,
      callsPerSecond: 0
    }
  },
  { type: 'keyScopes', hash: 'ab'.repeat(32), scopes: ['tokens'] },
  { type: 'level', level: 5 },
  { type: 'zone', change: { step: 'drain', drained: { zone: 'east', nodes: ['n1'] } } },
  { type: 'routing', request: { type: 'addTenant', id: 'acme', prefix: 'acme-' } },
  { type: 'routing', request: { type: 'settleSplit', prefix: 'acme-', changedEpoch: 1_000_027 } },
  { type: 'routing', request: { type: 'placeTenant', tenant: 'acme', ...inFirstSet } },
  { type: 'routing', request: { type: 'removeTenant', id: 'acme' } },
  { type: 'level', level: 7 },
  { type: 'mark', setId: 's1', mark },
  { type: 'stable', changes: [{ tenant: '', name: 'orders.get', from: '', to: '1.0' }] },
  { type: 'moves', slots: ofSecondSet, to: 's1' },
  { type: 'endMoves', moves: ofSecondSet.map(slot => ({ slot, epoch: 1_000_033 })), done: true },
  { type: 'takeOverAt', atMs: 3_000 },
  { type: 'level', level: 8 },
  { type: 'resume', request: [{ setId: 's1', replicaId: 2, bootId: 77, index: 2e9, slots: [] }] },
  { type: 'access', request: { type: 'close', sets: ['s1'], sinceMs: 2_000 }, atMs: 4_000 },
  { type: 'access', request: { type: 'open', epoch: 1_000_038, voidsSignIns: true }, atMs: 5_000 },
  { type: 'access', request: { type: 'signOut', tenant: undefined }, atMs: 6_000 },
  { type: 'reject', version: '2.0', services: ['orders'] },
  { type: 'logRevocations', logged: { atMs: 7_000, records: ['{}'] } },
  { type: 'copyRevocations', logged: { atMs: 8e9, records: ['[]'] } },
  { type: 'level', level: 9 },
  { type: 'suspend', tenant: { id: 'acme', prefix: 'acme-' }, isSuspended: true },
  { type: 'lease', holder: { id: 'a', description: 'b', process: 'c' }, isRelease: false },
  { type: 'level', level: 10 },
  { type: 'leak', id: 'abcdef012345', sinceMs: 9_000 },
  { type: 'levelWithNamespaces', level: 12, namespaces: ['order-'] },
  {
    type: 'creation',
    change: 'restrict',
    creation: {
      kind: 'key',
      id: 'abcdef012345',
      name: 'shop',
      creator: 'ann',
      wasListed: true,
      state: 'ending',
      suspendsAtMs: 9_001
    }
  },
  { type: 'routing', request: { type: 'separateTenants', separator: '/' } }
]

/**
 * Applies the entries, and compares them and the rows that each has changed with a file.
 * @returns the keys of all rows that have existed.
 */
function expectBytes(file: string, machine: StateMachine, entries: [string, Buffer][]): string[] {
  const rows = new MapRows()
  const keys = new Set<string>()
  const lines: string[] = []
  for (const [i, [name, entry]] of entries.entries()) {
    const before = rows.copy()
    machine.apply(i + 1, entry, rows)
    lines.push(`${name} ${entry.toString('hex')}`)
    const linesBefore = lines.length
    for (const key of rows.map.keys()) keys.add(key)
    for (const key of [...keys].sort()) {
      const [was, is] = [before, rows].map(all => all.get(key)?.toString('hex') ?? 'deleted')
      if (was !== is) lines.push(`  ${JSON.stringify(key)} ${is}`)
    }
    if (name !== 'level') expect(lines.length, `${i}: ${name} has effect`).not.toBe(linesBefore)
  }
  expectRecorded(file, lines, 'released bytes never change')
  return [...keys]
}

routerScript.push(
  step('attributedGroupChange', {
    ...ofRevoked,
    session: `group/${unseen}`,
    epoch: 7,
    owners: [],
    targetSets: [],
    uid: '',
    id: 4,
    change: { ...blankChange, action: 'update', settings: { data: { state: 'paid' } } },
    membersMax: 9,
    largeAbove: 8,
    keysMax: 300,
    caller: 'backend'
  })
)
routerScript.push(step('raiseTimeFloor', { floorMs: 78, limitMs: 60_077 }))
routerScript.push(
  step('setInformed', { audience: 5, slotEpoch: 6 }),
  step('userChange', { ...ofRevoked, change: 'unban', after: 4 }),
  step('confirmNotice', { ...ofRevoked, changes: 5 })
)

const ofTenant = Array.from({ length: 100_000 }, (_, i) => `shared/${i}`).find(
  name => table.slotOf(name) === ofRevoked.slot
)!
const tenantRules = { version: 3, quotaBytes: 900, maxAgeMs: 5_000, maxCount: 7, isErased: false }
routerScript.push(
  step('useTenantSeparator', { separator: '/' }),
  step('writeRecords', {
    ...ofRevoked,
    owner: ofTenant,
    id: 91,
    changes: [
      {
        key: 's/tenant-notice/shared/',
        version: 0,
        content: { value: Buffer.from(JSON.stringify(tenantRules)), dueAtMs: 0, isTask: false }
      }
    ]
  }),
  step('tenantScheduled', { prefix: 'shared/', version: 3 })
)

routerScript.push(
  step('compoundGroupChange', {
    ...ofRevoked,
    session: `group/${unseen}`,
    epoch: 7,
    owners: [],
    targetSets: [],
    uid: '',
    id: 5,
    change: { ...blankChange, action: 'update', settings: { data: { state: 'open' } } },
    membersMax: 9,
    largeAbove: 8,
    keysMax: 300,
    caller: 'backend',
    extras: { labels: ['open'], add: [ofTenant], remove: ['nobody'], ifVersion: undefined }
  })
)

describe('the bytes of all commands and rows are fixed', () => {
  it('for routers', () => {
    const machine = new RouterMachine()
    const entries = routerScript.map(([name, write, count = 1], i): [string, Buffer] => {
      const writer = new ByteWriter()
      beginEntry(writer, slotCount, [], i + 1 === splitIndex ? splits : [])
      write(writer)
      return [name, finishEntry(writer, count, entryWallMs + 1_000 * i)]
    })
    const keys = expectBytes('router.txt', machine, entries)
    const covered = new Set(entries.map(([name]) => name))
    for (const [name, command] of Object.entries(commands)) {
      if (!('example' in command)) continue
      const example = entryOf(writer => command.write(writer, command.example))
      const steps: [string, Buffer][] = [
        ['own', entryOf(ownAll)],
        [name, example]
      ]
      keys.push(...expectBytes(`examples/${name}.txt`, new RouterMachine(), steps))
      covered.add(name)
    }
    expect(covered, 'each command has an example').toEqual(new Set(Object.keys(commands)))
    const kinds = machine.catalog.kinds().map(({ name }) => name)
    expect(new Set(keys.map(key => key.split('/')[1]))).toEqual(new Set(kinds))
  })

  it('for arbiters', () => {
    const entries = arbiterScript.map((variant): [string, Buffer] => [
      variant.type,
      // This command has an effect only after one that has succeeded.
      encodeCommands(
        variant.type === 'logRevocations' ? [{ type: 'level', level: 8 }, variant] : [variant]
      )
    ])
    const keys = expectBytes('arbiter.txt', new ArbiterMachine(), entries)
    expect(new Set(entries.map(([name]) => name))).toEqual(new Set(commandTypes))
    // Arbiters have no catalog of rows, so the declarations of `RowFormat` are counted.
    const folder = new URL('../../src/arbiter/', import.meta.url)
    const formats = readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter(name => /(?<!\.test)\.ts$/.test(name))
      .flatMap(name => readFileSync(new URL(name, folder), 'utf8').match(/\bversion: \d/g) ?? [])
    expect(new Set(keys.map(key => key.split('/')[0])).size).toBe(formats.length)
  })
})

it('the layout of a command cannot have added fields', () => {
  const layout = struct({ slot: uint(), untilMs: added(uint(), 0) })
  expect(() => command({ number: 99, layout, apply: () => ({}) })).toThrow(/added fields/)
  // The format of an arbiter log entry.
  expect(() => list(variant({ later: layout }))).toThrow(/added fields/)
})

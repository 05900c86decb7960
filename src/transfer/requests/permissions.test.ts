import { errorCodes } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import {
  blankChange,
  type KindName,
  messageKinds,
  type Packet,
  packet,
  plainHeader,
  requestsWith
} from '@ringset/protocol/packets'
import { probePrefix } from '@ringset/protocol/records'
import { authorize } from '@ringset/protocol/server'
import { groupActions, uses } from '@ringset/protocol/testing'
import { type Action, actions, openPolicy, type Policy } from '@ringset/routing-table/access'
import { packetSamples } from '@ringset/test/support/packet-samples.ts'
import { page, TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

const namespace = (allow: readonly Action[], otherwise: readonly Action[] = []): Policy => [
  { prefix: 'order-', allow, name: 'the namespace "order-"' },
  { prefix: '', allow: otherwise, name: 'permissions.default' }
]
const without = (denied: Action): Action[] => actions.filter(action => action !== denied)

/** The packets that need an action. No other packet of a client may be refused by a policy. */
const needs: Record<string, Action> = {
  'SEND content': 'send',
  'SEND edit': 'edit',
  'SEND recall': 'recall',
  'SEND reaction': 'react',
  'SEND unreaction': 'react',
  'SEND pin': 'pin',
  'SEND unpin': 'pin',
  SIGNAL: 'send',
  ROOM_SEND: 'send',
  ROOM_JOIN: 'join',
  'RETENTION set': 'manage',
  ...Object.fromEntries(groupActions.map(action => [`GROUP_CHANGE ${action}`, 'manage'])),
  'GROUP_CHANGE create': 'create',
  'GROUP_CHANGE join': 'join',
  'GROUP_CHANGE leave': 'leave',
  'GROUP_CHANGE delete': 'delete'
}

/** Every variant of every packet that a client can send after CONNECTED, by name. */
function clientPackets(uid: string, session: string, room: string): Map<string, Packet> {
  const ofClients = ['PING', 'PUSH_ACK', 'WATCH', 'HISTORY', 'SEND', 'SIGNAL', 'REQUEST']
  const rooms = Object.keys(uses).filter(kind => /^ROOM_(?!PUBLISH)/.test(kind))
  const variants: Partial<Record<KindName, Record<string, object>>> = {
    SEND: Object.fromEntries(
      (['content', 'edit', 'recall', 'reaction', 'unreaction', 'pin', 'unpin'] as const).map(
        name => [name, { header: { ...plainHeader, kind: messageKinds[name] } }]
      )
    ),
    GROUP_CHANGE: Object.fromEntries(
      groupActions.map(action => [action, { change: { ...blankChange, action } }])
    ),
    RETENTION: { get: { policy: undefined }, set: { policy: { maxAgeMs: 1, maxCount: 0 } } }
  }
  const packets = new Map<string, Packet>()
  for (const kind of [...ofClients, ...rooms, ...requestsWith('users')] as KindName[]) {
    const sample: object = packetSamples[kind]
    const place = Object.entries({ uid, session, room }).filter(([field]) => field in sample)
    for (const [name, fields] of Object.entries(variants[kind] ?? { '': {} })) {
      const payload = { ...sample, ...Object.fromEntries(place), ...fields }
      const header = { bootId: 9, sequence: packets.size + 1 }
      packets.set(`${kind} ${name}`.trim(), packet(kind, payload as never, header) as Packet)
    }
  }
  return packets
}

/** The packets that a gateway refuses because of its policy, with the reasons. */
function refusals(policy: Policy, sessionOf: (uid: string) => string, room: string) {
  const harness = new TransferHarness({ policy })
  const connId = harness.online()
  const refused: Record<string, string> = {}
  for (const [name, sent] of clientPackets(harness.uid, sessionOf(harness.uid), room)) {
    harness.env.sent.length = 0
    harness.client(connId, sent)
    const text = harness.links.take(connId, 'ERROR')[0]?.payload.text ?? ''
    if (!text.includes('not allowed by')) continue
    refused[name] = text
    expect(harness.env.sent, `${name} goes no further`).toEqual([])
  }
  return refused
}

describe.each(actions)('a gateway whose policy denies %s', denied => {
  const expected = (rule: string) =>
    Object.fromEntries(
      Object.keys(needs)
        .filter(name => needs[name] === denied)
        .map(name => [name, `the action "${denied}" is not allowed by ${rule}`])
    )

  it.each(['order-3', 'ORDER-3'])('refuses exactly the packets of that action in %s', name => {
    const policy = namespace(without(denied), actions)
    expect(refusals(policy, () => `group/${name}`, name)).toEqual(
      expected('the namespace "order-"')
    )
  })

  it.each([
    ['other names', () => 'group/orders'],
    ['direct conversations', (uid: string) => p2pSession(uid, 'order-3')]
  ])('applies the default to %s', (_, sessionOf) => {
    const policy = namespace(actions, without(denied))
    expect(refusals(policy, sessionOf, 'lobby')).toEqual(expected('permissions.default'))
  })
})

it("a user's own notes need no permission", () => {
  const refused = refusals(namespace(actions), uid => p2pSession(uid, uid), 'order-3')
  expect(refused).toEqual({})
})

it('test users need no permission among themselves, but cannot reach others', () => {
  const [own, other] = [`${probePrefix}1`, `${probePrefix}2`]
  const isRefused = (uid: string, session: string, name = 'SEND content', uids: string[] = []) => {
    const sent = clientPackets(uid, session, 'lobby').get(name)!
    if (sent.kind === 'GROUP_CHANGE') Object.assign(sent.payload.change, { uids })
    return authorize(namespace([]), undefined, uid, sent) instanceof Error
  }
  expect(isRefused(own, p2pSession(own, other))).toBe(false)
  expect(isRefused(own, `group/${own}`, 'GROUP_CHANGE create', [other])).toBe(false)
  expect(isRefused(own, p2pSession(own, 'ann'))).toBe(true)
  expect(isRefused('ann', p2pSession(own, 'ann'))).toBe(true)
  expect(isRefused('ann', `group/${own}`)).toBe(true)
  expect(isRefused(own, 'group/order-3')).toBe(true)
  expect(isRefused(own, `group/${own}`, 'GROUP_CHANGE add', [other, 'ann'])).toBe(true)
})

it.each([
  ['follows the policy and the members, without a new WATCH', true],
  ["is not granted by a user's group", false]
])('presence in a group %s', (_, isTrusted) => {
  const harness = new TransferHarness({ policy: namespace([]) })
  const connId = harness.online()
  let members = ['bob']
  let online: readonly string[] | undefined
  const shown = (): unknown => {
    for (let i = 0; i < 30; i++) {
      for (const asked of harness.take('GROUP_ORIGIN'))
        harness.reply(asked, 'GROUP_ORIGIN_OK', { isTrusted })
      for (const asked of harness.take('CONTACTS')) {
        const contacts = asked.packet.payload.groups?.join() === 'group/order-3' ? members : []
        harness.reply(asked, 'CONTACTS_OK', { contacts, visible: true, changes: 0 })
      }
      for (const asked of harness.take('ONLINE')) {
        const { uid, others } = asked.packet.payload
        harness.reply(asked, 'ONLINE_OK', { online: [uid, ...others] })
      }
      harness.pass(50)
    }
    online = harness.links.take(connId, 'PRESENCE').at(-1)?.payload.online ?? online
    return online
  }
  const watch = { uids: ['bob', 'cid'], groups: ['group/order-3', 'group/club'] }
  harness.client(connId, packet('WATCH', watch, { bootId: 9, sequence: 1 }))
  expect(shown()).toEqual([])
  harness.limits.policy = namespace(['presence'])
  expect(shown()).toEqual(isTrusted ? ['bob'] : [])
  members = ['cid']
  const event = page('group/order-3', 1, 1)
  const header = { ...plainHeader, kind: messageKinds.membership }
  harness.deliver([connId], [{ ...event, messages: [{ ...event.messages[0]!, header }] }])
  expect(shown()).toEqual(isTrusted ? ['cid'] : [])
  const { transferBootId } = harness.transfer
  for (const isLifted of [false, true]) {
    const unwatch = { transferBootId, connIds: [connId], uid: 'cid', isLifted }
    harness.transfer.onPacket('router/s1/1', packet('UNWATCH', unwatch))
    expect(shown()).toEqual(isTrusted && isLifted ? ['cid'] : [])
  }
  harness.limits.policy = namespace([])
  expect(shown()).toEqual([])
})

it('a connection leaves a room whose namespace no longer allows joining', () => {
  const harness = new TransferHarness({ policy: namespace(['join']) })
  const connId = harness.online()
  harness.client(connId, packet('ROOM_JOIN', { room: 'order-3', after: 0 }))
  harness.pass(50)
  const lease = { leaseId: 1, listeners: 1, settings: undefined, messages: [] }
  for (const asked of harness.take('ROOM_LEASE')) harness.reply(asked, 'ROOM_LEASE_OK', lease)
  harness.pass(50)
  expect(harness.links.take(connId, 'ROOM_JOIN_OK')).toHaveLength(1)
  harness.limits.policy = namespace([])
  harness.pass(1_000)
  expect(harness.links.take(connId, 'ROOM_LEFT')).toMatchObject([
    { payload: { room: 'order-3', code: errorCodes.FORBIDDEN.number } }
  ])
})

describe('with isolated tenants', () => {
  const table = { tenants: [{ id: 'acme', prefix: 'acme-', first: 60, count: 4 }] }

  it.each([
    ['acme-ann', 'group/acme-trips'],
    ['bob', 'group/trips']
  ])('a search of %s in open groups keeps only %s', (uid, own) => {
    const sessions = ['group/trips', 'group/acme-trips', 'p2p/acme-ann/acme-cid', 'malformed']
    const search = packet('SEARCH_OPEN', { uid, words: 'lunch', sessions, limit: 20, after: '' })
    expect(authorize(openPolicy, table, uid, search)).toMatchObject({
      payload: { sessions: [own] }
    })
  })

  it('a group cannot pass to a user of another tenant, whose state the refusal would show', () => {
    const passTo = (heir: string) => {
      const change = { ...blankChange, action: 'role', role: 'owner', uids: [heir] }
      const request = packet('GROUP_CHANGE', { session: 'group/trips', change } as never)
      return authorize(openPolicy, table, 'bob', request) === request
    }
    expect([passTo('cid'), passTo('acme-ann')]).toEqual([true, false])
  })
})

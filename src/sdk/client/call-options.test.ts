import { getEventListeners } from 'node:events'
import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { type CallSamples, groupSamples, sampleCalls } from '@ringset/test/support/call-samples.ts'
import { GatewayHarness, platforms } from '@ringset/test/support/gateway-harness.ts'
import { describe, expect, it, vi } from 'vitest'
import type { BasicClient, CallOptions } from './api.ts'
import { Bots } from './bots/bots.ts'
import { Team } from './directory/team.ts'
import type { Room } from './rooms/room-api.ts'

const to = 'p2p/ann/bob'
/** These methods do not wait for the cluster, or have a test of their own. */
type Others =
  'connect' | 'messages' | 'close' | 'forget' | 'stored' | 'countUnsent' | 'flushReads' | 'fetch'
const samples: Omit<CallSamples<BasicClient>, Others> = {
  send: [to, 'hi'],
  sendAll: [[{ to: 'bob', body: 'hi' }]],
  history: [to, { newest: 5 }],
  conversations: [{}],
  showPresence: [false],
  request: ['orders.list', {}],
  threadHistory: [to, 1, 0],
  markThreadRead: [to, 1, 2],
  threads: [],
  follow: [to, 1, true],
  mentions: [0],
  edit: [to, 1, 'new'],
  recall: [to, 1],
  react: [to, 1, '👍'],
  unreact: [to, 1, '👍'],
  pin: [to, 1],
  unpin: [to, 1],
  reactors: [to, 1, '👍'],
  pinned: [to],
  search: ['word', {}],
  updateSettings: [to, { archived: true }],
  notifyLevel: [],
  setNotifyLevel: ['all'],
  markConversationRead: [to],
  markAllRead: [],
  clear: [to],
  retention: [to],
  setRetention: [to, { maxCount: 5 }],
  storage: [],
  accept: [to],
  block: ['bob'],
  unblock: ['bob'],
  blocked: [],
  privacy: [],
  updatePrivacy: [{}]
}
const roomSamples: CallSamples<Room> = { join: [], send: ['hi'] }
const access = { groups: ['team'] }
const teamSamples: CallSamples<Team> = {
  groups: ['word', 'cursor'],
  otherGroups: [],
  setName: ['Team'],
  invite: ['bob', 'Bob'],
  invitations: ['cursor'],
  revokeInvitation: ['bob'],
  inviteGuest: ['bob', access, 'Bob'],
  guests: ['cursor'],
  updateGuest: ['bob', access],
  demoteMember: ['bob', access],
  promoteGuest: ['bob'],
  groupsWithGuests: [['team']],
  createLink: [{ limit: 1, ttlSeconds: 60 }],
  links: [],
  revokeLink: ['id']
}
const botSamples: CallSamples<Bots> = {
  commands: [to],
  webhooks: ['team'],
  createWebhook: ['team', 'Builds'],
  removeWebhook: ['team', 'id']
}
const callsOf = (client: BasicClient) => [
  ...sampleCalls(samples, () => client),
  ...sampleCalls(groupSamples, () => client.group('team'), 'group.'),
  ...sampleCalls(roomSamples, () => client.room('lobby'), 'room.')
]

describe('the client of a user', () => {
  const harness = new GatewayHarness(platforms[0])
  const signal = AbortSignal.abort()

  it('cancels each call whose signal is aborted', async () => {
    const client = harness.make()
    await client.connect()
    for (const [method, call] of callsOf(client)) {
      expect.soft(await call({ signal }), method).toBe('CANCELLED')
    }
  })

  it('passes the options on in calls to the entry point', async () => {
    const options = { signal, timeoutMs: 5 }
    const request = vi.fn().mockRejectedValue(new RingsetError('CANCELLED'))
    for (const [method, call] of [
      ...sampleCalls(teamSamples, () => new Team({ request })),
      ...sampleCalls(botSamples, () => new Bots({ request, on: vi.fn() }))
    ]) {
      await call(options)
      expect.soft(request.mock.lastCall?.[2], method).toMatchObject(options)
      request.mockClear()
    }
  })

  it('adds one listener to a signal, however many calls share it', async () => {
    const client = harness.make()
    await client.connect()
    harness.gateway.mute = true
    // A call that backs off waits in `pause`.
    const backOff = ({ signal }: CallOptions) => pause(60_000, signal)
    for (const [method, call] of [...callsOf(client), ['pause', backOff] as const]) {
      const stop = new AbortController()
      const calls = Array.from({ length: 100 }, () => call({ signal: stop.signal }))
      await new Promise(setImmediate)
      expect.soft(getEventListeners(stop.signal, 'abort').length, method).toBeLessThanOrEqual(1)
      stop.abort()
      await Promise.all(calls)
    }
  })

  it('neither connects nor listens with an aborted signal', async () => {
    const client = harness.make()
    const states: unknown[] = []
    client.on('state', state => states.push(state), { signal })
    await expect(client.connect({ signal })).rejects.toMatchObject({ code: 'CANCELLED' })
    await client.connect()
    await expect(client.flushReads({ signal })).rejects.toMatchObject({ code: 'CANCELLED' })
    expect(await client.messages({ signal }).next()).toMatchObject({ done: true })
    expect(states).toEqual([])
  })
})

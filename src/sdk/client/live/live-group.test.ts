import { getEventListeners } from 'node:events'
import { RingsetError } from '@ringset/base'
import { afterEach, expect, it, vi } from 'vitest'
import { type GroupCall, GroupHandle } from '../groups/group.ts'
import type { Group, GroupEvent, GroupInfo, GroupMember } from '../groups/group-api.ts'
import { LiveGroup } from './live-group.ts'

/** Creates ann's live group. Each response reflects `state` at the time of the request. */
function setUp() {
  const info = { version: 1, state: 'member', role: 'member', memberCount: 2, title: 'old' }
  const state = { info: { ...info, requests: [] } as Partial<GroupInfo>, uids: ['ann', 'bob'] }
  const group = {
    info: vi.fn(async () => state.info),
    receipts: async () => [{ uid: 'bob', msgid: 3 }],
    members: async () => state.uids.map(uid => ({ uid, role: 'member' }) as GroupMember)
  }
  const ended = new AbortController()
  const live = new LiveGroup(group as unknown as Group, ended.signal, () => {})
  const receive = (msgid: number, action: GroupEvent['action'], uid: string): void => {
    const event = { msgid, action, uids: [uid], settings: {}, owner: 'bob', title: 'old' }
    live.received(event as unknown as GroupEvent, 'ann')
  }
  return { state, group, live, receive, ended }
}

afterEach(() => vi.useRealTimers())

it('shows a former member the answer of the cluster, without earlier events', async () => {
  const { state, live, receive } = setUp()
  await live.refresh()
  receive(2, 'add', 'cid')
  receive(3, 'add', 'dan')
  state.info = { ...state.info, version: 0, state: 'removed', memberCount: 3, title: 'new' }
  receive(4, 'leave', 'ann')
  await live.read.running
  expect(live.info).toEqual(state.info)
})

it('reads the members again if the user has left and joined during the read', async () => {
  const { state, live, receive } = setUp()
  await live.refresh()
  const loaded = live.loadMembers({})
  state.uids = ['ann', 'bob', 'cid']
  receive(2, 'leave', 'ann')
  receive(4, 'join', 'ann')
  await Promise.all([loaded, live.read.running])
  expect(live.members?.map(({ uid }) => uid)).toEqual(state.uids)
})

it('lists the admins of a large group, and adds its pages and the members that are found', async () => {
  const uids = ['ann', 'bob', 'cid', 'dan', 'eve']
  const roster = uids.map(uid => ({ uid, role: uid === 'eve' ? 'owner' : 'member' }))
  // The responses ignore the filter.
  const call = async (kind: string, { after }: { after: number }) =>
    kind === 'GROUP_INFO'
      ? { state: 'member', memberCount: 6_000 }
      : { members: [roster[after]], next: (after + 1) % uids.length }
  const group = new GroupHandle('lake', call as unknown as GroupCall)
  const live = new LiveGroup(group, new AbortController().signal, () => {})
  const listed = () => live.members?.map(({ uid }) => uid)
  await live.refresh()
  await live.loadMembers({})
  expect(listed()).toEqual(['eve', 'ann'])
  await live.loadMore({ prefix: 'D' })
  await live.loadMore({})
  expect(listed()).toEqual(['eve', 'ann', 'bob', 'dan'])
})

it('keeps the highest receipt of each member, and drops those of members who leave', async () => {
  const { live, receive } = setUp()
  await live.refresh()
  await vi.waitFor(() => expect(live.receipts.all).toEqual([{ uid: 'bob', msgid: 3 }]))
  for (const msgid of [5, 4]) live.receipts.add({ uid: 'bob', msgid })
  expect(live.receipts.all).toEqual([{ uid: 'bob', msgid: 5 }])
  receive(6, 'leave', 'bob')
  expect(live.receipts.all).toEqual([])
})

it('listens to its signal only while it waits to repeat a read', async () => {
  vi.useFakeTimers()
  const { group, live, ended } = setUp()
  group.info.mockRejectedValueOnce(new RingsetError('TIMEOUT'))
  await live.refresh()
  await vi.advanceTimersByTimeAsync(2_000)
  expect([live.info?.version, getEventListeners(ended.signal, 'abort')]).toEqual([1, []])
  group.info.mockRejectedValueOnce(new RingsetError('TIMEOUT'))
  await live.refresh()
  ended.abort()
  expect(vi.getTimerCount()).toBe(0)
})

it('reads the members again after a failure', async () => {
  const { group, live } = setUp()
  vi.spyOn(group, 'members').mockRejectedValueOnce(new RingsetError('TIMEOUT'))
  await expect(live.loadMembers({})).rejects.toThrow()
  await live.read.running
  expect(live.members).toHaveLength(2)
})

it('reports a request if an invitation does not admit the user', async () => {
  const call = async () => ({ state: 'requested' })
  const group = new GroupHandle('lake', call as unknown as GroupCall)
  expect(await group.join({ invitation: 'code' })).toBe('requested')
})

import { at, seen } from '@ringset/test/support/history-lines.ts'
import { describe, expect, it } from 'vitest'
import { judge } from '../check.ts'
import type { GroupEntry } from './group-values.ts'

const line = (f: string, value: object) => ({ ...seen(f, value), key: 'group/team' })
const event = { kind: 'event', from: 'ann', owner: 'ann' } as const
const timeline: GroupEntry[] = [
  { ...event, msgid: 1, action: 'create', uids: ['ann'] },
  { msgid: 2, kind: 'content', from: 'ann', id: 'a' },
  { ...event, msgid: 3, action: 'add', uids: ['bob'] },
  { msgid: 4, kind: 'content', from: 'ann', id: 'b', mentions: ['bob'] },
  { ...event, msgid: 5, action: 'remove', uids: ['bob'] },
  { msgid: 6, kind: 'content', from: 'ann', id: 'c' }
]
const got = (uid: string, entry: GroupEntry) => line('group.message', { uid, device: 'd', entry })
const state = { uid: 'bob', latest: 5, readTo: 3, unread: 1, mentions: 1, readMin: 0, readMax: 0 }
const summary = (device: string, after: number, covers: string, counted: number[] = []) =>
  line('group.summary', { uid: 'bob', device, delivered: true, after, msgid: 4, covers, counted })
const good = [
  line('group.device', { uid: 'bob', device: 'p', passive: true }),
  ...[2, 4].map(i => line('group.message', { uid: 'bob', device: 'p', entry: timeline[i] })),
  summary('p', 3, 'unlisted'),
  ...['ann', 'bob'].map(uid => line('group.device', { uid, device: 'd' })),
  ...timeline.map(entry => got('ann', entry)),
  ...timeline.slice(2, 5).map(entry => got('bob', entry)),
  line('group.result', { uid: 'ann', id: 'b', msgid: 4 }),
  line('group.state', state)
]

function problemsWith(...more: typeof good): readonly string[] {
  return judge(at(...good, ...more)).checks.find(({ name }) => name === 'groups')!.examples
}

describe('the check of groups', () => {
  it('passes a correct history', () => {
    expect(judge(at(...good)).verdict).toBe('pass')
  })

  it('confines a guest to the groups to which a back end has added the guest', () => {
    const problemsOf = (...later: GroupEntry[]) =>
      problemsWith(line('group.guest', { uid: 'gus' }), ...later.map(one => got('ann', one)))
    const add = { ...event, msgid: 7, action: 'add', uids: ['gus'] }
    const leave = { ...add, msgid: 8, from: 'gus', action: 'leave' }
    expect(problemsOf({ ...add, from: '' }, leave)).toEqual([])
    expect(problemsOf(add)).toEqual([expect.stringContaining('a user added the guest')])
    expect(problemsOf({ ...add, from: 'gus', action: 'join' })).toHaveLength(1)
    const open = { joining: 'open', history: 'all', reading: 'anyone' } as const
    const visit = problemsWith(
      line('group.guest', { uid: 'gus' }),
      got('ann', { ...event, msgid: 7, action: 'update', uids: [], ...open }),
      line('group.message', { uid: 'gus', entry: timeline[5] })
    )
    expect(visit).toEqual([expect.stringContaining('as a visitor')])
  })

  it('lets a visitor read an open group until it is closed', () => {
    const update = { ...event, action: 'update', uids: [] }
    const later: GroupEntry[] = [
      { ...update, msgid: 7, joining: 'open', history: 'all', reading: 'anyone' },
      { ...update, msgid: 8, joining: 'closed' }
    ]
    const problemsOf = (uid: string, entry: GroupEntry | undefined) =>
      problemsWith(...later.map(one => got('ann', one)), line('group.message', { uid, entry }))
    expect(problemsOf('cid', timeline[5])).toEqual([])
    expect(problemsOf('cid', later[1])).toHaveLength(1)
    expect(problemsOf('bob', timeline[5])).toHaveLength(1)
  })

  const next = { msgid: 7, kind: 'content', from: 'ann' } as const
  it.each([
    [got('bob', timeline[5]!), 'got 6, but was not a member'],
    [line('group.message', { uid: 'bob', entry: timeline[1] }), 'got 2, but was not a member'],
    [got('bob', timeline[4]!), 'received 5 after 5'],
    [line('group.message', { uid: 'bob', entry: { ...timeline[3], id: 'x' } }), 'disagree'],
    [line('group.device', { uid: 'bob', device: 'e' }), 'lacks 3'],
    [summary('d', 3, 'unlisted'), 'is not passive'],
    [summary('p', 1, 'unlisted'), 'was not a member at 2'],
    [summary('p', 2, 'unlisted'), 'needs 3 itself'],
    [summary('p', 3, 'listed', [4]), 'needs 4 itself'],
    [summary('p', 3, 'activity'), 'needs 4 itself'],
    [summary('p', 3, 'unlisted', [4]), 'counts 4'],
    [got('ann', { ...next, id: 'a' }), 'stored as 2 and as 7'],
    [got('ann', { ...next, from: 'bob' }), 'is not a member'],
    [got('ann', { ...next, msgid: 8 }), 'the messages 7 to 7'],
    [got('ann', { ...event, msgid: 7, action: 'role', owner: 'bob' }), 'no member is the owner'],
    [line('group.result', { uid: 'ann', id: 'd', msgid: 7 }), 'acknowledged message 7'],
    [line('group.result', { uid: 'ann', id: 'c', msgid: 0 }), 'refused, but is stored'],
    [line('group.state', { ...state, unread: 2 }), '2 unread'],
    [line('group.state', { ...state, mentions: 0 }), '0 mentions'],
    [line('group.state', { ...state, readTo: 4, unread: 0 }), 'has read up to 4'],
    [line('group.state', { ...state, latest: 6 }), 'knows of 6']
  ])('finds a violation: %#', (added, text) => {
    expect(problemsWith(added)).toEqual([expect.stringContaining(text)])
  })
})

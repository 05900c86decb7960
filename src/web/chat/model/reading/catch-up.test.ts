import { signal } from '@preact/signals'
import type { Conversation, FollowedThread } from '@ringset/sdk/client'
import { expect, it } from 'vitest'
import { CatchUp, stopsOf } from './catch-up.ts'

const unread = { unread: 1, unreadMentions: 0, notify: 'all', settings: {}, atMs: 1 }
const group = (name: string, fields = {}) =>
  ({ ...unread, session: name, group: { name }, ...fields }) as Conversation
const person = (peer: string, fields = {}) =>
  ({ ...unread, session: peer, peer, ...fields }) as Conversation
const thread = (session: string, root: number, mentions = 0) =>
  ({
    session,
    root,
    mentions,
    atMs: 1,
    unread: 1,
    broadcasts: 0,
    broadcastMentions: 0
  }) as FollowedThread

/** Simulates a user who never finishes reading a conversation. */
function flowOver(conversations: Conversation[], threads: FollowedThread[] = []) {
  const listed = signal(conversations)
  const open = signal<string | undefined>(undefined)
  const flow = new CatchUp(
    () => stopsOf(listed.value, threads),
    () => open.value
  )
  const step = (direction: 'next' | 'previous' = 'next') => {
    open.value = flow[direction]()?.key ?? open.value
    return open.value
  }
  return { listed, open, step }
}

it('visits each unread place in each round, the most personal one first', () => {
  const conversations = [
    person('muted', { notify: 'nothing' }),
    group('plain'),
    group('marked', { unread: 0, settings: { markedUnread: true } }),
    group('read', { unread: 0 }),
    group('mention', { notify: 'mentions', unreadMentions: 1 }),
    person('request', { isRequest: true }),
    person('bob')
  ]
  const { step } = flowOver(conversations, [thread('read', 1), thread('read', 2, 1)])
  const round = ['bob', 'mention', 'read/2', 'read/1', 'plain', 'marked', 'muted']
  expect([...round, ...round].map(() => step())).toEqual([...round, ...round])
})

it('goes back, and then forward to the place that it has left', () => {
  const { step } = flowOver([group('a'), group('b'), group('c')])
  expect([step(), step(), step('previous'), step(), step()]).toEqual(['a', 'b', 'a', 'b', 'c'])
})

it('a busy conversation gets a second turn only after a pause', () => {
  const groups = [group('a'), group('b'), group('c')]
  const { listed, open, step } = flowOver([person('bob'), ...groups])
  expect([step(), step()]).toEqual(['bob', 'a'])
  listed.value = [person('bob', { atMs: 2 }), ...groups]
  expect(step()).toBe('b')
  open.value = undefined
  expect(step()).toBe('bob')
})

import { breakAt, eraMessages } from '@ringset/protocol'
import {
  blankChange,
  encodeGroupEvent,
  type Message,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import { afterEach, expect, it, vi } from 'vitest'
import { amended, encodeAmendment } from '../conversations/amendments.ts'
import type { Group } from '../groups/group-api.ts'
import { OpenConversation, type OpenEnv } from './open-conversation.ts'

const session = 'group/team'
const gap = breakAt(1, 0, 0)
const newEra = breakAt(eraMessages, 1, 0)
const text = { ...gap, from: 'bob', type: 0, atMs: 1 }
const recalled = amended(text, { ...text, ...encodeAmendment('recall', session, 1), msgid: 2 }, '')

/** Opens a group with this history. Its first message is in the archive. */
async function open(history: Message[], state: string, restoredFrom: number, arriving?: Message) {
  vi.useFakeTimers()
  const call = async (kind: string, { from, limit }: { from: number; limit: number }) => {
    if (kind !== 'HISTORY') return { asOf: 0, msgids: [], messages: [] }
    const messages = history.filter(({ msgid }) => msgid >= from).slice(0, limit)
    return { first: 1, latest: history.at(-1)!.msgid, messages, stale: false, archivedTo: 1 }
  }
  const conversations = {
    follow: () => () => {},
    of: () => ({ unread: 0, readTo: 1 }),
    readState: () => {},
    preferences: { loadBlocked: () => {} }
  }
  const env = {
    call,
    conversations,
    unsent: { removeSent: () => {} },
    uid: () => 'ann',
    consume: () => () => {},
    show: () => () => {},
    restoredFrom: () => restoredFrom
  } as unknown as OpenEnv
  const group = { info: async () => ({ state }) } as unknown as Group
  const opened = new OpenConversation(session, group, env, () => {})
  const replace = vi.spyOn(opened.timeline, 'replace')
  const loading = opened.load()
  await Promise.resolve()
  if (arriving) opened.received(arriving)
  await loading
  return { opened, replace, shown: () => opened.timeline.entries.map(({ message }) => message) }
}

afterEach(() => vi.useRealTimers())

it.each([
  ['a refill', [gap], text, 'member', 0, 0],
  ['a takeover', [recalled], text, 'member', eraMessages, 1],
  ['a takeover after writes of the trial', [recalled, newEra], text, 'member', eraMessages, 0],
  ['a recall after a removal', [text], recalled, 'removed', 0, 1]
])('shows %s within a minute', async (_, history, changed, state, restoredFrom, timers) => {
  const { opened, shown } = await open(history, state, restoredFrom)
  await vi.advanceTimersByTimeAsync(600_000)
  history[0] = changed
  await vi.advanceTimersByTimeAsync(60_000)
  expect([shown(), vi.getTimerCount()]).toEqual([history, timers])
  opened.close()
  expect(vi.getTimerCount()).toBe(0)
})

it('does not poll an ordinary conversation, and reads it again at once after a break', async () => {
  const history = [recalled]
  const { opened, shown } = await open(history, 'member', 0)
  expect(vi.getTimerCount()).toBe(0)
  history.splice(0, 1, text, newEra)
  opened.received(newEra)
  await vi.advanceTimersByTimeAsync(0)
  expect(shown()).toEqual(history)
})

it('keeps its first range when a device catches up with its own addition to the group', async () => {
  const body = encodeGroupEvent({
    ...blankChange,
    action: 'add',
    uids: ['ann'],
    owner: 'bob',
    title: ''
  })
  const added = { ...text, body, header: { ...plainHeader, kind: messageKinds.membership } }
  const { replace } = await open([added, { ...text, msgid: 2 }], 'member', 0, added)
  await vi.advanceTimersByTimeAsync(0)
  expect(replace).toHaveBeenCalledOnce()
})

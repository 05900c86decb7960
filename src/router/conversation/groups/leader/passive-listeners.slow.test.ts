import { summaryIn } from '@ringset/protocol/content'
import {
  groupLimits,
  type Interest,
  type Message,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import { far, GroupWorld, near } from '@ringset/test/support/group-world.ts'
import { describe, expect, it } from 'vitest'
import { bucketOf, shardOf } from '../state/groups.ts'
import { delaysMs } from './passive-listeners.ts'

const [owner, local] = near
const [bob, cid, dan] = far
/** After this time, no digest is pending. */
const untilSentMs = delaysMs.hidden + 1_000

/**
 * Creates a four-member large group in which `bob` has `interest`. `news` returns his new pages.
 */
function groupWith(interest: Interest) {
  const made = new GroupWorld({ limits: { largeGroupAbove: 2 } })
  made.change(owner, 'create', { uids: [local, bob, cid] })
  for (const uid of [bob, cid]) made.connect(uid)
  const start = made.send(owner, 'start') as number
  made.pass(untilSentMs)
  made.report(bob, interest)
  let seen = made.pushed(bob).length
  const news = (afterMs = 0): Message[] => {
    made.pass(afterMs)
    const pages = made.pushed(bob).slice(seen)
    seen += pages.length
    return pages.flatMap(({ messages }) => messages)
  }
  return { made, start, news }
}

const shapeOf = (message: Message): string | number =>
  summaryIn(message) ? `${message.clientMsgId + 1} to ${message.msgid}` : message.msgid
const reactionTo = (target: number) => ({ ...plainHeader, kind: messageKinds.reaction, target })

it('the example in the documentation', () => {
  const [ann, eve, fay] = near
  const other = far[3]!
  const readers = [dan, cid, bob, other]
  const made = new GroupWorld({ limits: { largeGroupAbove: 2 } })
  made.change(ann, 'create', { uids: [eve, ...readers] })
  for (const uid of readers) made.connect(uid)
  const start = made.send(ann) as number
  made.pass(untilSentMs)
  made.report(cid, 'shown')
  for (const uid of [bob, other]) made.report(uid, 'hidden')
  const seen = readers.map(uid => made.pushed(uid).length)
  /**
   * Returns what each reader has received since the last call, using the same msgids as the
   * documentation.
   */
  const news = (afterMs = 20): string[] => {
    made.pass(afterMs)
    return readers.map((uid, i) => {
      const pages = made.pushed(uid).slice(seen[i])
      seen[i]! += pages.length
      return pages
        .flatMap(({ messages }) => messages.map(shapeOf))
        .join(', ')
        .replaceAll(/\d+/g, msgid => `${Number(msgid) - start + 100}`)
    })
  }
  made.send(ann)
  expect(news()).toEqual(['101', '101', '', ''])
  made.send(eve, '👍', reactionTo(start + 1))
  expect(news()).toEqual(['102', '', '', ''])
  made.change(ann, 'add', { uids: [fay] })
  expect(news()).toEqual(['103', '', '', ''])
  made.send(ann, 'look', { ...plainHeader, mentions: [bob] })
  expect(news()).toEqual(['104', '102, 103 to 103, 104', '101 to 103, 104', ''])
  made.send(ann)
  expect(news()).toEqual(['105', '105', '', ''])
  expect(news(3_000)).toEqual(['', '', '105 to 105', '101 to 105'])
  expect([shardOf('ann'), bucketOf('ann')]).toEqual([51, 825])
})

describe('a device that does not show a large group', () => {
  it('gets one summary of several messages, and an active one gets them all', () => {
    const { made, start, news } = groupWith('hidden')
    const thread = { root: start, broadcast: false, author: '' }
    made.send(owner, 'a')
    made.send(local, 'reply', { ...plainHeader, thread })
    made.send(owner, 'b')
    made.send(owner, 'edited', { ...plainHeader, kind: messageKinds.edit, target: start + 1 })
    expect(news()).toEqual([])
    const [summary, ...others] = news(3_000)
    expect(others).toEqual([])
    expect(summaryIn(summary!)).toMatchObject({
      covers: 'listed',
      counted: [start + 1, start + 3],
      replies: [{ root: start, msgid: start + 2 }],
      preview: { msgid: start + 3, body: Buffer.from('b') }
    })
    expect(
      made
        .pushed(cid)
        .flatMap(page => page.messages.map(shapeOf))
        .slice(-4)
    ).toEqual([1, 2, 3, 4].map(n => start + n))
  })

  it.each([{ mentions: [bob] }, { mentionsAll: true }])('gets %j at once', header => {
    const { made, start, news } = groupWith('hidden')
    made.send(owner)
    made.send(owner, 'look', { ...plainHeader, ...header })
    expect(news(20).map(shapeOf)).toEqual([`${start + 1} to ${start + 1}`, start + 2])
    expect(news(5_000)).toEqual([])
  })

  it('gets nothing for joins, leaves and reactions', () => {
    const { made, start, news } = groupWith('hidden')
    made.change(owner, 'add', { uids: [near[2]] })
    made.change(local, 'leave')
    made.send(cid, '👍', reactionTo(start))
    expect(news(10_000)).toEqual([])
  })

  it('gets its removal at once, and nothing about later messages', () => {
    const { made, start, news } = groupWith('hidden')
    made.send(owner, 'before')
    made.change(owner, 'remove', { uids: [bob] })
    expect(news(20).map(shapeOf)).toEqual([`${start + 1} to ${start + 1}`, start + 2])
    made.send(owner, 'secret', { ...plainHeader, mentionsAll: true })
    expect(news(10_000)).toEqual([])
  })

  it('does not get the text of a message that is recalled before its summary', () => {
    const { made, start, news } = groupWith('hidden')
    made.send(owner, 'secret')
    made.send(owner, '', { ...plainHeader, kind: messageKinds.recall, target: start + 1 })
    const messages = news(3_000)
    expect(messages.map(shapeOf)).toEqual([`${start + 1} to ${start + 1}`, start + 2])
    expect(messages[0]!.body.includes('secret')).toBe(false)
  })

  it('gets the newest message when it begins to show the group', () => {
    const { made, start, news } = groupWith('hidden')
    made.send(owner)
    made.report(bob, 'shown')
    expect(news().map(shapeOf)).toEqual([start + 1])
  })

  it('gets the first message of a leader that follows many joins', () => {
    const { made, news } = groupWith('hidden')
    for (let at = 0; at < 4_200; at += groupLimits.changeUsers) {
      const uids = Array.from({ length: groupLimits.changeUsers }, (_, i) => `m${at + i}`)
      made.change(owner, 'add', { uids })
    }
    made.pass(2_100)
    made.lead('s2', 2)
    const msgid = made.send(owner)
    news()
    made.report(bob, 'hidden')
    expect(summaryIn(news(3_000).at(-1)!)!.counted).toContain(msgid)
  })

  it('gets the newest message if a digest was sent before its gateway reported it', () => {
    const { made, news } = groupWith('all')
    const msgid = made.send(owner)
    news(3_000)
    made.report(bob, 'hidden')
    expect(news().map(shapeOf)).toEqual([msgid])
  })

  it('gets from a new leader what the old one has not sent', () => {
    const { made, start, news } = groupWith('hidden')
    made.send(owner)
    made.pass(2_100)
    made.lead('s2', 2)
    made.send(owner)
    made.report(bob, 'hidden')
    news()
    expect(summaryIn(news(3_000).at(-1)!)!.counted.slice(-2)).toEqual([start + 1, start + 2])
  })
})

describe('a passive device that shows a large group', () => {
  it('gets messages at once, and the numbers of members and reactions later', () => {
    const { made, start, news } = groupWith('shown')
    made.change(owner, 'add', { uids: [dan] })
    for (const uid of [owner, local, cid]) made.send(uid, '👍', reactionTo(start))
    expect(news()).toEqual([])
    const [summary, reaction, ...others] = news(1_000)
    expect(summaryIn(summary!)).toMatchObject({ covers: 'activity', group: { memberCount: 5 } })
    expect(reaction!.header!.status!.reactions).toMatchObject([{ emoji: '👍', count: 3 }])
    expect(others).toEqual([])
    const msgid = made.send(owner)
    expect(news(20).map(shapeOf)).toEqual([msgid])
  })

  it('gets each event if its user is an admin', () => {
    const { made, start, news } = groupWith('shown')
    made.change(owner, 'role', { uids: [bob], role: 'admin' })
    made.change(local, 'leave')
    expect(news(1_000).map(shapeOf)).toEqual([start + 1, start + 2])
  })

  it('gets no counts for a message from before its join', () => {
    const { made, start, news } = groupWith('shown')
    made.change(bob, 'leave')
    const missed = made.send(owner) as number
    made.change(owner, 'add', { uids: [bob] })
    expect(news(20).map(shapeOf)).toEqual([start + 1, missed + 1])
    made.send(cid, '👍', reactionTo(missed))
    expect(news(1_000).map(({ header }) => header)).toEqual([
      expect.objectContaining({ kind: messageKinds.hidden, target: 0 })
    ])
  })
})

it('a passive device catches up with its join, the newest mentions and the read state', () => {
  const { made, start } = groupWith('hidden')
  const { session } = made
  const mentions = groupLimits.missedMentions + 1
  for (let i = 0; i < mentions; i++) made.send(owner, 'look', { ...plainHeader, mentions: [bob] })
  const last = made.send(owner, 'last') as number
  const sync = (shown: string[]) => {
    const cursors = [{ session, msgid: 0 }]
    return made.get(bob, 'SYNC', { uid: bob, share: 0, cursors, fromNewest: false, skip: 0, shown })
  }
  const { pages, reads } = sync([])
  const kept = Array.from({ length: mentions - 1 }, (_, i) => start + 2 + i)
  const { messages } = pages[0]!
  expect(messages.map(shapeOf)).toEqual([1, `2 to ${start + 1}`, ...kept, `${last} to ${last}`])
  expect(summaryIn(messages.at(-1)!)).toMatchObject({
    covers: 'unlisted',
    preview: { msgid: last }
  })
  expect(reads).toMatchObject([{ latest: last, unread: mentions + 2, mentions }])
  expect(sync([session]).pages[0]!.messages).toHaveLength(last)
})

it('only gateways report interests, and no client sends a summary', () => {
  const { made } = groupWith('all')
  const answer = made.ask(made.leader('s2').endpoint, 'INTEREST', { items: [] }, {}, 'client/a')
  expect(answer.kind).toBe('ERROR')
  expect(made.send(bob, '', { ...plainHeader, kind: messageKinds.summary })).toEqual(
    expect.any(String)
  )
})

import { parseSession } from '@ringset/protocol'
import { conversationLimits } from '@ringset/protocol/packets'
import { uidsOf } from '@ringset/test/support/router-table.ts'
import { brief, UserWorld } from '@ringset/test/support/user-world.ts'
import { describe, expect, it } from 'vitest'
import { blankStatus } from '../state/amendments.ts'

describe.each(['s1', 's2'])('amendments in a session of two with its home in %s', homeSet => {
  it('show in history, catch-up and previews, and are neither unread nor a contact', () => {
    const world = new UserWorld()
    const { ann, bob, session } = world.pair(homeSet)
    world.send(ann, session, 'helo')
    world.send(ann, session, 'hello', 'edit', 1)
    for (const uid of [bob, bob, ann]) world.send(uid, session, '+', 'reaction', 1)
    world.send(ann, session, '+', 'unreaction', 1)
    world.send(bob, session, '', 'pin', 1)
    const shown = 'hello (edited) (pinned) +1!'
    const amendments = [
      '[edit] hello',
      '[reaction] +',
      '[hidden]',
      '[reaction] +',
      '[unreaction] +',
      '[pin]'
    ]
    for (const copy of [false, true]) {
      expect(world.history(bob, session, copy).map(brief)).toEqual([shown, ...amendments])
    }
    const sync = {
      uid: bob,
      share: 0,
      cursors: [{ session, msgid: 0 }],
      fromNewest: false,
      skip: 0
    }
    expect(brief(world.call('SYNC', sync).pages[0]!.messages[0]!)).toBe(shown)
    const [listed] = world.conversations(bob)
    expect([brief(listed!.message), listed!.state.unread]).toEqual([shown, 1])
    expect(world.state(ann, session).unread).toBe(0)
    expect(world.call('CONTACTS', { uid: ann, uids: [bob] }).contacts).toEqual([])
    const pins = world.call('PINS', { uid: bob, session })
    expect([pins.asOf, pins.msgids, pins.messages.map(brief)]).toEqual([7, [1], [shown]])
    expect(world.call('REACTIONS', { uid: ann, session, msgid: 1, emoji: '+' }).uids).toEqual([bob])
    expect(world.request('PINS', { uid: 'eve', session })).toBe('FORBIDDEN')
  })

  it('a preview is not marked as an edit, never replaces one, and cannot come from a user', () => {
    const world = new UserWorld()
    const { ann, bob, session } = world.pair(homeSet)
    const preview = (text: string, asOf: number) => {
      const edit = world.message(ann, session, text, 'edit', 1)
      return { ...edit, header: { ...edit.header, previewOf: { asOf, editedAtMs: 0 } } }
    }
    const shownAfter = (text: string, asOf: number) => {
      const key = parseSession(session).routingKey
      world.ask(world.leaderOf(key), 'APPEND', preview(text, asOf), world.routedBy(key), 'client/b')
      return [false, true].map(copy => brief(world.history(bob, session, copy)[0]!))
    }
    world.send(ann, session, 'link')
    world.send(bob, session, '+', 'reaction', 1)
    expect(world.request('APPEND', preview('forged', 1))).toBe('FORBIDDEN')
    expect(shownAfter('link, title', 1)).toEqual(Array(2).fill('link, title +1!'))
    world.send(ann, session, 'other', 'edit', 1)
    expect(shownAfter('stale', 3)).toEqual(Array(2).fill('other (edited) +1!'))
  })

  it('a recall erases the message and its edits in both sets, and retries remain duplicates', () => {
    const world = new UserWorld()
    const { ann, bob, session } = world.pair(homeSet)
    const sent = [
      world.message(ann, session, 'classified 1'),
      world.message(ann, session, 'classified 2', 'edit', 1),
      world.message(bob, session, '', 'pin', 1),
      world.message(ann, session, '', 'recall', 1)
    ]
    for (const message of sent) world.call('APPEND', message)
    for (const [i, message] of sent.entries()) {
      expect(world.call('APPEND', message)).toMatchObject({ msgid: i + 1, duplicate: true })
    }
    expect([...world.rowsWith('s1', 'classified'), ...world.rowsWith('s2', 'classified')]).toEqual(
      []
    )
    const shown = ['(recalled)', '[hidden]', '[pin]', '[recall]']
    expect(world.history(bob, session, true).map(brief)).toEqual(shown)
    expect(world.call('PINS', { uid: bob, session }).msgids).toEqual([])
    expect(world.send(ann, session, 'again', 'edit', 1)).toBe('MESSAGE_RECALLED')
    expect(world.send(ann, session, '', 'recall', 1)).toBe(5)
  })

  it('move with a slot, and leave no rows behind', () => {
    const world = new UserWorld()
    const { ann, bob, session } = world.pair(homeSet)
    world.send(ann, session, 'classified')
    world.send(ann, session, 'kept')
    world.send(bob, session, '+', 'reaction', 2)
    world.send(ann, session, '', 'pin', 2)
    world.move(ann, 's2')
    expect(world.rowsWith('s1', 'amended')).toEqual([])
    world.send(ann, session, '', 'recall', 1)
    world.move(bob, 's1')
    expect([...world.rowsWith('s1', 'classified'), ...world.rowsWith('s2', 'classified')]).toEqual(
      []
    )
    const shown = world.history(bob, session, true).slice(0, 2).map(brief)
    expect(shown).toEqual(['(recalled)', 'kept (pinned) +1!'])
  })
})

it('an aborted move leaves no copy, which a recall would not reach', () => {
  const world = new UserWorld()
  const { ann, bob, session } = world.pair('s1')
  world.move(bob, 's1')
  world.send(ann, session, 'classified')
  world.abortMove(bob, 's2')
  expect(world.rowsWith('s2', 'classified')).toHaveLength(1)
  world.pass(1_000)
  expect(world.rowsWith('s2', session)).toEqual([])
})

it('an amendment is refused with its reason, and a back end has no edit window', () => {
  const world = new UserWorld({ editWindowMs: 100 })
  const { ann, bob, session } = world.pair('s1')
  world.send(ann, session, 'hello')
  const edit = world.message(ann, session, 'in time', 'edit', 1)
  world.call('APPEND', edit)
  expect(world.send(bob, session, 'mine', 'edit', 1)).toBe('NOT_AUTHOR')
  expect(world.send(bob, session, '', 'recall', 1)).toBe('NOT_AUTHOR')
  for (const target of [2, 3]) {
    expect(world.send(bob, session, '+', 'reaction', target)).toBe('MESSAGE_NOT_FOUND')
  }
  for (let i = 0; i < conversationLimits.emojis; i++)
    world.send(bob, session, `${i}`, 'reaction', 1)
  expect(world.send(ann, session, 'more', 'reaction', 1)).toBe('TOO_MANY_REACTIONS')
  world.pass(200)
  expect(world.send(ann, session, 'late', 'edit', 1)).toBe('EDIT_WINDOW_OVER')
  expect(world.send(ann, session, '', 'recall', 1)).toBe('EDIT_WINDOW_OVER')
  expect(world.call('APPEND', edit)).toMatchObject({ msgid: 2, duplicate: true })
  expect(world.sendAsBackEnd(bob, session, '', 'recall', 1)).toBe('OK')
})

it('a header or body that does not fit its kind is refused', () => {
  const world = new UserWorld()
  const { ann, session } = world.pair('s1')
  world.send(ann, session, 'hello')
  expect(world.send(ann, session, 'reply', 'content', 1)).toBe('BAD_PACKET')
  expect(world.send(ann, session, 'text', 'recall', 1)).toBe('BAD_PACKET')
  expect(world.send(ann, session, '', 'reaction', 1)).toBe('BAD_PACKET')
  expect(world.send(ann, session, 'x'.repeat(65), 'reaction', 1)).toBe('BAD_PACKET')
  expect(world.send(ann, session, 'x', 'edit', 0)).toBe('BAD_PACKET')
  expect(world.send(ann, session, '', 'hidden', 0)).toBe('UNSUPPORTED_MESSAGE')
  for (const forged of [{ status: blankStatus }, { withheld: true }]) {
    const message = world.message(ann, session, 'x')
    const header = { ...message.header, ...forged }
    expect(world.request('APPEND', { ...message, header })).toBe('UNSUPPORTED_MESSAGE')
  }
})

it('an edit waits for its predecessor, like any message (I-8)', () => {
  const world = new UserWorld()
  const { ann, session } = world.pair('s1')
  world.send(ann, session, 'one')
  const [first, second] = ['two', 'three'].map((text, i) => ({
    ...world.message(ann, session, text, 'edit', 1),
    order: { stream: 7, position: i + 1, after: i, window: i + 1, connSeq: 1 }
  }))
  expect(world.request('APPEND', second!)).toBe('OUT_OF_ORDER')
  for (const edit of [first!, second!, first!]) world.call('APPEND', edit)
  expect(brief(world.history(ann, session)[0]!)).toBe('three (edited)')
})

describe('amendments in a group', () => {
  const session = 'group/team'
  function team() {
    const world = new UserWorld({ editWindowMs: 5_000 })
    const [owner = '', ann = ''] = uidsOf(world.view, world.setOf('team'), 2)
    const [bob = '', cy = ''] = uidsOf(world.view, world.setOf('team') === 's1' ? 's2' : 's1', 2)
    world.changeGroup(owner, session, { action: 'create', uids: [ann, bob] })
    return { world, owner, ann, bob, cy }
  }

  it('a former member gets recalls, but no later edits, reactions or pins', () => {
    const { world, owner, ann, bob } = team()
    world.send(ann, session, 'one')
    world.send(ann, session, 'classified')
    world.send(ann, session, 'two', 'edit', 2)
    world.changeGroup(bob, session, { action: 'leave' })
    world.send(ann, session, 'three', 'edit', 2)
    world.send(ann, session, '+', 'reaction', 2)
    world.send(owner, session, '', 'pin', 2)
    world.send(owner, session, '', 'recall', 3)
    for (const copy of [false, true]) {
      const shown = world.history(bob, session, copy).slice(1).map(brief)
      expect(shown).toEqual(['two (edited)', '(recalled)', '[edit] two', '[membership]'])
    }
    expect(world.call('PINS', { uid: bob, session }).msgids).toEqual([])
    expect(world.call('REACTIONS', { uid: bob, session, msgid: 2, emoji: '+' }).uids).toEqual([])
    expect(world.send(bob, session, '+', 'reaction', 2)).toBe('NOT_MEMBER')
    expect(brief(world.history(ann, session)[1]!)).toBe('three (edited) (pinned) +1!')
    expect([...world.rowsWith('s1', 'classified'), ...world.rowsWith('s2', 'classified')]).toEqual(
      []
    )
  })

  it('a new member can neither amend nor learn of earlier messages', () => {
    const { world, owner, ann, cy } = team()
    world.send(ann, session, 'old')
    world.send(owner, session, '', 'pin', 2)
    world.changeGroup(owner, session, { action: 'add', uids: [cy] })
    world.send(ann, session, 'new', 'edit', 2)
    expect(world.send(cy, session, '+', 'reaction', 2)).toBe('MESSAGE_NOT_FOUND')
    expect(world.history(cy, session).map(brief)).toEqual(['[membership]', '[hidden]'])
    expect(world.call('PINS', { uid: cy, session }).msgids).toEqual([])
    expect(world.request('PINS', { uid: 'eve', session })).toBe('NOT_MEMBER')
  })

  it('admins pin and recall at any time, and a muted member can only recall', () => {
    const { world, owner, ann, bob } = team()
    world.send(ann, session, 'one')
    world.send(ann, session, 'two')
    expect(world.send(bob, session, '', 'pin', 2)).toBe('NOT_ADMIN')
    expect(world.send(owner, session, 'mine', 'edit', 2)).toBe('NOT_AUTHOR')
    world.changeGroup(owner, session, { action: 'mute', uids: [ann], untilMs: 2 ** 47 })
    expect(world.send(ann, session, 'loud', 'edit', 2)).toBe('MEMBER_MUTED')
    expect(world.send(ann, session, '', 'recall', 2)).toBe(5)
    world.pass(5_100)
    expect(world.send(owner, session, '', 'recall', 3)).toBe(6)
    expect(world.state(bob, session).unread).toBe(2)
  })
})

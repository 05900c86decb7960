import { RingsetError } from '@ringset/sdk/client'
import { FakeClient } from '@ringset/test/page/fake-client.ts'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { loadLanguage } from '../language/language.ts'
import { Chat } from './chat.ts'
import { type Destination, parsePath, pathOf } from './destination.ts'
import { changesOfOtherTabs, draftsInMemory } from './draft.ts'
import { Uploads } from './files/uploads.ts'
import { findConversations } from './finder.ts'
import { Notices } from './notices.ts'
import type { OpenConversation } from './open-conversation.ts'
import { Outbox, refusalOf } from './unsent/outbox.ts'

await loadLanguage('en', [])

function chatOfAnn(place: Destination = { kind: 'user', name: 'bob' }, drafts = draftsInMemory()) {
  const fake = new FakeClient({ user: 'ann' })
  const chat = new Chat(fake.asClient(), 'ann', drafts)
  onTestFinished(() => chat.stop())
  chat.openPlace(place)
  const open = chat.open.value as OpenConversation
  const live = fake.conversation(open.live)
  const write = (text: string): Promise<void> => {
    open.draft.text = text
    return open.sendDraft()
  }
  const shown = () => open.snapshot.value.items.filter(item => item.kind === 'message')
  return { fake, chat, open, live, write, shown }
}

function see(open: OpenConversation, msgid: number): void {
  open.noteVisible(msgid, msgid, true)
  open.markSeen()
}

describe('the chat of a user', () => {
  // A tab releases its locks when it closes, but the chats of these tests share a process.
  beforeEach(() => void vi.stubGlobal('navigator', {}))
  afterEach(() => void vi.unstubAllGlobals())

  it('opens no conversation for a name that no user can have', () => {
    const { chat } = chatOfAnn()
    for (const name of ['x'.repeat(65), 'a\nb']) {
      chat.openPlace({ kind: 'user', name: 'bob' })
      expect(chat.open.value).toMatchObject({ peer: 'bob' })
      chat.openPlace({ kind: 'user', name })
      expect(chat.open.value).toBeUndefined()
    }
  })

  it('shows the draft that another tab has written, instead of overwriting it', () => {
    const drafts = draftsInMemory()
    const [first, second] = [1, 2].map(() => chatOfAnn(undefined, drafts).open.draft)
    expect(first!.text).toBe('')
    second!.text = 'a long text'
    changesOfOtherTabs.value++
    first!.text += '!'
    expect(drafts.draftOf('p2p/ann/bob')).toBe('a long text!')
  })

  it('lists the draft of a first message', async () => {
    const { chat, open } = chatOfAnn({ kind: 'user', name: 'new' })
    await chat.conversations.refresh()
    open.draft.text = 'hello'
    expect(chat.draftSessions()).toEqual(['p2p/ann/new'])
    open.draft.text = ' '
    expect(chat.draftSessions()).toEqual([])
  })

  it.each<Destination>([
    { kind: 'user', name: 'group/a' },
    { kind: 'user', name: 'room' },
    { kind: 'room', name: 'a/b %' },
    { kind: 'group', name: 'a/b', invitation: 'c/d' }
  ])('has an address for %j', place => {
    expect(parsePath(pathOf(place))).toEqual(place)
  })

  it('keeps the first message of a burst visible, although it was marked as read', () => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const { fake, open } = chatOfAnn()
    for (let msgid = 1; msgid <= 40; msgid++) {
      fake.receive('bob', 'burst')
      if (msgid <= 10) see(open, msgid)
    }
    expect(open.firstToKeepVisible()).toBe(1)
    vi.advanceTimersByTime(1_000)
    expect(open.firstToKeepVisible()).toBe(11)
  })

  it('does not undo a mark as unread that is set while the conversation is open', () => {
    const { open, live } = chatOfAnn()
    live.add('bob', 'read before')
    live.markRead()
    see(open, 1)
    const markRead = vi.spyOn(live, 'markRead')
    live.change({ settings: { ...live.snapshot.settings, markedUnread: true } })
    see(open, 1)
    expect(markRead).not.toHaveBeenCalled()
  })

  it('sends a text with its indentation, without the empty lines around it', async () => {
    const { shown, write } = chatOfAnn()
    for (const text of [' \n\n    if (a)\n\tb \n', 'half \ud83d']) await write(text)
    expect(shown().map(({ text }) => text)).toEqual(['    if (a)\n\tb', 'half \ufffd'])
  })

  it('says that a mention of all has notified no one', async () => {
    const { chat, open, write } = chatOfAnn({ kind: 'group', name: 'lake' })
    vi.spyOn(open, 'mayAlert', 'get').mockReturnValue(false)
    vi.spyOn(chat.people, 'find').mockResolvedValue()
    await write('@all urgent')
    await expect.poll(() => open.unreached.value).toMatchObject({ names: ['all'], outsiders: [] })
  })

  it.each(['all', 'channel', 'Here', 'everyone', '所有人'])('mentions all with @%s', async name => {
    const { open, shown, write } = chatOfAnn({ kind: 'group', name: 'lake' })
    vi.spyOn(open, 'mayAlert', 'get').mockReturnValue(true)
    await write(`@${name} lunch`)
    await write(`\`@${name}\``)
    expect(shown().map(({ content }) => content.mentionsAll)).toEqual([true, undefined])
  })

  it('names a mention of an outsider or of no one, even if it knows all members', async () => {
    const { fake, chat, open, live, write } = chatOfAnn({ kind: 'group', name: 'lake' })
    for (const uid of ['ann', 'bob'])
      chat.people.learn({ uid, name: uid, handle: uid, status: '', pictureId: '' })
    live.change({ members: [{ uid: 'ann' }, { uid: 'bob' }] as never })
    vi.spyOn(chat.people.directory, 'resolve').mockImplementation(async handle => {
      if (handle === 'tom') return fake.profiles.get('u9')!
      throw new RingsetError('USER_UNKNOWN')
    })
    fake.addProfile('u9', 'Tom', 'tom')
    await write('@bob @tom @tmo')
    await expect
      .poll(() => open.unreached.value)
      .toMatchObject({ names: ['tom', 'tmo'], outsiders: ['u9'] })
  })

  it('keeps a quote, and edits that are in progress or wait, for the next start', async () => {
    const drafts = draftsInMemory()
    const { open, live, write, fake } = chatOfAnn(undefined, drafts)
    const edit = vi.spyOn(open.live, 'edit').mockReturnValue(new Promise(() => {}))
    open.subject.value = { action: 'reply', item: live.add('bob', 'secret question') }
    open.draft.text = 'answer'
    open.beginEdit(live.add('ann', 'first'))
    void write('waits')
    expect(open.draft.text).toBe('answer')
    open.beginEdit(live.add('ann', 'second'))
    open.draft.text = 'in progress'
    expect(drafts.sessions().map(drafts.draftOf).join()).not.toContain('secret')
    fake.setState('connected')
    await expect.poll(() => edit.mock.calls).toHaveLength(1)
    edit.mockClear().mockResolvedValue()
    const next = new Chat(fake.asClient(), 'ann', drafts)
    onTestFinished(() => next.stop())
    next.openPlace({ kind: 'user', name: 'bob' })
    const again = next.open.value as OpenConversation
    for (const texts of [
      ['second', 'in progress'],
      ['secret question', 'answer']
    ]) {
      await expect.poll(() => [again.subject.value?.item.text, again.draft.text]).toEqual(texts)
      again.endSubject()
    }
    expect(edit.mock.calls).toMatchObject([[2, { text: 'waits' }, {}]])
    await expect.poll(() => drafts.sessions()).toEqual(['p2p/ann/bob'])
  })

  it('sends what the page of 5.0.0 has left in its queues', async () => {
    const drafts = draftsInMemory()
    const session = 'p2p/ann/bob'
    const result = { id: 'f'.repeat(32), name: 'a', type: 'text/plain', sizeBytes: 1 }
    const message = { id: '1-2', content: { text: 'file' }, atMs: 1 }
    const old = {
      [`queued 2 ${session}`]: { atMs: 2, session, content: { text: 'text' }, uploads: [] },
      'file 1-2': { place: session, name: 'a', type: 'text/plain', details: {}, result, message },
      [`change pin 1 ${session}`]: { kind: 'pin', session, msgid: 1, atMs: 3 }
    }
    for (const [key, value] of Object.entries(old)) drafts.saveDraft(key, JSON.stringify(value))
    const { fake, live } = chatOfAnn(undefined, drafts)
    const pin = vi.fn()
    Object.assign(live, { pin })
    fake.setState('connected')
    await expect.poll(() => pin.mock.calls).toHaveLength(1)
    expect(live.messages.map(({ content }) => content)).toEqual([
      { text: 'file', files: [result] },
      { text: 'text' }
    ])
    expect(drafts.sessions()).toEqual([])
  })

  it('does not label a person who has written as invited', () => {
    const { people } = chatOfAnn({ kind: 'group', name: 'lake' }).chat
    people.noteWriter('u7')
    people.learn({
      uid: 'u7',
      name: 'Mei',
      handle: 'mei',
      status: '',
      pictureId: '',
      state: 'invited'
    })
    expect(people.known('u7')).toMatchObject({ state: undefined })
  })

  it('looks up the handle of a mention, and says so if it cannot', async () => {
    const { chat, shown, open, write } = chatOfAnn({ kind: 'group', name: 'lake' })
    const resolve = vi.spyOn(chat.people.directory, 'resolve')
    resolve.mockRejectedValue(new RingsetError('NO_ENTRY_POINT'))
    await write('hi @mei')
    expect([open.draft.text, chat.notices.current.value?.isFailure]).toEqual(['hi @mei', true])
    await open.sendDraft()
    resolve.mockResolvedValueOnce({
      uid: 'u7',
      name: 'Mei',
      handle: 'mei',
      status: '',
      pictureId: ''
    })
    await write('@mei你好')
    await write('offline again, @Mei. `@code`')
    expect(shown().map(({ content }) => content.mentions)).toEqual([undefined, ['u7'], ['u7']])
  })

  it('sends a file after an outage of any length', async () => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const { fake, live, open } = chatOfAnn()
    const upload = vi.fn().mockRejectedValue(new RingsetError('NO_ENTRY_POINT'))
    const client = fake.asClient()
    const outbox = new Outbox(client, draftsInMemory(), new Notices(), (...args) =>
      uploads.finish(...args)
    )
    onTestFinished(() => outbox.shared.close())
    const uploads: Uploads = new Uploads(client, outbox, async () => ({ upload, discard: vi.fn() }))
    fake.setState('connected')
    uploads.attach(open.live.session, [new File([], 'a')])
    uploads.send(open.live.session, { text: 'the plan' })
    await vi.advanceTimersByTimeAsync(600_000)
    upload.mockResolvedValue({ id: 'f' })
    await vi.advanceTimersByTimeAsync(120_000)
    expect(live.messages.map(({ text }) => text)).toEqual(['the plan'])
  })

  it('keeps the text of a refused edit, and the draft', async () => {
    const { fake, chat, open, live, write } = chatOfAnn()
    fake.setState('connected')
    open.draft.text = 'draft'
    open.beginEdit(live.add('ann', 'old'))
    await write('new')
    await expect
      .poll(() => [open.draft.text, chat.notices.current.value?.isFailure])
      .toEqual(['new', true])
    open.endSubject()
    expect(open.draft.text).toBe('draft')
  })

  it('sends only the last of the waiting changes, and keeps one that is refused', async () => {
    const { fake, chat, open, live, write } = chatOfAnn()
    const edit = vi.spyOn(open.live, 'edit').mockResolvedValue()
    Object.assign(live, { recall: () => Promise.reject(new RingsetError('EDIT_WINDOW_OVER')) })
    fake.setState('connecting')
    const item = live.add('ann', 'old')
    for (const [shown, text] of [
      ['old', 'new'],
      ['new', 'newer']
    ]) {
      open.beginEdit(item)
      expect(open.draft.text).toBe(shown)
      await write(text!)
    }
    chat.outbox.change({ kind: 'recall', session: live.session, msgid: item.msgid! })
    expect(chat.outbox.shownChanges.value).toMatchObject([{ text: 'newer' }, { kind: 'recall' }])
    fake.setState('connected')
    await expect
      .poll(() => chat.outbox.shownChanges.value)
      .toMatchObject([{ kind: 'recall', error: { code: 'EDIT_WINDOW_OVER' } }])
    expect(edit.mock.calls).toMatchObject([[item.msgid, { text: 'newer' }, {}]])
  })

  it('keeps a newer edit of another device, and marks the waiting one as refused', async () => {
    const { fake, chat, open, live, write } = chatOfAnn()
    const edit = vi.spyOn(open.live, 'edit').mockResolvedValue()
    const item = live.add('ann', 'meet at 1')
    open.beginEdit(item)
    await write('meet at 2')
    live.change({ items: [{ ...item, text: 'meet at 3', content: { text: 'meet at 3' } }] })
    fake.setState('connected')
    await expect.poll(() => chat.outbox.entries.value[0]?.error).toBeDefined()
    expect(refusalOf(chat.outbox.entries.value[0]!)).toMatch(/another device/)
    expect(edit).not.toHaveBeenCalled()
    expect([...chat.drafts.marks.value]).toEqual([
      [live.session, { kind: 'failed', text: 'edit to meet at 2' }]
    ])
    chat.outbox.shared.retry(chat.outbox.entries.value[0]!.id)
    await expect.poll(() => edit.mock.calls).toMatchObject([[1, { text: 'meet at 2' }, {}]])
    await expect.poll(() => chat.drafts.marks.value.size).toBe(0)
  })

  it('replaces its own edit whose response was lost', async () => {
    const { fake, open, live, write } = chatOfAnn()
    const edit = vi.spyOn(open.live, 'edit').mockResolvedValue()
    const item = live.add('ann', 'first')
    for (const text of ['second', 'third']) {
      open.beginEdit(item)
      await write(text)
    }
    live.change({ items: [{ ...item, text: 'second', content: { text: 'second' } }] })
    fake.setState('connected')
    await expect.poll(() => edit.mock.calls).toMatchObject([[1, { text: 'third' }, {}]])
  })

  it('keeps the waiting edit of a deleted message out of the composer', async () => {
    const { fake, chat, open, live, write } = chatOfAnn()
    const item = live.add('ann', 'old')
    open.beginEdit(item)
    await write('new')
    live.change({ items: [{ ...item, recalled: true }] })
    fake.setState('connected')
    await expect
      .poll(() => chat.outbox.shownChanges.value)
      .toMatchObject([{ text: 'new', error: { code: 'MESSAGE_RECALLED' } }])
    expect(open.subject.value).toBeUndefined()
  })

  it.each(['deleted', 'unreadable'])('forwards no original that is %s by then', async state => {
    const { fake, chat, live, write } = chatOfAnn()
    const source = fake.with('carla')
    const item = source.add('carla', 'wrong claim')
    chat.outbox.forward({ session: source.session, msgid: 1 }, live.session, '')
    await write('after it')
    if (state === 'deleted') source.change({ items: [{ ...item, recalled: true }] })
    else vi.spyOn(fake, 'history').mockRejectedValue(new RingsetError('NOT_MEMBER'))
    fake.setState('connected')
    await expect.poll(() => live.messages.map(({ text }) => text)).toEqual(['after it'])
    expect(chat.drafts.marks.value.get(live.session)).toEqual({
      kind: 'failed',
      text: expect.stringMatching(/not forwarded.*(deleted|not a member)/)
    })
  })

  it('shows a failure for as long as its dialog is open', async () => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const { notices } = chatOfAnn().chat
    const release = notices.holdFailures()
    await notices.attempt(() => Promise.reject(new RingsetError('NOT_MEMBER')))
    vi.advanceTimersByTime(60_000)
    expect(notices.current.value?.isFailure).toBe(true)
    release()
    expect(notices.current.value).toBeUndefined()
  })

  it('moves a refused message back into the draft', async () => {
    const { fake, open, shown, write } = chatOfAnn()
    fake.refuse = true
    fake.setState('connected')
    await write('refused')
    await expect.poll(() => shown()[0]?.state).toBe('failed')
    open.restore(shown()[0]!)
    expect([shown(), open.draft.text]).toEqual([[], 'refused'])
  })

  it.each([
    ['Mari', 'Maria Rossi', 'Mari'],
    ['ross', 'Maria Rossi', 'ross'],
    ['emile', 'Émile', 'emile'],
    ['Bob', 'Bob', undefined],
    ['BOB', 'bob', 'BOB'],
    ['zoe', 'zoe', 'zoe']
  ])('for %s opens %s with the return key', async (typed, name, newPeer) => {
    const { fake, chat } = chatOfAnn()
    const items = ['Annemarie', 'Maria Rossi', 'Émile', 'bobby', 'bob', 'Bob'].map(peer => {
      fake.receive(peer, 'hello')
      return fake.with(peer).listed
    })
    const found = findConversations(items, typed, 'ann', [], chat.people)
    expect([found.chosen?.name, found.newPeers[0]]).toEqual([name, newPeer])
  })
})

it('repeats a jump within the stored copy when the cluster has answered', async () => {
  const { fake, open, live } = chatOfAnn()
  await expect.poll(() => open.snapshot.value.loaded).toBe(true)
  fake.receive('bob', 'sought')
  const msgid = open.snapshot.value.items.at(-1)!.msgid!
  live.change({ isStored: true })
  await open.scrollTo(msgid)
  open.target.value = undefined
  live.change({ isStored: false })
  await expect.poll(() => open.target.value?.msgid).toBe(msgid)
})

import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { FakeClient } from '../../../../test/page/fake-client.ts'
import { Chat } from './chat.ts'
import { draftsInMemory } from './draft.ts'
import { findConversations } from './finder.ts'

function chatOfAnn() {
  const fake = new FakeClient({ user: 'ann' })
  const chat = new Chat(fake.asClient(), 'ann', draftsInMemory())
  onTestFinished(() => chat.stop())
  const write = (text: string): void => {
    chat.open.value!.draft.text = text
    chat.sendDraft()
  }
  return { fake, chat, write, unsent: () => fake.outgoing.map(({ text }) => text) }
}

describe('the chat of a user', () => {
  it('opens no conversation for a name that no other user can have', () => {
    const { chat } = chatOfAnn()
    for (const name of ['ann', 'x'.repeat(65), 'a\nb']) {
      chat.openWith('bob')
      expect(chat.open.value?.peer).toBe('bob')
      chat.openWith(name)
      expect(chat.open.value).toBeUndefined()
    }
  })

  it('opens a conversation at the first unread message, also before it is listed', async () => {
    const { fake, chat } = chatOfAnn()
    for (let i = 1; i <= 400; i++) fake.add('p2p/ann/bob', 'bob', `${i}`, i)
    chat.openWith('bob')
    const { timeline } = chat.open.value!
    await timeline.load()
    expect([timeline.unreadAfter.value, timeline.latest]).toEqual([0, 50])
  })

  async function opened(unread: number) {
    const scene = chatOfAnn()
    scene.fake.setState('connected')
    for (let i = 1; i <= unread; i++) scene.fake.receive('bob', `${i}`)
    scene.chat.openWith('bob')
    await scene.chat.open.value!.timeline.load()
    return { ...scene, unread: () => scene.chat.conversations.unread.value }
  }

  it('keeps the first message of a burst visible, although it was marked as read', async () => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const { fake, chat } = await opened(3)
    chat.markSeen(3)
    expect(chat.firstToKeepVisible()).toBeUndefined()
    for (let msgid = 4; msgid <= 40; msgid++) {
      fake.receive('bob', 'burst')
      if (msgid <= 10) chat.markSeen(msgid)
    }
    expect(chat.firstToKeepVisible()).toBe(4)
    vi.advanceTimersByTime(1_000)
    expect(chat.firstToKeepVisible()).toBe(11)
  })

  it('does not mark the messages between the loaded ones and a reply as read', async () => {
    const { chat, write, unread } = await opened(400)
    chat.markSeen(26)
    write('reply')
    expect([chat.hasUnloadedUnread(), unread()]).toEqual([true, 374])
    chat.markSeen(401)
    expect(unread()).toBe(350)
  })

  it('sends a text with its indentation, without the empty lines around it', () => {
    const { chat, write, unsent } = chatOfAnn()
    chat.openWith('bob')
    for (const text of [' \n\n    if (a)\n\tb \n', ' \n ', 'half \ud83d']) write(text)
    expect(unsent()).toEqual(['    if (a)\n\tb', 'half \ufffd'])
  })

  it('keeps a draft that has more bytes than the cluster accepts', () => {
    const { fake, chat, write, unsent } = chatOfAnn()
    fake.bodyLimitBytes = 6
    chat.openWith('bob')
    for (const text of ['你好', '你好!']) write(text)
    expect([unsent(), chat.open.value!.draft.text]).toEqual([['你好'], '你好!'])
  })

  it('moves a refused message back into the draft', () => {
    const { fake, chat, write } = chatOfAnn()
    fake.refuse = true
    chat.openWith('bob')
    write('refused')
    const { timeline, draft } = chat.open.value!
    chat.edit(timeline.messages.value[0]!)
    expect([timeline.messages.value, draft.text]).toEqual([[], 'refused'])
  })

  it('sends without the functions of secure contexts', () => {
    vi.stubGlobal('crypto', { getRandomValues: crypto.getRandomValues.bind(crypto) })
    onTestFinished(() => void vi.unstubAllGlobals())
    const { chat, write, unsent } = chatOfAnn()
    chat.openWith('bob')
    write('hello')
    expect(unsent()).toEqual(['hello'])
  })

  it.each([
    ['Mari', 'Maria Rossi', 'Mari'],
    ['ross', 'Maria Rossi', 'ross'],
    ['emile', 'Émile', 'emile'],
    ['Bob', 'Bob', undefined],
    ['BOB', 'bob', 'BOB'],
    ['zoe', 'zoe', 'zoe']
  ])('for %s opens %s with the return key', async (typed, chosenPeer, newPeer) => {
    const { fake } = chatOfAnn()
    for (const peer of ['Annemarie', 'Maria Rossi', 'Émile', 'bobby', 'bob', 'Bob']) {
      fake.receive(peer, 'hello')
    }
    const { items } = await fake.conversations()
    expect(findConversations(items, typed, () => true)).toMatchObject({ chosenPeer, newPeer })
  })
})

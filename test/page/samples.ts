import { defaultGroupSettings, groupSession, p2pSession } from '@ringset/protocol'
import type { GroupInfo } from '@ringset/sdk/internal/client'
import type { ConversationSettings } from '../../src/sdk/client/sdk.ts'
import type { FakeConversation } from './fake-conversation.ts'

const ago = (hours: number) => ({ atMs: Date.now() - hours * 3_600_000 })

/** Adds some sample conversations. */
export function addSamples(uid: string, conversationOf: (session: string) => FakeConversation) {
  addTalk(uid, conversationOf(p2pSession(uid, 'bob')))
  addGroup(uid, conversationOf(groupSession('lake')))
  const others: [string, string, number, number, Partial<ConversationSettings>?][] = [
    ['Carla Fernández', 'Friday is free, I am coming!', 0.5, 2],
    ['dora', 'Did you see the new timetable?', 5, 0, { pinned: true }],
    ['Émile', 'Merci, à demain', 30, 0, { markedUnread: true }],
    [
      'frederike-with-a-very-long-name',
      'A long message that does not fit into one line of the list',
      60,
      120,
      { muted: true }
    ],
    ['李雷', '好的，明天见', 200, 0],
    ['Walter', '👍', 3_000, 0, { archived: true }],
    ['stranger', 'Hello, we met at the lake.', 1, 1]
  ]
  for (const [peer, text, hours, unread, settings] of others) {
    const conversation = conversationOf(p2pSession(uid, peer))
    for (let i = 0; i < Math.max(1, unread); i++) conversation.add(peer, text, ago(hours))
    conversation.change({
      readTo: unread === 0 ? 1 : 0,
      isRequest: peer === 'stranger',
      settings: { ...conversation.snapshot.settings, ...settings }
    })
  }
}

function addTalk(uid: string, talk: FakeConversation): void {
  for (let i = 0; i < 100; i++) {
    talk.add(i % 5 < 2 ? uid : 'bob', `Message ${i + 1} of a long history.`, ago(400 - i))
  }
  talk.add('bob', 'Are you coming to the lake on Saturday?', ago(26))
  talk.add(
    uid,
    'Yes! I can bring the big tent and the stove, if someone takes the boat.',
    ago(25.9)
  )
  talk.add('bob', 'https://example.org/lake/camping?site=14 has the map.', ago(25.8))
  talk.add('bob', '🎉', ago(25.79))
  talk.add(uid, 'Is <b>Carla</b> coming too?', ago(3))
  talk.add('bob', 'She asked for Friday off. We will know tonight.', ago(2.5))
  talk.add(uid, 'Good. I will pack on Thursday then.', ago(0.2))
  talk.add(uid, 'And tell her to bring the lamp 🔦', { ...ago(0.19), state: 'delivered' })
  talk.markRead()
}

function addGroup(uid: string, lake: FakeConversation): void {
  const uids = [uid, 'bob', 'Carla Fernández', 'dora']
  lake.addEvent({ action: 'create', from: uid, uids })
  const reactions = [
    { emoji: '👍', count: 3, own: true, uids: uids.slice(0, 3) },
    { emoji: '🎉', count: 1, own: false, uids: ['dora'] }
  ]
  const list = '**Saturday, 9:00** at the bridge. Bring:\n- a tent\n- ~~the boat~~ two paddles'
  const plan = lake.add('bob', list, { reactions, pinned: true })
  lake.add(
    uid,
    { text: 'I have *both*.', replyTo: plan.msgid },
    { replied: plan, state: 'sent', editedAtMs: Date.now() }
  )
  lake.addEvent({ action: 'join', from: 'dora', uids: ['dora'] })
  lake.add(
    'dora',
    'The forecast, by `curl`:\n```sh\ncurl -s https://example.org/weather?place=lake | jq .saturday\n```'
  )
  lake.add('dora', '', { recalled: true })
  lake.add('Carla Fernández', {
    text: '> The south road is closed\nSee the [map](https://example.org/map)',
    forwarded: { from: 'Émile', ...ago(9) }
  })
  lake.markRead()
  lake.add('Carla Fernández', { text: `@${uid} can you pick up @dora?`, mentions: [uid, 'dora'] })
  const group: GroupInfo = {
    ...defaultGroupSettings,
    name: 'lake',
    title: 'Weekend at the lake',
    description: 'Who brings what, and when we leave.',
    joining: 'approval',
    history: 'all',
    owner: uid,
    memberCount: uids.length,
    createdAtMs: 0,
    dissolved: false,
    version: 1,
    state: 'member',
    role: 'owner',
    mutedUntilMs: 0,
    requests: ['Walter'],
    invitation: { code: 'q3Zt8mB1xKc7VwN0aYdE5g', expiresAtMs: undefined }
  }
  const members = uids.map((uid, at) => ({
    uid,
    role: (['owner', 'admin'] as const)[at] ?? ('member' as const),
    sinceMs: 0,
    mutedUntilMs: uid === 'dora' ? ago(-1).atMs : 0
  }))
  lake.change({ group, members, pinned: [plan], unreadMentions: 1 })
}

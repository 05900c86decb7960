import {
  type CheckUsers,
  msgidOf,
  numberOf,
  onMessage,
  type Pair,
  sessionOf
} from './check-users.ts'
import { fromFriend, messages } from './sending.ts'

/** Checks receipts and read cursors. See `messages` for who sent each message. */
export async function markRead(users: CheckUsers, pair: Pair): Promise<void> {
  const { phone, laptop, friend } = pair
  const session = sessionOf(pair)
  let deliveredTo = 0
  let seenTo = 0
  let unread = -1
  laptop.client.on('delivered', ({ uid, msgid }) => {
    if (uid === friend.client.uid) deliveredTo = numberOf(msgid)
  })
  phone.client.on('read', ({ uid, msgid }) => {
    if (uid === friend.client.uid) seenTo = numberOf(msgid)
  })
  const counts = async (): Promise<number[]> => {
    const lists = await Promise.all([laptop, friend].map(({ client }) => client.conversations()))
    return lists.map(({ items }) => items.find(item => item.session === session)?.unread ?? -1)
  }
  const [own, others] = await counts()
  const fromPhone = messages - fromFriend
  if (own !== fromFriend || others !== fromPhone) {
    users.wrong.push(
      `${own} and ${others} messages are unread instead of ${fromFriend} and ${fromPhone}`
    )
  }
  // Each of these notices has the whole read state, so a later one would mask a missing one.
  await users.soon(
    'messages are shown as delivered to their sender',
    () => deliveredTo === messages
  )
  laptop.client.on('conversation', conversation => {
    if (conversation.session === session) unread = conversation.unread
  })
  await readInSteps(users, pair, () => unread)
  phone.client.markRead(session, msgidOf(pair, messages))
  await users.soon('messages read on one device are shown as read on the other', () => unread === 0)
  friend.client.markRead(session, msgidOf(pair, messages))
  await users.soon('messages are shown as read to their sender', () => seenTo === messages)
  await users.soon('read messages are not unread on any device', async () => {
    return (await counts()).every(count => count === 0)
  })
  await markEarlier(users, phone.client.uid, session, msgidOf(pair, 3))
  if ((await counts()).some(count => count > 0)) {
    users.wrong.push('messages are unread again after another device has marked earlier ones')
  }
}

/** Marks an earlier message as read, from a device that does not know the read state. */
async function markEarlier(
  users: CheckUsers,
  uid: string,
  session: string,
  msgid: number
): Promise<void> {
  const browser = users.lasting(uid, { class: 'web' })
  let hasMessage = false
  onMessage(browser, message => {
    hasMessage ||= message.session === session && message.msgid >= msgid
  })
  await users.connect(browser)
  await users.soon('a new device receives old messages', () => hasMessage)
  browser.markRead(session, msgid)
  // Wait for a round trip, whose response arrives only after the read cursor update has been
  // processed.
  await browser.conversations()
  await browser.close()
}

/**
 * Marks messages as read in several steps. Each step covers fewer messages than remain. Otherwise
 * the cluster would count the remaining ones instead of adding up the steps.
 * @param onOther returns the unread count shown on the user's other device.
 */
async function readInSteps(users: CheckUsers, pair: Pair, onOther: () => number): Promise<void> {
  const { client } = pair.phone
  const session = sessionOf(pair)
  for (const number of [3, 4]) {
    const expected = fromFriend - number
    let unread = 0
    client.markRead(session, msgidOf(pair, number))
    await users.soon(
      `${expected} messages are unread on both devices`,
      async () => {
        const { items } = await client.conversations()
        unread = items.find(item => item.session === session)?.unread ?? 0
        return unread === expected && onOther() === expected
      },
      () => {
        return `${unread} and ${onOther()} messages are unread on two devices instead of ${expected}`
      }
    )
  }
}

import { pause } from '@ringset/base/async'
import { p2pSession } from '@ringset/protocol'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { isConnected } from '../driver.ts'
import { type CheckUser, type CheckUsers, onMessage, type Pair, sessionOf } from './check-users.ts'

/**
 * One signal per keystroke. The cluster forwards two per second, and does not retransmit lost ones.
 */
const signalEveryMs = 100
const typingMs = 4_000

/** Checks that each device shows that the other user is typing, even after some seconds. */
export async function showTyping(users: CheckUsers, pair: Pair): Promise<void> {
  const { phone, laptop, friend } = pair
  const session = sessionOf(pair)
  const shown = new Set<CheckUser>()
  const wrong = new Set<string>()
  for (const [device, other] of [
    [phone, friend],
    [laptop, friend],
    [friend, phone]
  ] as const) {
    const expected = `typing from ${other.client.uid} in ${session}`
    device.client.on('signal', signal => {
      const text = `${signal.name} from ${signal.from} in ${signal.session}`
      if (text === expected) shown.add(device)
      else wrong.add(`${device.client.uid} shows ${text} instead of ${expected}`)
    })
  }
  const typing = setInterval(() => {
    for (const { client } of [phone, friend]) client.sendSignal(session, 'typing')
  }, signalEveryMs)
  try {
    await users.soon('all devices show that the other user is typing', () => shown.size === 3)
    await pause(typingMs)
    shown.clear()
    await users.soon('all devices still show that the other user is typing', () => shown.size === 3)
  } finally {
    clearInterval(typing)
  }
  users.wrong.push(...wrong)
}

/** Checks that both users see each other online, regardless of device class. */
export async function seeOnline(users: CheckUsers, a: CheckUser, b: CheckUser): Promise<void> {
  const online = new Set<string>()
  for (const [{ client }, other] of [
    [a, b],
    [b, a]
  ] as const) {
    client.on('presence', shown => {
      if (shown.online) online.add(shown.uid)
    })
    client.on('visibility', ({ visible }) => {
      if (!visible)
        users.wrong.push(`${client.uid} sees their own presence as hidden, but has not hidden it`)
    })
    client.watchPresence([other.client.uid])
  }
  await users.soon('both users see each other online', () => online.size === 2)
}

/**
 * Checks that a two-device user's presence becomes visible with their first message. Presence,
 * receipts and signals of a user who has never written must not be visible.
 */
export async function watchOthers(
  users: CheckUsers,
  backend: LogicClient,
  prefix: string
): Promise<void> {
  const [viewer, contact, silent] = ['hal', 'ida', 'jim'].map(name => users.lasting(prefix + name))
  const session = p2pSession(viewer!.uid, silent!.uid)
  const leaks = new Set<string>()
  const received: number[] = []
  const listed = new Set<string>()
  const laptop = users.lasting(contact!.uid, { class: 'desktop' })
  let online: boolean | undefined
  viewer!.on('presence', shown => {
    if (shown.uid === contact!.uid) online = shown.online
    else if (shown.online) leaks.add('presence')
  })
  viewer!.on('delivered', ({ uid }) => uid === silent!.uid && leaks.add('receipts'))
  viewer!.on('read', ({ uid }) => uid === silent!.uid && leaks.add('receipts'))
  silent!.on('signal', () => leaks.add('signals'))
  onMessage(silent!, ({ msgid }) => received.push(msgid))
  viewer!.on('conversation', ({ peer }) => listed.add(peer))
  viewer!.watchPresence([contact!.uid, silent!.uid])
  await Promise.all([
    backend.append({ uid: viewer!.uid, to: silent!.uid, body: 'hello' }),
    ...[viewer!, contact!, silent!, laptop].map(client => client.connect())
  ])
  await users.soon(
    'a user who connects for the first time gets a message',
    () => received.length > 0
  )
  silent!.markRead(session, received[0] ?? 1)
  viewer!.sendSignal(session, 'typing')
  await laptop.close()
  await users.soon('a user who has never written is shown as offline', () => online === false)
  await backend.append({ uid: contact!.uid, to: viewer!.uid, body: 'hello' })
  await users.soon(
    'a user with one of two devices is shown as online after the first message',
    () => online === true
  )
  await users.soon('a new conversation appears in the list', () => listed.has(contact!.uid))
  await contact!.close()
  await users.soon('a contact who has left is shown as offline', () => online === false)
  const { items } = await viewer!.conversations()
  const shown = items.find(({ peer }) => peer === silent!.uid)
  if (shown === undefined || shown.peerReadTo + shown.peerDeliveredTo > 0) leaks.add('receipts')
  if (leaks.size === 0) return
  const text = `${[...leaks].join(' and ')} of a user who has never written`
  users.wrong.push(`${text} reached another user, or the other way round`)
}

/**
 * Checks that a device still follows the presence of a contact after another device of its gateway
 * has left, and after its own connection was lost.
 * @param addresses the gateway addresses of the user's set.
 */
export async function keepWatching(
  users: CheckUsers,
  backend: LogicClient,
  uid: string,
  addresses: readonly string[]
): Promise<void> {
  const contact = `${uid}'s contact`
  const settings = { addresses: addresses.slice(0, 1) }
  const phone = users.metered(uid, settings)
  const laptop = users.lasting(uid, { ...settings, class: 'desktop' })
  const before = users.lasting(contact)
  const states: string[] = []
  let online = false
  let onlineOnLaptop = false
  phone.client.on('state', ({ state }) => states.push(state))
  phone.client.on('presence', shown => {
    online = shown.online
  })
  laptop.on('presence', shown => {
    onlineOnLaptop = shown.online
  })
  for (const client of [phone.client, laptop]) client.watchPresence([contact])
  await backend.append({ uid: contact, to: uid, body: 'hello' })
  await Promise.all([before, phone.client, laptop].map(client => users.connect(client)))
  await users.soon('a contact is shown as online on two devices', () => online && onlineOnLaptop)
  await laptop.close()
  await before.close()
  await users.soon('a contact is shown as offline after another device has left', () => !online)
  states.length = 0
  phone.silence()
  phone.client.reconnect()
  await users.soon(
    'a phone replaces a connection without responses when the application asks for it',
    () => states.includes('connecting') && isConnected(phone)
  )
  await users.connect(users.lasting(contact))
  await users.soon('a contact is shown as online after the connection was replaced', () => online)
}

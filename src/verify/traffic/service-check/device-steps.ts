import type { Route } from '@ringset/protocol/packets'
import { allAnswered, type LogicClient } from '@ringset/sdk/internal/backend'
import type { Conversation } from '@ringset/sdk/internal/client'
import { isConnected } from '../driver.ts'
import {
  type CheckUser,
  type CheckUsers,
  endOf,
  numberOf,
  onMessage,
  type Pair,
  sessionOf
} from './check-users.ts'
import { messages } from './sending.ts'

/** The maximum age of a recent connection. It covers a check's duration plus clock skew. */
const recentMs = 120_000
/** Maximum users per lookup. */
const lookupMax = 500

/** Checks that presence lists exactly these devices for the user, each given as class and id. */
export async function countDevices(
  users: CheckUsers,
  backend: LogicClient,
  uid: string,
  devices: readonly string[]
): Promise<void> {
  const expected = [...devices].sort().join(', ')
  let shown = ''
  await users.soon(
    `presence shows the devices ${expected}`,
    async () => {
      const [user] = allAnswered(await backend.lookup([uid]))
      shown = (user?.routes ?? []).map(textOf).sort().join(', ')
      return shown === expected
    },
    () => `presence shows the devices ${shown || 'none'} instead of ${expected}`
  )
}

/** Class and id of a device, and the time of its connection if that is not recent. */
function textOf({ class: deviceClass, deviceId, sinceMs }: Route): string {
  const isRecent = Math.abs(Date.now() - sinceMs) < recentMs
  return `${deviceClass} ${deviceId}${isRecent ? '' : ` since ${sinceMs}`}`
}

/**
 * Checks that presence lists all of these users' connected devices.
 * @param devices the number of connected devices, by user.
 */
export async function findEveryone(
  users: CheckUsers,
  backend: LogicClient,
  devices: ReadonlyMap<string, number>
): Promise<void> {
  const uids = [...devices.keys()].slice(0, lookupMax)
  let missing: string[] = []
  await users.soon(
    'presence shows all devices of all users',
    async () => {
      const found = allAnswered(await backend.lookup(uids))
      missing = found
        .filter(routes => routes.routes.length !== devices.get(routes.uid))
        .map(routes => routes.uid)
      return missing.length === 0
    },
    () => `presence is wrong for ${missing.length} of ${uids.length} users, such as ${missing[0]}`
  )
}

/**
 * Opens a new browser for the two-device user, after all messages are read. The browser must have
 * the conversation's state, and must receive only new messages.
 */
export async function openBrowser(users: CheckUsers, pair: Pair): Promise<void> {
  const { phone, friend } = pair
  const session = sessionOf(pair)
  const browser = users.add(phone.client.uid, 'web', { startAt: 'newest' })
  await users.connect(browser.client)
  const { items } = await browser.client.conversations()
  judgeState(
    users,
    items.find(item => item.session === session)
  )
  let unread = 0
  let last = 0
  browser.client.on('conversation', shown => {
    if (shown.session === session) [unread, last] = [shown.unread, shown.latest?.msgid ?? 0]
  })
  void friend.client.send({ session }, 'for the new browser').catch(() => {})
  await users.soon('a new browser receives the next message', () => browser.got.length > 0)
  await users.soon(
    'the conversation list shows the next message as unread',
    () => unread === 1 && numberOf(last) === messages + 1
  )
  users.compare('a new browser shows a different message than was sent', browser.got)
  const earlier = browser.got.filter(
    message => message.session !== session || numberOf(message.msgid) <= messages
  )
  if (earlier.length > 0) {
    users.wrong.push(`a new browser received ${earlier.length} messages from before its start`)
  }
  await browser.client.close()
}

/** Checks that the conversation shows everything as received and read by both users. */
function judgeState(users: CheckUsers, shown: Conversation | undefined): void {
  const { unread, readTo, peerReadTo, peerDeliveredTo, latest } = shown ?? {}
  const msgids = [readTo, peerReadTo, peerDeliveredTo, latest?.msgid]
  const state = [unread, ...msgids.map(msgid => numberOf(msgid ?? 0))]
  const expected = [0, messages, messages, messages, messages]
  if (`${state}` === `${expected}`) return
  const names = 'unread, readTo, peerReadTo, peerDeliveredTo, latest'
  users.wrong.push(`a new browser shows ${names}: ${state} instead of ${expected}`)
}

/**
 * A phone connects to the same gateway from another network, and then to another gateway. The
 * earlier connections are still open, and closing them must not affect the new one.
 * @param addresses the gateway addresses of the user's set.
 */
export async function changeNetwork(
  users: CheckUsers,
  backend: LogicClient,
  uid: string,
  addresses: readonly string[]
): Promise<void> {
  const settings = { deviceId: 'phone', addresses: addresses.slice(0, 1) }
  const before = users.metered(uid, settings)
  await users.connect(before.client)
  before.freeze()
  const client = users.lasting(uid, settings)
  void client.connect().catch(() => {})
  await users.soon('a phone connects again after a change of its network', () => {
    return isConnected({ client })
  })
  const next = users.lasting(uid, { ...settings, addresses: addresses.slice(-1) })
  let received = 0
  onMessage(next, () => received++)
  await users.connect(next)
  await users.soon('a phone at another gateway loses its earlier connection', () => {
    return client.status.state === 'closed'
  })
  // Send two messages: if the old connection's close is handled late, only the second is delayed.
  for (const body of ['1', '2']) await backend.append({ uid: `${uid}'s friend`, to: uid, body })
  await users.soon('a phone gets messages after a change of its gateway', () => received === 2)
}

/**
 * A phone initially knows only one gateway. When that gateway becomes unreachable, the phone must
 * fail over to another and send the messages queued in the meantime.
 * @param addresses the addresses of at least two gateways of the user's set.
 */
export async function loseGateway(
  users: CheckUsers,
  uid: string,
  addresses: readonly string[]
): Promise<void> {
  const [first] = addresses
  const phone = users.metered(uid, { addresses: [first!] })
  const { client } = phone
  await users.connect(client)
  phone.cut(first!)
  const written = client.send({ to: `${uid}'s friend` }, 'written without a connection')
  await users.soon('a phone that cannot reach its gateway finds another one', () => {
    return isConnected(phone) && client.gateway !== first
  })
  await users.result('a message that was written without a connection is sent', written)
}

/**
 * A phone and a browser that know only gateways of other sets must reach their own set.
 * @param foreign returns the addresses of those gateways, for WebSocket or for TCP.
 */
export async function followRedirects(
  users: CheckUsers,
  uid: string,
  foreign: (web: boolean) => readonly string[]
): Promise<void> {
  for (const deviceClass of ['mobile', 'web'] as const) {
    const addresses = foreign(deviceClass === 'web')
    if (addresses.length === 0) continue
    const device = users.add(uid, deviceClass, { addresses })
    const what = `a ${deviceClass} device of ${uid} is redirected to a gateway of its set`
    await users.soon(what, () => isConnected(device))
    await device.client.close()
  }
}

/**
 * The user connects with new phones until the first one is replaced.
 * @param limit the maximum number of connected phones.
 * @returns the new phones.
 */
export async function replacePhone(
  users: CheckUsers,
  { phone, laptop }: Pair,
  limit: number
): Promise<CheckUser[]> {
  const { client } = phone
  const phones: CheckUser[] = []
  while (phones.length < limit) {
    const next = users.add(client.uid, 'mobile', { deviceId: `new phone ${phones.length + 1}` })
    await users.soon('a new phone is connected', () => isConnected(next))
    phones.push(next)
  }
  await users.soon('a new phone replaces the old one', () => endOf(client) === 'DEVICE_REPLACED')
  const { deviceId } = phones.at(-1)!.client
  const by = client.status.replacedBy?.deviceId
  if (by !== undefined && by !== deviceId) {
    users.wrong.push(`a phone was replaced by ${by} instead of ${deviceId}`)
  }
  if (!isConnected(laptop)) users.wrong.push('a new phone ended the connection of a laptop')
  return phones
}

import type { ClusterConfig } from '@ringset/control/config'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { isConnected } from '../driver.ts'
import {
  type CheckUser,
  type CheckUsers,
  isWritten,
  onMessage,
  type Pair,
  promptMs,
  refused,
  sessionOf
} from './check-users.ts'

/**
 * The number of messages in the pair's conversation. `friend` writes the first ones, and `phone`
 * the others.
 */
export const messages = 12
export const fromFriend = 7
/** The other users who exchange a message with the two-device user. */
export const otherNames = ['cid', 'dan', 'eve', 'fay']
/** More notes than a client sends before it needs the first acknowledgement. */
const noteCount = 40
/** Enough large messages to exceed the page size for a device. */
const largeCount = 5
/** Allowed clock skew between the drill and the nodes. */
const clockErrorMs = 10_000

/**
 * Sends messages, and checks that each reaches all devices of both users, unchanged and with the
 * right time. `between` runs after the first message.
 */
export async function send(
  users: CheckUsers,
  pair: Pair,
  between: () => Promise<void>
): Promise<void> {
  const { phone, laptop, friend } = pair
  const session = sessionOf(pair)
  const sentMs = Date.now()
  let acks = 0
  const write = ({ client }: CheckUser, number: number): void => {
    const type = number % 4 === 3 ? 'url' : 'text'
    // Messages with the same text must not be deduplicated.
    const text = number < messages - 2 ? `${number} from ${client.uid}` : 'ok'
    void client.send({ session }, text, { type }).then(
      () => acks++,
      () => {}
    )
  }
  write(friend, 0)
  await users.soon('a message is acknowledged', () => acks === 1)
  await between()
  for (let i = 1; i < fromFriend; i++) write(friend, i)
  await users.soon('messages are acknowledged', () => acks === fromFriend)
  for (let i = fromFriend; i < messages; i++) write(phone, i)
  await users.soon('messages are acknowledged', () => acks === messages)
  const received = (): number[] =>
    [phone, laptop, friend].map(
      ({ got }) => got.filter(message => message.session === session).length
    )
  await users.soon(
    'all devices have the messages',
    () => received().every(count => count === messages),
    () => `the devices have ${received().join(', ')} messages instead of ${messages}`
  )
  const late = users.all
    .flatMap(({ got }) => got)
    .find(({ atMs }) => atMs < sentMs - clockErrorMs || atMs > Date.now() + clockErrorMs)
  if (late !== undefined) {
    users.wrong.push(`a message carries a time that is off by ${late.atMs - sentMs} ms`)
  }
  for (const { client, got } of users.all) {
    users.compare(`a device of ${client.uid} shows a different message than was sent`, got)
  }
  if (phone.client.outgoing.length > 0) users.wrong.push('a sent message is shown as not sent')
}

/** Begins a conversation with each of the other users. */
export async function beginOthers(
  users: CheckUsers,
  pair: Pair,
  backend: LogicClient,
  prefix: string
): Promise<void> {
  const to = pair.phone.client.uid
  const [first, ...further] = otherNames.map(name => prefix + name)
  const written = further.map(uid => backend.append({ uid, to, body: 'hello' }))
  await Promise.all([repeatKey(users, pair, backend, first!), ...written])
}

/** Sends a message with the same idempotency key from two devices and a back end. */
async function repeatKey(
  users: CheckUsers,
  { phone, laptop }: Pair,
  backend: LogicClient,
  to: string
): Promise<void> {
  const { uid } = phone.client
  const key = 'order 17'
  const body = 'your order'
  const what = 'a message with a key is acknowledged'
  const first = await users.result(what, phone.client.send({ to }, body, { key }))
  const again = await Promise.all([
    users.result(what, laptop.client.send({ to }, body, { key })),
    users.result(what, backend.append({ uid, to, body, key }))
  ])
  if (first === undefined) return
  const { msgid, atMs } = first
  const isSame = again.every(sent => {
    return sent === undefined || (sent.msgid === msgid && sent.atMs === atMs && sent.duplicate)
  })
  if (!isSame) {
    users.wrong.push(
      'the same key on two devices or in a back end returned a different message or timestamp'
    )
  }
  await Promise.all([
    refused(users, 'reuse a key for a different text', 'MESSAGE_ID_REUSED', () =>
      phone.client.send({ to }, 'another order', { key, timeoutMs: promptMs })
    ),
    refused(users, 'reuse a key for a different text in a back end', 'MESSAGE_ID_REUSED', () =>
      backend.append({ uid, to, body: 'another order', key })
    )
  ])
}

/** Checks that a message's receipt arrives even if its receiver answers at once. */
export async function answerAtOnce(users: CheckUsers, uid: string): Promise<void> {
  const customer = users.lasting(uid)
  const bot = users.lasting(`${uid}'s bot`, { class: 'bot' })
  let answers = 0
  let deliveredTo = 0
  onMessage(bot, ({ from, session }) => {
    if (from === uid) void bot.send({ session }, 'answer').catch(() => {})
  })
  onMessage(customer, ({ from }) => {
    if (from === bot.uid) answers++
  })
  customer.on('delivered', ({ msgid }) => {
    deliveredTo = Math.max(deliveredTo, msgid)
  })
  await Promise.all([users.connect(customer), users.connect(bot)])
  // A user gets receipts only from those who have written.
  for (const question of [1, 2]) {
    const asked = customer.send({ to: bot.uid }, `question ${question}`)
    const sent = await users.result('a question is acknowledged', asked)
    await users.soon('a bot answers', () => answers === question)
    if (question === 2 && sent !== undefined) {
      await users.soon('a question with an answer is shown as delivered', () => {
        return deliveredTo >= sent.msgid
      })
    }
  }
}

/** Checks that a user receives large messages, first on connecting and then live from a browser. */
export async function sendLarge(
  users: CheckUsers,
  backend: LogicClient,
  to: string,
  bodyBytes: number
): Promise<void> {
  // Use a long-lived token, which cannot expire while the gateway throttles the sender.
  const client = users.lastingBrowser(`${to}'s friend`)
  const text = 'ä'.repeat(Math.floor(bodyBytes / 2))
  const what = `messages of ${bodyBytes} bytes`
  // Send through the back end, because the gateway would throttle a user who sent them all.
  const write = () => backend.append({ uid: client.uid, to, body: text })
  await Promise.all(Array.from({ length: largeCount }, write))
  const receiver = users.lasting(to)
  const got: string[] = []
  onMessage(receiver, message => got.push(message.text))
  await Promise.all([users.connect(receiver), users.connect(client)])
  await users.soon(`all ${what} arrive when their receiver connects`, () => {
    return got.length === largeCount
  })
  await users.result(`${what} are acknowledged`, client.send({ to }, text))
  await users.soon(`${what} arrive at once`, () => got.length > largeCount)
  if (got.some(one => one !== text)) users.wrong.push('a large message has changed')
}

/**
 * A user with several devices writes notes to self.
 * @param limits the limits on connected devices.
 */
export async function writeNotes(
  users: CheckUsers,
  uid: string,
  limits: ClusterConfig['devices']
): Promise<void> {
  const phone = users.lasting(uid)
  const laptop = users.lasting(uid, { class: 'desktop' })
  const twice = (['web', 'bot'] as const).filter(kind => limits[kind] > 1)
  const others = [...twice, ...twice].map(kind => users.lasting(uid, { class: kind }))
  const got: string[] = []
  onMessage(laptop, ({ text }) => got.push(text))
  await Promise.all([phone, laptop, ...others].map(client => client.connect()))
  const { session } = await phone.send({ to: uid }, 'buy milk 🥛')
  await users.soon('a note appears on the other device', () => got.length > 0)
  if (!others.every(client => isConnected({ client }))) {
    users.wrong.push('a second browser or bot of a user ended the connection of the first')
  }
  const { items } = await laptop.conversations()
  const shown = items.map(({ peer, latest, unread }) => `${peer}: ${latest?.text}, ${unread}`)
  const expected = `${uid}: buy milk 🥛, 0`
  if (`${shown}` !== expected) {
    users.wrong.push(`the list of a user with notes shows "${shown}" instead of "${expected}"`)
  }
  const read = (await laptop.history(session)).messages.filter(isWritten)
  if (read.length !== 1) users.wrong.push(`the history of one note has ${read.length} messages`)
  got.length = 0
  const notes = Array.from({ length: noteCount }, (_, i) => `${i + 1}`)
  const sent = sendNotes(phone, notes)
  await users.soon(
    `${noteCount} notes appear in order on the other device`,
    () => `${got}` === `${notes}`,
    () => (got.length < noteCount ? undefined : `${noteCount} notes appear in the order ${got}`)
  )
  await users.result(`${noteCount} notes are acknowledged`, sent)
}

async function sendNotes(client: BasicClient, notes: readonly string[]): Promise<true> {
  const drafts = notes.map(body => ({ to: client.uid, body }))
  for await (const { error } of client.sendAll(drafts)) if (error !== undefined) throw error
  return true
}

/** Checks that users are notified once of each incoming message, and never of their own. */
export function judgeNotifications(users: CheckUsers, { phone, laptop, friend }: Pair): void {
  for (const { client, got, notified } of [phone, laptop, friend]) {
    const others = got.filter(({ from }) => from !== client.uid).length
    const right = notified.filter(({ from }) => from !== client.uid).length
    if (right === others && right === notified.length) continue
    users.wrong.push(
      `${client.uid} got ${notified.length} notifications for ${others} messages of others`
    )
  }
}

// Chat for a marketplace (docs/build/marketplace.md). It starts its own cluster of two sets, takes
// one order through its life, and kills a leader on the way. In a built clone:
//
//   RINGSET_PROGRAM=. node docs/examples/marketplace.mjs
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { text } from 'node:stream/consumers'
import { createApiClient, LogicClient } from 'ringset'
import { createClient } from 'ringset/client'
import { startTestCluster } from 'ringset/testing'
import { Webhook } from 'standardwebhooks'

// The back end. All its state is in ringset.

/** Safe to repeat: GROUP_EXISTS means that a back end has created the group. */
async function openOrder(api, { id, item, buyer, seller }) {
  const group = `order-${id}`
  const settings = { title: item, data: { state: 'paid' } }
  await api
    .createGroup({ group, owner: 'shop', members: [buyer, seller], settings })
    .catch(error => {
      if (error.code !== 'GROUP_EXISTS') throw error
    })
}

/** `changeId` identifies this change, and stays the same in a retry. A state can recur. */
async function setState(api, id, state, changeId) {
  const group = `order-${id}`
  const options = { idempotencyKey: `${group}-${changeId}` }
  await api.updateGroup({ group, settings: { data: { state } } }, options)
  await api.sendMessage({ group, text: `The order is ${state}`, notice: true }, options)
}

/** Receives the reminders. An event may arrive twice, with the same id. */
function mailServer(secret, sendMail) {
  return createServer(async (request, response) => {
    try {
      const { data: events } = new Webhook(secret).verify(await text(request), request.headers)
      for (const { id, type, data } of events) {
        if (type === 'message.unread' && data.uid !== 'shop') await sendMail(id, data)
      }
    } catch {
      response.statusCode = 500
    }
    response.end()
  })
}

// The cluster. In production, `settings` is part of the configuration file.

const folder = mkdtempSync(`${tmpdir()}/marketplace-`)
const secret = `whsec_${randomBytes(32).toString('base64')}`
writeFileSync(`${folder}/secret`, secret, { mode: 0o600 })
const mail = mailServer(secret, (_id, data) => mail.emit(`to ${data.uid}`, data))
await once(mail.listen(0, '127.0.0.1'), 'listening')
const url = `http://127.0.0.1:${mail.address().port}`
const cluster = await startTestCluster({
  settings: {
    entry: { signIn: 'none' },
    permissions: { namespaces: [{ prefix: 'order-', allow: ['send', 'react', 'presence'] }] },
    events: { sinks: [{ id: 'mail', url, secretFile: `${folder}/secret`, unreadAfterMs: '3s' }] }
  }
})
const api = createApiClient(cluster.api)

// The application's front end gets its token from the back end, after its own sign-in.

async function signIn(uid) {
  const token = async () => (await api.issueToken({ uid })).token
  const client = createClient({ uid, token, entry: cluster.entry })
  await client.connect()
  return client
}

const next = (client, name, matches) =>
  new Promise(resolve => client.on(name, event => matches(event) && resolve(event)))

// One order.

const order = { group: 'order-3' }
const [ann, bob] = await Promise.all([signIn('ann'), signIn('bob')])
await openOrder(api, { id: 3, item: 'Teapot', buyer: 'ann', seller: 'bob' })
const refused = error => console.log('refused:', error.message)
await ann.group('order-4').create().catch(refused)
await ann.send({ to: 'bob' }, 'Psst').catch(refused)

ann.watchPresence(['bob'], { groups: [order.group] })
await next(ann, 'presence', ({ online }) => online)
console.log('online: bob')

const seen = next(ann, 'read', ({ uid }) => uid === 'bob')
bob.on('message', ({ session, msgid }) => bob.markRead({ session }, msgid))
await ann.send(order, 'When will it ship?')
console.log('seen by:', (await seen).uid)
await ann.close()

const mailed = once(mail, 'to ann')
await bob.send(order, 'Today.')
const logic = new LogicClient(cluster.backend)
await cluster.killLeader((await logic.route(order.group)).set)
await setState(api, 3, 'shipped', 'change-1')
const [reminder] = await mailed
console.log(`mail to ann: ${reminder.from} wrote "${reminder.text}"`)

const inbox = await api.listConversations({ uid: 'ann', prefix: 'order-', unreadOnly: true })
for (const { title, data, unread } of inbox.conversations) {
  console.log(`inbox: ${title}, ${data.state}, ${unread} unread`)
}
console.log('badge:', inbox.totals.notified)

await Promise.all([bob.close(), logic.close()])
await cluster.stop()
mail.close()
rmSync(folder, { recursive: true })

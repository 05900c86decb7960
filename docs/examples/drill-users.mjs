// The users of a drill, by its line protocol (docs/operate/your-program.md):
//
//   npx ringset chaos run leader-kill --client "node docs/examples/drill-users.mjs"
import { createInterface } from 'node:readline'
import { createClient } from 'ringset/client'

// The SDK confirms a message when the promise of its listener resolves: here, after the write.
const say = (...words) => new Promise(done => process.stdout.write(`${words.join(' ')}\n`, done))

const clients = new Map()
for (const user of process.env.RINGSET_USERS.split(',')) {
  const [uid, token] = user.split('=')
  const store = `${process.env.RINGSET_STATE}/${uid}`
  const client = createClient({ uid, token, entry: process.env.RINGSET_URL, store })
  client.on('message', ({ text, msgid }) => say('received', text, msgid, uid))
  await client.connect()
  clients.set(uid, client)
}
console.log('ready send receive groups')

for await (const line of createInterface({ input: process.stdin })) {
  const [word, id, from, to] = line.split(' ')
  clients
    .get(from)
    .send(word === 'send-group' ? { group: to } : { to }, id, { key: id })
    .then(
      ({ msgid }) => console.log('sent', id, msgid),
      ({ code }) => console.log('failed', id, code)
    )
}
await Promise.all([...clients.values()].map(client => client.close()))

// A back end that sends requests directly to the routers. It numbers orders, notifies the customer
// and looks up whether the customer is online.
//
//   export RINGSET_CREDENTIAL=.ringset/credential
//   node docs/examples/order-service.ts 127.0.0.1:7001 ann [orders]
import { allAnswered, LogicClient, p2pSession } from '../../src/sdk/backend/backend.ts'

const [addresses = '127.0.0.1:7001', customer = 'ann', orders = '3'] = process.argv.slice(2)
const shop = 'shop'

await using client = new LogicClient({
  addresses: addresses.split(','),
  credentialFile: process.env.RINGSET_CREDENTIAL ?? '.ringset/credential',
  name: `order-service-${process.pid}`
})

// Order numbers are never reused, even after a crash. One call reserves all that are needed.
const count = Number(orders)
const { first } = await client.sequence('orders', count)
const session = p2pSession(shop, customer)

for (let number = first; number < first + count; number++) {
  // A repeated call with the same key does not send the message again, even from another process.
  const { msgid, duplicate } = await client.append({
    session,
    uid: shop,
    key: `order ${number}`,
    body: `order ${number} is on its way`
  })
  console.log(`order ${number} is message #${msgid}${duplicate ? ' (again)' : ''}`)
}

const [newest] = allAnswered(await client.latest([session]))
const [online] = allAnswered(await client.lookup([customer]))
console.log(`${customer} is at message #${newest?.msgid}, on ${online?.routes.length} devices`)

const { requests, extraHops } = client.counters
console.log(`${requests} requests took ${extraHops} extra hops`)

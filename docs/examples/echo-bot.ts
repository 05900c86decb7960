// A bot that answers each message once, even if it is killed at any time. It stores its cursors in
// a file, so that a restart misses no message. The latest messages may be delivered again after a
// restart. Their answers have the same idempotency key as before, so no answer is sent twice.
//
//   export ECHO_TOKEN=$(ringset user token echo)
//   node docs/examples/echo-bot.ts echo tcp://127.0.0.1:7121 [messages]
//
// Ends after the given number of messages, or on Ctrl-C.
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from '../../src/sdk/client/node/node.ts'

const [uid = 'echo', addresses = 'tcp://127.0.0.1:7121', messages = 'Infinity'] =
  process.argv.slice(2)

await using bot = await connect({
  uid,
  token: process.env.ECHO_TOKEN ?? '',
  addresses: addresses.split(','),
  store: process.env.ECHO_STORE ?? join(tmpdir(), `echo-bot-${uid}.json`)
})
bot.on('state', ({ state, error }) => console.log(state, error?.code ?? ''))

let left = Number(messages)
const finished = new AbortController()
process.once('SIGINT', () => finished.abort())

// A message is processed when the promise resolves. After an earlier crash it is delivered again.
bot.on('message', async message => {
  // A break has no sender: docs/build/client.md#receiving.
  if (message.from === uid || message.type === 'break') return
  const key = `answer to ${message.msgid}`
  const sent = await bot.send({ to: message.from }, `echo: ${message.text}`, { key })
  console.log(`${message.from} #${message.msgid} answered as #${sent.msgid}`)
  if (--left === 0) finished.abort()
})
await new Promise(resolve => finished.signal.addEventListener('abort', resolve))

/**
 * A user and a back end of a server at 10.99.0.1: `distant-clients.ts DEPLOY`. The process is also
 * their name server on 127.0.0.1, which gives each name an IPv6 address that nobody can reach.
 */

import '../registered-features.ts'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { join } from 'node:path'
import { loadConfig, readSecrets } from '@ringset/control/config'
import { connect } from '@ringset/sdk/client'
import { createToken, LogicClient } from '@ringset/sdk/internal/backend'

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
/** RFC 1035, section 4.1: the flags and counts of a response, and a record for each query type. */
const header = hex('8180 0001 0001 0000 0000')
const recordA = hex('c00c 0001 0001 00000000 0004 0a630001')
const recordAaaa = hex('c00c 001c 0001 00000000 0010 20010db8 00000000 00000000 00000001')

const nameServer = createSocket('udp4', (query, { port, address }) => {
  const record = query.at(-3) === 1 ? recordA : recordAaaa
  nameServer.send([query.subarray(0, 2), header, query.subarray(12), record], port, address)
})
await once(nameServer.bind(53, '127.0.0.1').unref(), 'listening')

const folder = process.argv[2]!
const token = createToken(readSecrets(folder).secret, 'ann', Date.now() + 3_600_000)
const ann = await connect({ entry: 'https://chat.example.com', uid: 'ann', token })
console.log(`the user sent #${(await ann.send({ to: 'ann' }, 'a')).msgid}`)
await ann.close()

const addresses = [`a.example.com:${loadConfig(join(folder, 'cluster.yaml')).nodes[0]!.peerPort}`]
const logic = new LogicClient({ addresses, credentialFile: join(folder, 'credential') })
await logic.ready()
console.log(
  `the back end sent #${(await logic.append({ uid: 'ann', to: 'ann', body: 'b' })).msgid}`
)
await logic.close()

/* Work on many messages or conversations at once, through each interface that offers it. */

import { randomBytes } from 'node:crypto'
import { pagesOf } from '@ringset/base/async'
import { p2pSession } from '@ringset/protocol'
import pMap from 'p-map'
import { MqttDevice } from './mqtt-device.ts'
import { exactly, type Interface, type Operation, range } from './operation.ts'
import { accounts, importHistory, people, sendMany, sentence } from './shapes.ts'
import type { World } from './world.ts'

type Sender = (world: World, uid: string, recipients: readonly string[]) => Promise<unknown>

const text = 'an ordinary message of about seventy bytes, as people write them'
const batchSize = 500
const bulkSize = 3_000
/** A user's sends are rate limited, so more of them would only measure that limit. */
const userBulkSize = 300

const inBatches =
  (via: 'HTTP' | 'gRPC'): Sender =>
  async (world, from, recipients) => {
    for (let i = 0; i < recipients.length; i += batchSize) {
      const messages = recipients.slice(i, i + batchSize).map(to => ({ from, to, text }))
      await world.api[via].sendMessages({ messages: messages as never })
    }
  }

const senders: Readonly<Record<Exclude<Interface, 'CLI'>, Sender>> = {
  LogicClient: (world, uid, all) =>
    sendMany(world, all.length, i => ({ uid, to: all[i]!, body: text })),
  HTTP: inBatches('HTTP'),
  gRPC: inBatches('gRPC'),
  Python(world, uid, recipients) {
    const append = `logic.append("${uid}", p2p_session("${uid}", to), "${text}")`
    return world.python(
      `len(await asyncio.gather(*(${append} for to in ${JSON.stringify(recipients)})))`
    )
  },
  async SDK(world, uid, recipients) {
    const client = await world.device(uid)
    for await (const _ of client.sendAll(recipients.map(to => ({ to, body: text }))));
    await client.close()
  },
  async MQTT(world, uid, recipients) {
    const device = await MqttDevice.connect(world, uid, world.freshName())
    await pMap(recipients, to => device.send(to, text), { concurrency: 32 })
    await device.close()
  }
}

function sendInBulk(name: string, peers: readonly string[]): Operation[] {
  return Object.entries(senders).map(([via, send]) => ({
    name,
    via: via as Interface,
    unit: 'message',
    async prepare(world) {
      const count = via === 'SDK' || via === 'MQTT' ? userBulkSize : bulkSize
      const recipients = range(count).map(i => peers[i % peers.length]!)
      await send(world, world.freshName(), recipients)
      const uid = world.freshName()
      await sendMany(world, peers.length, i => ({ uid, to: peers[i]!, body: text }))
      return async () => {
        await send(world, uid, recipients)
        const heads = await world.logic.latest(peers.map(to => p2pSession(uid, to)))
        return exactly(
          count,
          heads.reduce((sum, head) => sum + ('msgid' in head ? head.msgid! - 1 : 0), 0)
        )
      }
    }
  }))
}

const wholeLists = accounts.flatMap(({ name, uid, shape }): Operation[] => {
  const common = { name: `list all conversations, ${name}`, unit: 'conversation' }
  const byApi = (via: 'HTTP' | 'gRPC'): Operation => ({
    ...common,
    via,
    async prepare(world) {
      await world.once(shape)
      return async () => {
        let count = 0
        const pages = pagesOf(page =>
          world.api[via].listConversations({ uid, limit: 100, ...page })
        )
        for await (const { conversations } of pages) count += conversations.length
        return count
      }
    }
  })
  const bySdk: Operation = {
    ...common,
    via: 'SDK',
    async prepare(world) {
      await world.once(shape)
      const client = await world.device(uid)
      return async () => {
        let count = 0
        let after: string | undefined
        do {
          const page = await client.conversations({ limit: 100, after })
          count += page.items.length
          after = page.next
        } while (after)
        await client.close()
        return count
      }
    }
  }
  return [byApi('HTTP'), byApi('gRPC'), bySdk]
})

function fileOperation(direction: 'upload' | 'download'): Operation {
  const mebibytes = 10
  async function prepare(world: World) {
    const uid = world.freshName()
    const client = await world.device(uid)
    world.defer(() => client.close())
    const files = new world.sdk.Files(client)
    const blob = new Blob([randomBytes(mebibytes * 2 ** 20)])
    const upload = () => files.upload({ to: 'u1' }, blob, { name: 'a.bin' })
    if (direction === 'upload') return () => upload().then(() => mebibytes)
    const file = await upload()
    await client.send({ to: 'u1' }, { text: sentence(world), files: [file] })
    return async () => {
      const response = await files.download(p2pSession(uid, 'u1'), file)
      return exactly(mebibytes, (await response.arrayBuffer()).byteLength / 2 ** 20)
    }
  }
  return { name: `${direction} a file`, via: 'SDK', unit: 'MiB', prepare }
}

/** 500 users write to each other. To a random recipient, most messages start a conversation. */
function chatter(name: string, contacts: number): Operation {
  const users = 500
  const count = 20_000
  async function prepare(world: World) {
    const round = (prefix: string): Promise<number> =>
      sendMany(world, count, i => {
        const to = (i + 1 + world.random.below(contacts)) % users
        return { uid: `${prefix}-${i % users}`, to: `${prefix}-${to}`, body: text }
      })
    const prefix = world.freshName()
    await round(prefix)
    return () => round(prefix)
  }
  return { name, via: 'LogicClient', unit: 'message', prepare }
}

export const bulkOperations: Operation[] = [
  ...sendInBulk('send in bulk to one conversation', ['u9']),
  ...sendInBulk('send in bulk to 50 conversations', people.slice(100, 150)),
  chatter('send to ten contacts', 5),
  chatter('send to random recipients', 499),
  ...wholeLists,
  fileOperation('upload'),
  fileOperation('download'),
  {
    name: 'import',
    via: 'HTTP',
    unit: 'message',
    prepare: async world => async () => {
      const count = Math.ceil(world.size / 10)
      await importHistory(world, { name: world.freshName(), members: people.slice(1, 31), count })
      return count
    }
  }
]

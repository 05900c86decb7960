import { p2pSession } from '@ringset/protocol'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { benchmark } from '../../support/benchmark.ts'
import { eventually } from '../../support/eventually.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const reads = 150

describe('history right after an acknowledgement', () => {
  let cluster: TestCluster
  /** Conversations between the sets. The home of each is the set of one of its two users. */
  let pairs: readonly (readonly [string, string])[]

  beforeAll(async () => {
    cluster = await TestCluster.start()
    const ours = await cluster.usersOf('s1', 4)
    const theirs = await cluster.usersOf('s2', 4)
    pairs = ours.flatMap((a, i) => [[a, theirs[i]!] as const, [theirs[i]!, a] as const])
  })
  afterAll(() => cluster?.close())

  it('contains the message of a logic client, for all members', async () => {
    const client = cluster.logicClient()
    const missed: string[] = []
    for (let i = 0; i < reads; i++) {
      const [uid, reader] = pairs[i % pairs.length]!
      const session = p2pSession(uid, reader)
      const body = Buffer.from('x')
      const message = { session, uid, deviceId: 'backend', clientMsgId: i + 1, body }
      const { msgid } = await client.append(message)
      for (const member of [uid, reader]) {
        const { messages } = await client.history(member, session, msgid, 1)
        if (messages[0]?.msgid !== msgid) missed.push(`${member} lacks ${msgid} of ${session}`)
      }
    }
    expect(missed).toEqual([])
  })

  it('contains the message of a chat client, also on another device of the user', async () => {
    const missed: string[] = []
    for (const [uid, other] of pairs) {
      const phone = cluster.client(uid, { class: 'mobile' })
      const laptop = cluster.client(uid)
      await Promise.all([phone.connect(), laptop.connect()])
      for (let i = 0; i < reads / pairs.length; i++) {
        const { session, msgid } = await phone.send({ to: other }, 'x')
        for (const [name, device] of Object.entries({ phone, laptop })) {
          const { latest, messages } = await device.history(session, { newest: 1 })
          if (messages[0]?.msgid !== msgid || latest !== msgid) {
            missed.push(`${name} of ${uid} lacks ${msgid} of ${session}`)
          }
        }
      }
    }
    expect(missed).toEqual([])
  })

  it('is not delivered to a new device that starts at the newest messages', async () => {
    const [uid, other] = pairs[0]!
    const sender = cluster.client(other)
    await sender.connect()
    const { msgid } = await sender.send({ to: uid }, 'old')
    const reader = cluster.client(uid, { class: 'mobile', startAt: 'newest' })
    const got: number[] = []
    reader.on('message', message => got.push(message.msgid))
    // A message that was acknowledged just before may reach the copy in the set of the reader
    // later.
    const copied = cluster.client(uid, { class: 'web' })
    const seen = new Set<number>()
    copied.on('message', message => message.from === other && seen.add(message.msgid))
    await copied.connect()
    await eventually('the copy', 20_000, () => seen.has(msgid))
    await reader.connect()
    const next = await sender.send({ to: uid }, 'new')
    await eventually('the new message', 20_000, () => got.includes(next.msgid))
    expect(got).toEqual([next.msgid])
  })

  it('comes from a copy, marked as stale, while the home set is down', async () => {
    const homes = await Promise.all(pairs.map(([uid, other]) => cluster.homeOf(uid, other)))
    const [uid, other] = pairs[homes.findIndex((home, i) => home === 's2' && i % 2 === 0)]!
    const client = cluster.client(uid)
    const backend = cluster.logicClient()
    const received = new Set<number>()
    client.on('message', ({ msgid }) => void received.add(msgid))
    await client.connect()
    const { session, msgid } = await client.send({ to: other }, 'before')
    await eventually('the copy has the message', 10_000, () => received.has(msgid))
    await Promise.all(cluster.routerNodes('s2').map(id => cluster.cluster.killNode(id)))

    const old = { latest: msgid, messages: [{ msgid }], stale: true }
    for (const read of [
      () => client.history(session, { from: msgid }),
      () => backend.history(uid, session, msgid, 10)
    ]) {
      expect(await read()).toMatchObject(old)
      const startedMs = performance.now()
      expect(await read()).toMatchObject(old)
      benchmark('ms for the second page', performance.now() - startedMs, 900)
    }
    await cluster.startAll()
    await eventually('the home set answers', 10_000, async () => {
      return !(await client.history(session, { from: msgid })).stale
    })
  })
})

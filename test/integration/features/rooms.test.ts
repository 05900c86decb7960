import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Room } from '../../../src/sdk/client/rooms/room-api.ts'
import { eventually } from '../../support/eventually.ts'
import { builtProgram, TestCluster } from '../../support/test-cluster.ts'

const withinMs = 10_000

describe('a room', () => {
  let cluster: TestCluster

  beforeAll(async () => {
    cluster = await TestCluster.startOnThree()
  })
  afterAll(() => cluster?.close())

  async function roomOf(uid: string, name: string): Promise<Room> {
    const client = cluster.client(uid)
    await client.connect()
    return client.room(name)
  }

  const texts = ({ snapshot }: Room): string[] => snapshot.messages.map(({ text }) => text)
  const until = (what: string, isTrue: () => boolean) =>
    eventually(what, withinMs, async () => isTrue() || undefined)

  async function ringset(...words: string[]): Promise<unknown> {
    const all = [builtProgram, 'group', 'room', ...words, '--data', cluster.directory, '--json']
    return JSON.parse((await promisify(execFile)(process.execPath, all)).stdout)
  }

  it('is left by `using`', async () => {
    const room = await roomOf('visitor', 'foyer')
    {
      using joined = room
      await joined.join()
      expect(room.snapshot.state).toBe('joined')
    }
    expect(room.snapshot.state).toBe('left')
  })

  it('keeps its last messages, obeys its settings and limits its input', async () => {
    const logic = cluster.logicClient()
    await logic.configureRoom('news', { keep: 2, readOnly: true })
    for (const key of ['a', 'b', 'c', 'b']) {
      await logic.publish({ room: 'news', uid: 'editor', body: key, key })
    }
    const room = await roomOf('ann', 'news')
    await room.join()
    expect(texts(room)).toEqual(['b', 'c'])
    await expect(room.send('hello')).rejects.toMatchObject({ code: 'ROOM_READ_ONLY' })

    await logic.configureRoom('news', { keep: 1, readOnly: false, ban: ['ann'] })
    await until('ann has left', () => room.snapshot.error?.code === 'ROOM_BANNED')
    await expect(room.send('hello')).rejects.toMatchObject({ code: 'ROOM_BANNED' })
    await expect(room.join()).rejects.toMatchObject({ code: 'ROOM_BANNED' })
    expect(await logic.roomInfo('news')).toMatchObject({ messages: [{ text: 'c' }] })

    const flood = { room: 'news', uid: 'editor', body: Buffer.alloc(4_096) }
    const all = Promise.all(Array.from({ length: 200 }, () => logic.publish(flood)))
    await expect(all).rejects.toMatchObject({ code: 'ROOM_BUSY' })
  })

  it('is used from the command line', async () => {
    expect(await ringset('set', 'hall', '--backlog', '5')).toMatchObject({
      keep: 5,
      readOnly: false
    })
    await ringset('send', 'hall', 'hello', '--as', 'ann')
    const heard = await ringset('listen', 'hall', '--as', 'bob', '--count', '1')
    expect(heard).toMatchObject({ room: 'hall', from: 'ann', body: 'hello' })
    expect(await ringset('show', 'hall')).toMatchObject({ keep: 5, kept: 1 })
  })

  it('reaches the listeners of all sets, even after its leader has died', async () => {
    const uids = [...(await cluster.usersOf('s1', 2)), ...(await cluster.usersOf('s2', 2))]
    const rooms = await Promise.all(uids.map(uid => roomOf(uid, 'lobby')))
    await Promise.all(rooms.map(room => room.join()))
    await Promise.all(['1', '2', '3'].map(text => rooms[0]!.send(text)))
    await until('all have the messages', () => rooms.every(room => texts(room).join() === '1,2,3'))

    await cluster.killLeader(await cluster.setOf('lobby'))
    const logic = cluster.logicClient()
    await eventually('all have a new message', withinMs, async () => {
      await logic.publish({ room: 'lobby', uid: 'host', body: 'again' })
      return rooms.every(room => texts(room).includes('again')) || undefined
    })
    rooms.pop()!.leave()
    await until('all see 3 listeners', () => rooms.every(room => room.snapshot.listeners === 3))
  })
})

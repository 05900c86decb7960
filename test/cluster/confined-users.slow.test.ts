/*
 * A marketplace's customer calls every operation at every port, on names that exist and on names
 * that do not. The answers must be the same. The operations come from their declarations.
 */

import { groupSession } from '@ringset/protocol'
import { decodeFrame, FrameReader } from '@ringset/protocol/packets'
import { fieldsWith } from '@ringset/services/api'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { Device, type Port, portsOf } from '../support/confidentiality/device.ts'
import { declaredOperations, type Operation } from '../support/confidentiality/operations.ts'
import { isAboutPlace, requestsOf } from '../support/confidentiality/requests.ts'
import type { Scene } from '../support/confidentiality/scene.ts'
import type { Caller, World } from '../support/confidentiality/world.ts'
import { declaredMethods } from '../support/method-examples.ts'
import { RawMqtt } from '../support/mqtt.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'

const fileId = 'a'.repeat(32)
/** In a namespace that lets members do everything except create and join. */
const missing = 'order-0'
const orders = { active: 'order-1', archived: 'order-2', dissolved: 'order-3' }
const file = { name: 'a.txt', type: 'text/plain', sizeBytes: 1 }

let node: OneNode
let world: World
let bot: Caller
let customer: Caller
/** The responses to the current call, without what differs between any two calls. */
let heard: string[] = []

const api = () => node.test.cluster.control.api

function readable(source: string, bytes: Buffer): string {
  if (!/^(tcp|ws|polling) /.test(source))
    return `${bytes}`.replaceAll(/\w{3}, \d\d \w{3} [\d :]+ GMT|\b[\da-f]{24}\b.*/gs, '')
  const reader = new FrameReader(1 << 24)
  reader.push(bytes)
  reader.next()
  const { kind, payload } = decodeFrame(reader.buffer, reader.start, reader.end).packet
  return /_OK$|^(ERROR|ACK|HISTORY.*)$/.test(kind) ? JSON.stringify([kind, payload]) : ''
}

beforeAll(async () => {
  const allow = ['send', 'edit', 'recall', 'react', 'pin', 'leave', 'manage'] as const
  node = await startOneNode(undefined, {
    entry: { signIn: 'none', requestsPerMinutePerUser: 100_000 },
    limits: { readBytesPerSecondPerUser: 0, sendBytesPerSecondPerUser: 0 },
    permissions: {
      namespaces: [
        { prefix: 'order-', allow: [...allow] },
        { prefix: 'news-', allow: [] }
      ]
    }
  })
  for (const group of Object.values(orders)) {
    await api().createGroup({ group, owner: 'shop', members: ['bob'] })
    await api().sendMessage({ from: 'bob', group, text: 'teapot' })
    await api().createGroupInvitation({ group })
  }
  await api().updateGroup({ group: orders.archived, settings: { status: 'archived' } })
  await api().dissolveGroup({ group: orders.dissolved })
  const { uid, key } = await api().createBot({ uid: 'helper' })
  await api().createGroup({ group: 'order-9', owner: 'shop', members: ['ann', 'cid', uid] })
  for (const uid of ['bob', 'cid', 'dan']) await api().updateProfile({ uid, name: uid })
  bot = { name: 'bot', relation: 'bot', uid, secret: key } as Caller
  customer = { name: 'customer', uid: 'ann', secret: node.test.token('ann') } as Caller
  const { tcp: tcpPort, ws: wsPort } = node.ports
  world = {
    ports: node.ports,
    entry: `http://127.0.0.1:${node.ports.entry}`,
    clock: { wallMs: Date.now },
    ids: {},
    token: (uid: string) => node.test.token(uid),
    gatewayOf: async () => ({ tcpPort, wsPort }),
    markers: {
      examine: (_: Caller, source: string, bytes: Buffer) => heard.push(readable(source, bytes))
    }
  } as unknown as World
})
afterAll(() => node?.test.close())

/** The answers to each request of an operation about a group, with that group's name removed. */
async function answers(device: Device, caller: Caller, port: Port, op: Operation, name: string) {
  const place = { name, callId: 'a'.repeat(24), targets: [{ msgid: 2, fileId }] }
  const scene = { world, caller, uid: caller.uid, place, session: groupSession(name), text: 'a' }
  const all: string[] = []
  for (const request of requestsOf(op, scene as unknown as Scene)) {
    heard = []
    const outcome = await device.call(port, op, request)
    // Earlier responses are from attempts that were rate-limited.
    all.push(
      `${outcome} ${heard.findLast(Boolean)}`.replaceAll(name, 'NAME').replaceAll(/\d{6,}/g, 'N')
    )
  }
  return all
}

it.each(['customer', 'bot'])('a %s cannot tell whether a group exists', async who => {
  const caller = who === 'bot' ? bot : customer
  const device = new Device(world, caller)
  onTestFinished(() => device.close())
  const isOpenTo = (op: Operation): boolean =>
    op.family === 'api'
      ? declaredMethods
          .find(({ name }) => name === op.method.localName)!
          .callers.includes(caller === bot ? 'bot' : 'user')
      : caller !== bot
  // These answer with the caller's own growing lists, whatever the name.
  const isOwnList = /^(Sync|CONVERSATIONS|WATCH|PING)$/
  const operations = (await declaredOperations(world.entry)).filter(
    op => isAboutPlace(op) && isOpenTo(op) && !isOwnList.test(op.name)
  )
  expect(operations.length).toBeGreaterThan(caller === bot ? 10 : 70)
  const leaks: string[] = []
  for (const op of operations) {
    // The other ports of a family share its code, so the states of a group use only the first.
    for (const [i, port] of portsOf[op.family].entries()) {
      const expected = await answers(device, caller, port, op, missing)
      for (const [state, name] of Object.entries(orders).slice(0, i === 0 ? undefined : 1)) {
        const found = await answers(device, caller, port, op, name)
        const at = found.findIndex((answer, i) => answer !== expected[i])
        if (at >= 0) leaks.push(`${port} ${op.name} ${state}: ${found[at]} <> ${expected[at]}`)
      }
    }
  }
  expect(leaks).toEqual([])
})

it('a customer cannot tell over MQTT whether a group exists', async () => {
  const login = { username: customer.uid, password: Buffer.from(customer.secret) }
  const mqtt = new RawMqtt(node.ports.mqtt, login)
  onTestFinished(() => void mqtt.socket.destroy())
  await mqtt.next('connack')
  const publish = async (group: string, messageId: number) => {
    mqtt.publish(`groups/${group}/messages`, 'a', { messageId })
    const { reasonCode, properties } = await mqtt.next('puback')
    return { reasonCode, properties }
  }
  expect((await publish('order-9', 1)).reasonCode).toBe(0)
  expect(await publish(missing, 2)).toEqual(await publish(orders.active, 3))
})

it('a customer and a bot see the profiles of their fellow members only', async () => {
  const picture =
    'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=='
  for (const uid of ['bob', 'cid'])
    await api().updateProfile({ uid, picture: Buffer.from(picture, 'base64') })
  const methods = declaredMethods.filter(({ reveals }) => reveals === 'profiles')
  expect(methods.length).toBeGreaterThan(1)
  for (const { path, names, callers } of methods) {
    const [field] = fieldsWith(names, ['user']) as [string]
    for (const principal of callers.filter(one => one !== 'guest')) {
      const { secret } = principal === 'bot' ? bot : customer
      const about = (uid: string) =>
        node.post(principal === 'page' ? 'entry' : 'api', secret, path, {
          [field]: field.endsWith('s') ? [uid] : uid
        })
      expect(await about('bob'), `${principal} ${path}`).toEqual(await about('nobody'))
      expect(await about('cid'), `${principal} ${path}`).not.toEqual(await about('nobody'))
    }
  }
})

it('a customer sees the profile of someone whom they have written to', async () => {
  await api().sendMessage({ from: 'ann', to: 'dan', text: 'hello' })
  await expect
    .poll(() => node.post('entry', customer.secret, 'get-profiles', { uids: ['dan', 'bob'] }))
    .toMatchObject({ body: { profiles: [{ uid: 'dan' }] } })
})

it('an upload is refused wherever a message would be', async () => {
  const members = ['ann', bot.uid]
  const create = (group: string, settings = {}) =>
    api().createGroup({ group, owner: 'shop', members, settings })
  await create('news-1')
  await create('order-read-only', { posting: 'admins' })
  await create('order-archived')
  await api().updateGroup({ group: 'order-archived', settings: { status: 'archived' } })
  await create('order-muted')
  await api().muteGroupMembers({ group: 'order-muted', uids: members })
  await create('order-slow', { slowMode: '1h' })
  await node.post('api', customer.secret, 'send-message', { group: 'order-slow', text: 'a' })

  const upload = (session: string) =>
    node.post('entry', customer.secret, 'files', { session, ...file })
  const { body } = await upload('group/order-9')
  const path = `${world.entry}/v1/files/${body.id}?session=group/order-9`
  const headers = {
    authorization: `Bearer ${customer.secret}`,
    'content-type': 'application/octet-stream'
  }
  expect((await fetch(path, { method: 'PUT', headers, body: 'a' })).ok).toBe(true)
  for (const [session, code] of Object.entries({
    'group/news-1': 'FORBIDDEN',
    'p2p/ann/bob': 'FORBIDDEN',
    'group/order-read-only': 'GROUP_MUTED',
    'group/order-archived': 'GROUP_ARCHIVED',
    'group/order-muted': 'MEMBER_MUTED',
    // The message may be sent after the pause.
    'group/order-slow': 'ok'
  })) {
    const copy = { session: 'group/order-9', to: session }
    const outcomes = [
      await upload(session),
      await node.post('entry', customer.secret, `files/${body.id}/copies`, copy),
      await node.post('api', bot.secret, 'create-upload', { session, ...file })
    ]
    expect(
      outcomes.map(({ code }) => code),
      session
    ).toEqual([code, code, code])
  }
})

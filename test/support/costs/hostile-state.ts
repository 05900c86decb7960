import { connect, type Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import type { ClusterConfigInput } from '@ringset/control/config'
import { KeyOperator } from '@ringset/operations/operators'
import { packet } from '@ringset/protocol/packets'
import { apiScopes } from '@ringset/routing-table/access'
import type { Handler } from '@ringset/sdk/backend'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { generate } from 'mqtt-packet'
import pMap from 'p-map'
import { inspectorArguments } from '../../../src/verify/bench/counts/inspected.ts'
import { startOneNode } from '../one-node.ts'
import { frameOf } from '../raw-peer.ts'
import type { TestCluster } from '../test-cluster.ts'

export const attacker = 'mallory'
export const attackerBot = 'mallory:bot'
const owner = 'owner'

/**
 * The groups in which the attacker is an admin. In each, `targetMsgid` is the worst message.
 * - `texts`: the longest texts, of characters that JSON escapes.
 * - `fields`: messages with the most values.
 * - `amended`: one message, whose reactions were set and removed 6,000 times.
 * - `crowd`: a large group with names in other scripts, the most reactions and the longest thread.
 * - `chatter`: many short messages.
 */
export const places = ['texts', 'fields', 'amended', 'crowd', 'chatter'] as const
export type Place = (typeof places)[number]
export const targetMsgid = 2

const crowdMembers = 20_000
const conversations = 3_000
/**
 * The number of devices that the attacker connects to the gateway, and again over MQTT. They get
 * each message.
 */
const devices = 8

/** A uid of 64 bytes, in three scripts and with combining marks. */
export const memberOf = (n: number): string => `${'界ǅ́я'.repeat(6)}${n}`
export const peerOf = (n: number): string => `peer-${n}`
export const wideFields = (values: number) => ({
  a: Array.from({ length: values - 1 }, () => ({}))
})

/** Everything that a process needs to attack the node. */
export interface Target {
  readonly ports: Readonly<Record<'tcp' | 'ws' | 'mqtt' | 'api' | 'grpc' | 'entry', number>>
  readonly token: string
  readonly botKey: string
  /** An API key with all scopes. */
  readonly key: string
}

/** One process with all roles, as on one server. It listens for the inspector. */
export async function startTarget(program: string, settings: Partial<ClusterConfigInput> = {}) {
  const { test, ports } = await startOneNode([...inspectorArguments, program], settings)
  const sockets: Socket[] = []
  const close = (): Promise<void> => {
    for (const socket of sockets) socket.destroy()
    return test.close()
  }
  try {
    const keys = await addPeople(test, ports.api)
    await addConversations(test.logicClient({ deadlineMs: 60_000 }))
    const echo: Handler = ({ data }) => data
    await test.logicClient().serve({ a: echo, 'orders.cancel': echo })
    // The token must outlast the search, even on a busy machine.
    const target: Target = { ports, ...keys, token: test.token(attacker, 6 * 3_600_000) }
    await addScheduled(target)
    for (let n = 0; n < devices; n++) sockets.push(...connectDevices(target, n))
    return { test, target, close }
  } catch (error) {
    await close()
    throw error
  }
}

const times = (count: number, task: (n: number) => Promise<unknown>) =>
  pMap(Array(count).keys(), task, { concurrency: 200 })

/** Creates profiles, and returns the attacker's keys. */
async function addPeople(test: TestCluster, port: number) {
  const permissions = { name: 'setup', tenant: '', expiresAtMs: 0, callsPerSecond: 0 }
  const keys = new KeyOperator(test.cluster.control)
  const { secret } = await keys.create({ ...permissions, scopes: Object.keys(apiScopes) })
  const call = async (method: string, request: object) => {
    const headers = { authorization: `Bearer ${secret}` }
    const init = { method: 'POST', headers, body: JSON.stringify(request) }
    const answer = await fetch(`http://127.0.0.1:${port}/v1/${method}`, init)
    if (!answer.ok) throw new Error(`${method}: ${await answer.text()}`)
    return (await answer.json()) as { key: string }
  }
  for (let n = 0; n < 200; n += 10) {
    const name = (i: number) => `a ${'ǅ界 я '.repeat(10)}${n + i}`
    const status = '界'.repeat(140)
    await times(10, i => call('update-profile', { uid: memberOf(n + i), name: name(i), status }))
  }
  return { key: secret, botKey: (await call('create-bot', { uid: attackerBot })).key }
}

async function addConversations(logic: LogicClient): Promise<void> {
  const text = '\u0001'.repeat(65_000)
  const fields = { text: 'a', fields: wideFields(1_000) }
  const target = { uid: attacker, msgid: targetMsgid }
  for (const group of places) {
    await logic.group(group).create({ members: [owner, attacker, attackerBot], joining: 'open' })
    await logic.append({ uid: attacker, group, body: 'a' })
    await logic.group(group).setRole([attacker], 'admin')
  }
  await times(60, () => logic.append({ uid: attacker, group: 'texts', body: { text, replyTo: 1 } }))
  await times(250, () => logic.append({ uid: attacker, group: 'fields', body: fields }))
  await times(10_000, n => logic.append({ uid: owner, group: 'chatter', body: `a b ${n}` }))
  const reaction = { ...target, group: 'amended', emoji: '👍' }
  await times(12_000, n => (n % 2 === 0 ? logic.react(reaction) : logic.unreact(reaction)))

  const group = 'crowd'
  await logic.group(group).add(Array.from({ length: crowdMembers }, (_, n) => memberOf(n)))
  await times(4_990, n => logic.react({ ...target, uid: memberOf(n), group, emoji: '👍' }))
  const reply = { text: 'a', thread: targetMsgid, mentions: [attacker] }
  await times(4_000, n => logic.append({ uid: memberOf(n), group, body: reply }))

  await times(conversations, n => {
    const body = n < conversations - 200 ? 'a' : fields
    return logic.append({ uid: peerOf(n), to: attacker, body })
  })
}

/** Fills the quota with the items that have the most values, and leaves room for a few more. */
async function addScheduled({ ports, token }: Target): Promise<void> {
  const call = async (method: string, request: object) => {
    const headers = { authorization: `Bearer ${token}` }
    const init = { method: 'POST', headers, body: JSON.stringify(request) }
    const answer = await fetch(`http://127.0.0.1:${ports.api}/v1/${method}`, init)
    return (await answer.json()) as { id?: string; code?: string }
  }
  const content = { text: 'a', fields: wideFields(1_000) }
  const item = { from: attacker, group: 'fields', content, atMs: Date.now() + 86_400_000 }
  for (let lastId: string | undefined; ;) {
    const { id, code } = await call('schedule-message', item)
    if (code === 'STORAGE_QUOTA_EXCEEDED')
      return void (await call('cancel-scheduled', { uid: attacker, id: lastId }))
    if (code === 'RATE_LIMITED') await pause(100)
    else if (code !== undefined) throw new Error(`schedule-message: ${code}`)
    lastId = id ?? lastId
  }
}

/** Two devices that read everything, and acknowledge nothing. */
function connectDevices({ ports, token }: Target, n: number): Socket[] {
  const open = (port: number) =>
    connect(port, '127.0.0.1')
      .on('error', () => {})
      .resume()
  const device = { token, deviceId: `idle-${n}`, class: 'bot', sdkVersion: '', connSeq: 1 } as const
  const plain = open(ports.tcp)
  plain.write(frameOf(packet('CONNECT', device)))
  const ping = { intervalMs: 600_000, share: 0, cursors: [], fromNewest: false, periodic: false }
  plain.once('data', () => plain.write(frameOf(packet('PING', ping, { bootId: 1, sequence: 1 }))))
  const mqtt = open(ports.mqtt)
  const login = { username: attacker, password: Buffer.from(token), keepalive: 0 }
  mqtt.write(generate({ cmd: 'connect', clientId: '', ...login }))
  const subscriptions = ['inbox/#', 'json/inbox/#'].map(topic => ({ topic, qos: 0 as const }))
  mqtt.write(generate({ cmd: 'subscribe', messageId: 1, subscriptions }))
  return [plain, mqtt]
}

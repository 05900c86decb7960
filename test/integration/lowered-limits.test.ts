/*
 * Lowering a limit never makes stored data unreadable. One node stores data under the highest
 * limits, restarts with all of them lowered below that data, and is then read in every way.
 */

import { type ClusterConfigInput, fieldDocs } from '@ringset/control/config'
import { KeyOperator } from '@ringset/operations/operators'
import { type ClientOptions, Files } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { RawMqtt } from '../support/mqtt.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'
import { WebhookReceiver, withoutDuplicates } from '../support/receivers.ts'
import { TestCluster } from '../support/test-cluster.ts'

const kib = 1024
const mib = 1024 * kib

/** The value to which each limit is lowered. A rate allows less in a second than one item needs. */
const lowered: Record<string, number> = {
  'limits.frameBytes': 512 * kib,
  'limits.bodyBytes': 64,
  'limits.pushBacklogHardBytes': 512 * kib,
  'limits.sendBytesPerSecondPerUser': 16 * kib,
  'limits.readBytesPerSecondPerUser': 512 * kib,
  'limits.workBytesPerSecondPerTenant': 512 * kib,
  'limits.storedBytesPerUser': 1,
  'limits.idempotencyKeys': 255,
  'limits.newConversationsPerHour': 1,
  'limits.newGroupsPerHour': 1,
  'limits.joinsPerHour': 1,
  'retention.quotas[].storedBytes': 1,
  'storage.cacheBytes': 8 * mib,
  'storage.searchIndexBytes': 0,
  'files.maxBytes': kib,
  'files.bytesPerUser': 1,
  'files.downloadsPerMinute': 1,
  'files.downloadBytesPerMinute': kib,
  'events.sinks[].batchEvents': 1,
  'events.sinks[].concurrency': 1
}

/** The other sizes and counts, by the reason why no stored item can exceed them. */
const unrelated = {
  'describes the layout of the cluster': /^(cluster|sets\[\]|nodes\[\])\./,
  'steers alerts, scaling or the log': /^((watermarks|autoscale)\.|log\.fileBytes)/,
  'deletes data on purpose': /^(backup\.keep|retention\.(tenants\[\]\.)?maxCount)/,
  'counts open connections': /^(devices\.|limits\.connectionsPer)/,
  'counts requests, whatever their size':
    /^(entry\.(requests|failures)Per|api\.callsPer|limits\.requestsPer|sms\.partsPer)/,
  'counts calls of other programs': /^(hook\.concurrency|handlers\.)/,
  'refuses more when it is raised, and only writes':
    /^((storage|files)\.reserveBytes|entry\.accounts\.passwordMinLength)/
}

const limits = fieldDocs().filter(({ unit }) => unit === 'bytes' || unit === 'count')

it('every size and count in the settings is lowered below, or cannot affect stored data', () => {
  const isUnrelated = (field: string) => Object.values(unrelated).some(it => it.test(field))
  const related = limits.map(({ field }) => field).filter(field => !isUnrelated(field))
  expect(related.sort()).toEqual(Object.keys(lowered).sort())
})

/** Sets each limit in a configuration. A list has one item. */
function withLimits<T extends object>(base: T, valueFor: (field: string) => number): T {
  const config = structuredClone(base)
  for (const field of Object.keys(lowered)) {
    const path = field.replaceAll('[]', '.0').split('.')
    let section = config as Record<string, unknown>
    for (const key of path.slice(0, -1)) {
      section[key] ??= {}
      section = section[key] as typeof section
    }
    section[path.at(-1)!] = valueFor(field)
  }
  return config
}

const highest = (field: string): number =>
  Number(limits.find(doc => doc.field === field)!.allowed.split(' to ')[1])

interface Listed {
  readonly msgid: number
  readonly text?: string | undefined
}

/** Reads a history up to its last message. No page may be empty. */
async function allPages(read: (from: number) => Promise<readonly Listed[]>): Promise<Listed[]> {
  const all = [...(await read(1))]
  while (all.at(-1)!.text !== 'last') {
    const page = await read(all.at(-1)!.msgid + 1)
    expect(page).not.toEqual([])
    all.push(...page)
  }
  return all
}

describe('data that was stored under the highest limits', () => {
  const group = 'acme-team'
  const author = 'acme-author'
  const readers = ['tcp', 'ws', 'polling', 'list', 'api', 'mqtt', 'files'].map(as => `acme-${as}`)
  const texts = ['x'.repeat(mib), 'attached', 'last']
  const lengths = texts.map(text => text.length)
  const keyed = Array.from({ length: 300 }, (_, i) => ({
    uid: author,
    to: author,
    body: 'keyed',
    key: `${i}`
  }))
  const sink = new WebhookReceiver()
  let node: OneNode
  let test: TestCluster
  let file: Awaited<ReturnType<Files['upload']>>

  const connected = async (uid: string, options: Partial<ClientOptions> = {}) => {
    const client = test.client(uid, options)
    await client.connect()
    return client
  }
  const filesOf = async (uid: string) =>
    new Files(await connected(uid, { entry: `http://127.0.0.1:${node.ports.entry}` }))
  const mqtt = () =>
    new RawMqtt(node.ports.mqtt, {
      protocolVersion: 4,
      clientId: 'lamp',
      clean: false,
      username: 'acme-mqtt',
      password: Buffer.from(test.token('acme-mqtt'))
    })

  async function store(): Promise<void> {
    const logic = test.logicClient()
    await test.cluster.control.api.createGroup({ group, owner: author, members: readers })
    const subscriber = mqtt()
    await subscriber.next('connack')
    await subscriber.subscribe(`inbox/groups/${group}/messages`)
    subscriber.send({ cmd: 'disconnect' })
    await subscriber.closed
    file = await (await filesOf(author)).upload({ group }, new Blob([Buffer.alloc(2 * mib)]))
    const sender = await connected(author)
    for (const text of texts)
      await sender.send({ group }, text === 'attached' ? { text, files: [file] } : text)
    await Promise.all(keyed.map(message => logic.append(message)))
  }

  beforeAll(async () => {
    await sink.start()
    sink.status = 503
    sink.limitBytes = 4 * mib
    const { url, secretFile } = sink
    const base = {
      cluster: { name: 'limits', tenants: [{ id: 'acme', prefix: 'acme-', slots: 4 }] },
      retention: { quotas: [{ tenant: 'acme' }] },
      events: { sinks: [{ id: 'hook', type: 'webhook', url, secretFile }] }
    } as Partial<ClusterConfigInput>
    node = await startOneNode(undefined, withLimits(base, highest))
    test = node.test
    await store()
    await test.stop()
    sink.status = 204
    const config = withLimits(test.cluster.config, field => lowered[field]!)
    test = await TestCluster.startIn(test.directory, config)
  })
  afterAll(() => Promise.all([test?.close(), sink.close()]))

  const lengthsOf = (messages: readonly { text?: string | undefined }[]): number[] =>
    messages.flatMap(({ text }) => (texts.includes(text!) ? text!.length : []))

  it('could not be stored now', async () => {
    const again = test.logicClient().append({ uid: author, group, body: 'x'.repeat(65) })
    await expect(again).rejects.toMatchObject({ code: 'BODY_TOO_LARGE' })
  })

  it.concurrent.for(['tcp', 'ws', 'polling'])('is delivered over %s', async (way, { expect }) => {
    const addresses = test.gateways(undefined, way !== 'tcp')
    const polling = way === 'polling' ? 'always' : 'never'
    const client = test.client(`acme-${way}`, { addresses, polling })
    const received: { text: string }[] = []
    client.on('message', message => void received.push(message))
    await client.connect()
    await eventually('the last message', 20_000, () => received.at(-1)?.text === 'last')
    expect(lengthsOf(received)).toEqual(lengths)
  })

  it.concurrent('is in the history and the list of a client', async ({ expect }) => {
    const client = await connected('acme-list', { startAt: 'newest' })
    const { items } = await client.conversations()
    expect(items.map(({ session }) => session)).toEqual([`group/${group}`])
    const read = async (from: number) => (await client.history({ group }, { from })).messages
    expect(lengthsOf(await allPages(read))).toEqual(lengths)
  })

  it.concurrent('is listed by the server API', async ({ expect }) => {
    const key = { name: 'k', scopes: ['messages:read'], tenant: 'acme' }
    const keys = new KeyOperator(test.cluster.control)
    const { secret } = await keys.create({ ...key, expiresAtMs: 0, callsPerSecond: 0 })
    const read = async (from: number) => {
      const request = { uid: 'acme-api', group, afterMsgid: from - 1 }
      const { code, body } = await node.post('api', secret, 'list-messages', request)
      expect(code).toBe('ok')
      return body.messages as Listed[]
    }
    expect(lengthsOf(await allPages(read))).toEqual(lengths)
  })

  it.concurrent('is delivered to an MQTT session', async ({ expect }) => {
    const subscriber = mqtt()
    for (const text of texts) {
      const { payload, messageId } = await subscriber.next('publish')
      expect(`${payload}`.includes(text)).toBe(true)
      subscriber.send({ cmd: 'puback', messageId: messageId! })
    }
    subscriber.socket.destroy()
  })

  it.concurrent('is downloaded', async ({ expect }) => {
    const response = await (await filesOf('acme-files')).download({ group }, file)
    expect((await response.arrayBuffer()).byteLength).toBe(2 * mib)
  })

  it.concurrent('reaches a sink', async ({ expect }) => {
    const created = () => withoutDuplicates(sink.events).filter(e => e.type === 'message.created')
    const count = texts.length + keyed.length
    await expect.poll(() => created().length, { timeout: 20_000 }).toBe(count)
  })

  it.concurrent('is recognized by each of its idempotency keys', async ({ expect }) => {
    const logic = test.logicClient()
    const results = await Promise.all(keyed.map(message => logic.append(message)))
    expect(results.filter(({ duplicate }) => !duplicate)).toEqual([])
  })
})

import { tracingChannel } from 'node:diagnostics_channel'
import { getEventListeners, once } from 'node:events'
import { type AddressInfo, createServer, Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { noMetrics, Prng, silentLog } from '@ringset/base'
import { constant, PeerNetwork } from '@ringset/net'
import { answer } from '@ringset/protocol/packets'
import { createTableKeeper, encodeTable } from '@ringset/routing-table/codec'
import { type CallSamples, groupSamples, sampleCalls } from '@ringset/test/support/call-samples.ts'
import { credentialText, testCredential } from '@ringset/test/support/credentials.ts'
import { watchLeftovers } from '@ringset/test/support/leftovers.ts'
import { realClock } from '@ringset/test/support/peer-network-harness.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { until } from '@ringset/test/support/until.ts'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { TracedCall } from './calls/call.ts'
import { LogicClient } from './logic-client.ts'

const credential = await credentialText('backend', 'test')
/** Exceeds the test timeout, so a call can only time out through its own options. */
const deadlineMs = 600_000

/** A router of s1 that answers only requests for the sequence `served`. */
async function startRouter(replicaId: number) {
  const nodeId = `n${replicaId}`
  const keeper = createTableKeeper()
  const network: PeerNetwork = new PeerNetwork({
    nodeId,
    bootId: 1,
    credential: constant(await testCredential('node', nodeId)),
    purpose: 'node',
    listen: { host: '127.0.0.1', port: 0 },
    carry: 'stamp',
    keeper,
    log: silentLog,
    metrics: noMetrics,
    clock: realClock,
    random: new Prng(1),
    onPacket: (to, from, request) => {
      if (request.kind !== 'SEQUENCE' || request.payload.name !== 'served') return
      network.send(to, from, {
        ...answer(request, 'SEQUENCE_OK', { first: 1, count: 1 }),
        term: replicaId
      })
    },
    onPeer: () => {}
  })
  network.addLocal(`router/s1/${replicaId}`)
  const address = `127.0.0.1:${(await network.listen()).port}`
  return { network, keeper, entry: { replicaId, nodeId, address } }
}

type Entry = Awaited<ReturnType<typeof startRouter>>['entry']

function tableWith(router: Entry, arbiter: Entry, epochs = 0): Buffer {
  const table = oneSetTable().table!
  const sets = table.sets.map(set => ({
    ...set,
    transfers: [],
    routers: [{ ...set.routers[0]!, ...router }]
  }))
  return encodeTable({ ...table, epoch: table.epoch + epochs, sets, arbiters: [arbiter] })
}

const session = 'p2p/ann/bob'
const message = { uid: 'ann', to: 'bob', body: 'hi' }
const target = { uid: 'ann', to: 'bob', msgid: 1 }
/** These methods send no request, so they only wait if the client has no routing table. */
const localSamples = { ready: [], route: ['ann'], tenants: [], serve: [{ ping: () => 1 }, {}] }
const samples: Omit<CallSamples<LogicClient>, 'close' | keyof typeof localSamples> = {
  append: [message],
  appendAll: [[message]],
  edit: [{ ...target, body: 'new' }],
  recall: [target],
  react: [{ ...target, emoji: '👍' }],
  unreact: [{ ...target, emoji: '👍' }],
  retention: [session],
  setRetention: [session, { maxCount: 5 }],
  storage: ['ann'],
  latest: [[session]],
  lookup: [['ann']],
  kick: ['ann'],
  signOut: ['ann'],
  ban: ['ann'],
  unban: ['ann'],
  changeUser: ['ann', 'kick'],
  history: ['ann', session, 1, 10],
  historyBefore: ['ann', session, 20, 10],
  search: ['ann', 'word', {}, undefined],
  exportUser: ['ann', '', undefined],
  eraseUser: ['ann'],
  erasure: ['ann'],
  publish: [{ room: 'lobby', uid: 'ann', body: 'hi' }],
  configureRoom: ['lobby', { keep: 1 }],
  roomInfo: ['lobby'],
  sequence: ['orders', 1]
}

describe('a method of a client whose cluster does not answer', () => {
  const traced: string[] = []
  const { error: failures } = tracingChannel('ringset:logic-client')
  const onFailure = (call: unknown): void => void traced.push((call as TracedCall).method)
  let router: Awaited<ReturnType<typeof startRouter>>
  let client: LogicClient
  let withoutTable: LogicClient

  beforeAll(async () => {
    router = await startRouter(1)
    router.keeper.adopt(tableWith(router.entry, router.entry))
    client = new LogicClient({ addresses: [router.entry.address], credential, deadlineMs })
    withoutTable = new LogicClient({ addresses: ['127.0.0.1:9'], credential, deadlineMs })
    await client.ready()
    failures.subscribe(onFailure)
  })
  afterAll(async () => {
    failures.unsubscribe(onFailure)
    await Promise.all([client.close(), withoutTable.close(), router.network.close()])
  })

  it.each([
    ...sampleCalls(samples, () => client),
    ...sampleCalls(groupSamples, () => client.group('team', { uid: 'ann' }), 'group.'),
    ...sampleCalls(localSamples, () => withoutTable)
  ])('%s obeys signal and timeoutMs, and is traced', async (method, call) => {
    const { requests } = client.counters
    traced.length = 0
    expect(await call({ signal: AbortSignal.abort() })).toBe('CANCELLED')
    expect(client.counters.requests).toBe(requests)
    expect(await call({ signal: AbortSignal.timeout(5) })).toBe('CANCELLED')
    expect(await call({ timeoutMs: 5 })).toMatch(
      /^(TIMEOUT|OVERLOADED|NO_LEADER|SET_UNAVAILABLE|UNREACHABLE|NO_TABLE)$/
    )
    expect(new Set(traced)).toEqual(new Set([method.replace('appendAll', 'append')]))
  })
})

it('ends a stream whose source is idle when it is closed', async () => {
  const client = new LogicClient({ addresses: ['127.0.0.1:9'], credential })
  const next = client.appendAll(new PassThrough({ objectMode: true })).next()
  await Promise.all([expect(next).rejects.toMatchObject({ code: 'CANCELLED' }), client.close()])
})

it.for(['the TLS handshake', 'an open link'])(
  'closes promptly, and leaves nothing behind, if its node freezes in %s',
  async step => {
    const router = await startRouter(1)
    const toRouter = new Socket()
    const front = createServer({ allowHalfOpen: true, pauseOnConnect: true })
    await once(front.listen(0, '127.0.0.1'), 'listening')
    await once(toRouter.connect(Number(router.entry.address.split(':')[1]), '127.0.0.1'), 'connect')
    const entry = { ...router.entry, address: `127.0.0.1:${(front.address() as AddressInfo).port}` }
    router.keeper.adopt(tableWith(entry, entry))
    const leftovers = watchLeftovers()
    const client = new LogicClient({ addresses: [entry.address], credential, deadlineMs })
    const [socket] = (await once(front, 'connection')) as [Socket]
    socket.on('error', () => {})
    onTestFinished(async () => {
      for (const each of [socket, toRouter]) each.destroy()
      front.close()
      await router.network.close()
    })
    if (step === 'an open link') {
      socket.pipe(toRouter).pipe(socket)
      await client.sequence('served')
      socket.unpipe().pause()
    }
    const { signal } = new AbortController()
    const options = { signal, waitForSet: true }
    const large = { ...message, body: 'x'.repeat(1_000_000) }
    const calls = Array.from({ length: 8 }, () => client.append(large, options).catch(e => e.code))
    await until('a request', () => step !== 'an open link' || client.counters.requests > 1)
    expect(leftovers()).toContain('socket')

    const startMs = performance.now()
    await client.close()
    expect(performance.now() - startMs).toBeLessThan(3_000)
    expect(new Set(await Promise.all(calls))).toEqual(new Set(['CANCELLED']))
    expect(getEventListeners(signal, 'abort')).toEqual([])
    await expect.poll(leftovers).toEqual([])
  }
)

it('gets a newer table from a node that no call needs, and reports each change', async () => {
  const [removed, other] = await Promise.all([startRouter(1), startRouter(2)])
  removed.keeper.adopt(tableWith(removed.entry, other.entry))
  const client = new LogicClient({
    addresses: [removed.entry.address],
    credential,
    deadlineMs: 30_000
  })
  onTestFinished(async () => void (await Promise.all([client.close(), other.network.close()])))
  const events: string[] = []
  client.on('table', ({ from }) => events.push(`table from ${from}`))
  client.on('leader', ({ set, node, previous }) => events.push(`${set}: ${previous} to ${node}`))
  client.on('link', ({ node, isUp }) => events.push(`${node} ${isUp ? 'up' : 'down'}`))
  await client.sequence('served')
  await removed.network.close()
  other.keeper.adopt(tableWith(other.entry, other.entry, 1))
  await client.sequence('served')
  expect(events).toEqual(
    expect.arrayContaining([
      'table from n1',
      'n1 up',
      's1: undefined to n1',
      'n1 down',
      'table from n2',
      'n2 up',
      's1: n1 to n2'
    ])
  )
})

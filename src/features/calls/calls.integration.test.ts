import { randomBytes } from 'node:crypto'
import { p2pSession } from '@ringset/protocol'
import { type CallStatus, type CallUpdate, callLimits } from '@ringset/protocol/features'
import { Push } from '@ringset/sdk/internal/client'
import { CommandLine } from '@ringset/test/support/command-line.ts'
import { allowLoopback, PushEndpoint } from '@ringset/test/support/push-endpoint.ts'
import { TestCluster } from '@ringset/test/support/test-cluster.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'

const media = { isMuted: false, video: 'off', feed: 0 }
let test: TestCluster
let endpoint: PushEndpoint
let entry: string

beforeAll(async () => {
  endpoint = await PushEndpoint.start()
  const cluster = {
    name: 'calls',
    slotCount: 64,
    tenants: [{ id: 'acme', prefix: 'acme-', slots: 1 }],
    isolateTenants: true
  }
  // Use a delay so long that no ordinary message is pushed during the test.
  const push = { delayMs: 20_000, pauseMs: 300_000 }
  test = await TestCluster.startSmall({
    ...allowLoopback,
    cluster,
    push,
    events: { keepMs: 600_000 }
  })
  entry = (await test.status()).entries[0]!.url
})
afterAll(async () => {
  endpoint?.close()
  await test?.close()
})

/** A device that makes the requests of `ringset/calls`, without media. */
function device(uid: string, peer: string, place = p2pSession(uid, peer)) {
  const client = test.client(uid, { entry })
  const leg = randomBytes(6).toString('hex')
  const post = (name: string, fields = {}) =>
    client.request<CallUpdate>('POST', `calls/${name}`, {
      body: { place, leg, media, hasVideo: false, ...fields }
    })
  const status = () => client.request<CallStatus>('GET', 'calls', { query: { place } })
  const texts = async () =>
    (await test.logicClient().history(uid, { session: place }, 1, 99)).messages.map(
      message => message.text
    )
  return { client, leg, post, status, texts }
}

const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'OK',
    error => error.code
  )

it('all devices ring, one wins, and only its pieces pass, in a bounded ring', async () => {
  const ann = device('ann', 'bob')
  const bobs = [1, 2, 3].map(() => device('bob', 'ann'))
  const { client } = bobs[0]!
  await new Push({ deviceId: 'phone', request: client.request.bind(client) }).subscribe(
    endpoint.subscription('phone')
  )
  const pushed = () => endpoint.payloadsOf('phone').map(({ type, call }) => `${type} ${call}`)
  const { id } = (await ann.post('start')).call
  await expect.poll(pushed).toEqual(['message ringing'])
  const piece = (number: number) => ({ leg: ann.leg, number, text: 'candidate' })
  expect((await bobs[0]!.post('sync', { id, pieces: [piece(1)] })).stored).toEqual([])
  const codes = await Promise.all(bobs.map(bob => codeOf(bob.post('answer', { id }))))
  expect(codes.toSorted()).toEqual(['CALL_OVER', 'CALL_OVER', 'OK'])
  await expect.poll(pushed).toEqual(['message ringing', 'withdrawn over'])

  const bob = bobs[codes.indexOf('OK')]!
  const store = async (number: number) =>
    (await bob.post('sync', { id, pieces: [piece(number)] })).stored[0]
  const later = 1 + callLimits.waitingChunks
  expect([await store(1), await store(1), await store(later)]).toEqual([true, true, false])
  expect((await bob.post('sync', { id, leg: ann.leg })).pieces).toEqual([])
  expect(await codeOf(device('eve', '', 'p2p/ann/bob').post('sync', { id, leg: ann.leg }))).toBe(
    'FORBIDDEN'
  )
  expect((await ann.post('sync', { id })).pieces).toEqual([{ ...piece(1), leg: bob.leg }])
  expect((await ann.post('sync', { id, received: { [bob.leg]: 1 } })).pieces).toEqual([])
  expect(await store(later)).toBe(true)

  const cy = device('cy', 'bob')
  expect((await cy.post('start')).call.reason).toBe('busy')
  expect(await cy.texts()).toEqual(['Missed call (busy)'])
  await expect.poll(pushed).toHaveLength(3)
  await bob.post('leave', { id })
  expect((await ann.post('start')).call.state).toBe('ended')
  for (const action of ['decline', 'leave']) {
    const again = device('ann', 'bob')
    await (action === 'leave' ? again : bob).post(action, {
      id: (await again.post('start')).call.id
    })
  }
  expect((await bob.texts()).join()).toMatch(
    /^Voice call,Call answered,Call ended after .*,Voice call,Call declined,Voice call,Missed call$/
  )
  const reader = test.client('bob')
  await reader.connect()
  // Three calls from ann and one from cy.
  expect((await reader.conversations()).items.map(({ unread }) => unread)).toEqual([3, 1])
  const { stdout } = await new CommandLine(test.directory, test.directory).run(
    'app',
    'events',
    'list',
    '--from',
    'oldest',
    '--json'
  )
  expect(new Set(stdout.match(/call\.\w+|candidate/g))).toEqual(
    new Set(['call.started', 'call.answered', 'call.ended'])
  )
})

it('declining a call writes no message of the callee, which would make the caller a contact', async () => {
  const caller = device('hal', 'ida')
  const callee = device('ida', 'hal')
  await callee.client.connect()
  await callee.post('decline', { id: (await caller.post('start')).call.id })
  expect(await callee.texts()).toEqual(['Voice call', 'Call declined'])
  const { messages } = await test.logicClient().history('ida', { to: 'hal' }, 1, 99)
  expect(messages.map(({ from }) => from)).toEqual(['hal', 'hal'])
})

it('blocks, privacy settings and tenants apply, and the caller does not learn of a block', async () => {
  const dan = device('dan', 'eve')
  const fay = device('fay', 'eve')
  await Promise.all([dan, fay].map(({ client }) => client.connect()))
  await dan.client.block('eve')
  await fay.client.updatePrivacy({ firstMessage: 'request' })
  await device('dan', 'gus').post('start')
  for (const callee of [dan, fay]) {
    expect((await device('eve', callee.client.uid).post('start')).call.state).toBe('ringing')
    expect((await callee.status()).call).toBeUndefined()
  }
  expect(await dan.texts()).toEqual([])
  const refused = [
    dan.post('start'),
    device('eve', 'acme-1').post('start'),
    device('eve', 'eve').post('start', { number: '+4930123456' })
  ]
  expect(await Promise.all(refused.map(codeOf))).toEqual([
    'USER_BLOCKED',
    'FORBIDDEN',
    'CALL_NOT_ALLOWED'
  ])
})

it('a conference without a server has four places, and a banned member loses one', async () => {
  const uids = ['m1', 'm2', 'm3', 'm4', 'm5']
  const backend = test.logicClient()
  await backend.group('team', { uid: 'm1' }).create({ members: uids.slice(1) })
  const devices = [...uids, 'eve'].map(uid => device(uid, '', 'group/team'))
  const codes: string[] = []
  for (const device of devices) codes.push(await codeOf(device.post('start')))
  expect(codes.slice(3)).toEqual(['OK', 'CALL_FULL', 'NOT_MEMBER'])
  await backend.ban('m2')
  await expect
    .poll(async () => (await devices[4]!.status()).call!.members.map(member => member.uid))
    .toEqual(['m1', 'm3', 'm4'])
})

it('a block stops the ringing, and a sign-out removes the device', async () => {
  const hal = device('hal', 'ida')
  const ida = device('ida', 'hal')
  const jon = device('jon', 'kim')
  const kim = device('kim', 'jon')
  await Promise.all([hal.post('start'), ida.client.connect()])
  await kim.post('answer', { id: (await jon.post('start')).call.id })
  const states = () =>
    Promise.all([hal, ida, jon].map(async one => (await one.status()).call?.state))
  expect(await states()).toEqual(['ringing', 'ringing', 'active'])
  await ida.client.block('hal')
  await test.cluster.control.api.signOutUser({ uid: 'kim', exact: true })
  await expect.poll(states, { interval: 500 }).toEqual(['ringing', undefined, undefined])
})

it('a user is in at most four calls, even if they start at once', async () => {
  const devices = [1, 2, 3, 4, 5, 6].map(i => device('lee', `callee${i}`))
  const codes = await Promise.all(devices.map(device => codeOf(device.post('start'))))
  expect(codes.filter(code => code !== 'OK')).toEqual(['CALL_NOT_ALLOWED', 'CALL_NOT_ALLOWED'])
  const first = devices[codes.indexOf('OK')]!
  await first.post('leave', { id: (await first.status()).call!.id })
  expect(await codeOf(device('lee', 'another').post('start'))).toBe('OK')
})

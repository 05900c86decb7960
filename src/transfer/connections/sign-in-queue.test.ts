import { signInRule } from '@ringset/limits'
import { p2pSession } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { expect, it } from 'vitest'
import { queuedMs, signInWaitMs } from './sign-in-queue.ts'

const firstWindow = signInRule.first
const registered = { newerConnSeq: 0, position: { slotEpoch: 1, index: 5 } }

/** Creates a gateway with a full sign-in window, and `waiting` idle clients queued behind it. */
function storm(waiting: number) {
  const harness = new TransferHarness()
  let devices = 0
  const connect = (fields: { canWait?: boolean; isUrgent?: boolean } = { canWait: true }) => {
    const connId = harness.open()
    const device = { deviceId: `d${devices++}`, class: 'web', sdkVersion: '1', connSeq: 1 } as const
    harness.client(connId, packet('CONNECT', { token: harness.uid, ...device, ...fields }))
    return connId
  }
  const connIds = Array.from({ length: firstWindow + waiting }, () => connect())
  const answer = (): number => {
    const requests = harness.take('REGISTER')
    for (const request of requests) harness.reply(request, 'REGISTER_OK', registered)
    return requests.length
  }
  const isConnected = (connId: number) => harness.links.take(connId, 'CONNECTED').length > 0
  return { harness, connIds, connect, answer, isConnected }
}

it('few connections register at a time, and one that has closed does not', () => {
  const { harness, connIds, answer, isConnected } = storm(10)
  harness.transfer.onClientClosed(connIds.at(-1)!)
  expect([answer(), answer()]).toEqual([firstWindow, 9])
  expect(isConnected(connIds.at(-2)!)).toBe(true)
})

it('a client behind a long queue learns that at once', () => {
  const { harness, connIds } = storm(100)
  const told = connIds.filter(connId => harness.links.take(connId, 'QUEUED').length > 0)
  expect(told).toEqual(connIds.slice(5 * firstWindow))
})

it('urgent clients and old ones overtake the idle ones, which still have turns', () => {
  const { harness, connIds, connect, answer, isConnected } = storm(1_000)
  const hurried = connIds.at(-1)!
  harness.client(hurried, packet('HURRY', {}))
  const others = [
    connect({}),
    ...Array.from({ length: 200 }, () => connect({ canWait: true, isUrgent: true }))
  ]
  answer()
  answer()
  const waiting = [hurried, others[0]!, others[1]!, connIds[firstWindow]!, connIds.at(-2)!]
  expect(waiting.map(isConnected)).toEqual([true, true, true, true, false])
})

it('a client that can wait keeps its place at a slow set, and another one is refused', () => {
  const { harness, connIds, connect, answer, isConnected } = storm(1)
  const impatient = connect({})
  harness.pass(20_000)
  for (const connId of connIds) {
    expect(harness.links.take(connId, 'QUEUED')).toMatchObject([
      { payload: { withinMs: queuedMs } }
    ])
  }
  expect([...harness.links.closed]).toEqual([[impatient, 'OVERLOADED']])
  harness.pass(signInWaitMs)
  while (answer() > 0);
  expect(connIds.every(isConnected)).toBe(true)
})

it('only a set whose leader does not answer is reported as unavailable', () => {
  const { harness, connIds } = storm(1)
  harness.renewsLease = false
  harness.pass(9_000)
  expect(harness.links.closed.size).toBe(0)
  harness.pass(2_000)
  expect([...harness.links.closed]).toEqual(connIds.map(connId => [connId, 'SET_UNAVAILABLE']))
})

it.for([
  { cause: 'a hook', hookMs: 200, admitted: firstWindow },
  { cause: 'the set', hookMs: undefined, admitted: 1 }
])('a message that $cause delays leaves room for $admitted sign-ins', ({ hookMs, admitted }) => {
  const harness = new TransferHarness()
  const connId = harness.online()
  const stored = { msgid: 1, duplicate: false, atMs: 1 }
  const session = p2pSession(harness.uid, harness.uid)
  harness.send(connId, 1, undefined, session)
  harness.reply(harness.take('APPEND')[0]!, 'APPEND_OK', stored)
  harness.send(connId, 2, undefined, session)
  harness.pass(200)
  harness.reply(harness.take('APPEND')[0]!, 'APPEND_OK', { ...stored, hookMs })
  for (let i = 0; i < 30; i++) harness.connect(harness.open(), harness.uid, `device ${i}`)
  expect(harness.take('REGISTER')).toHaveLength(admitted)
})

import { expect, it } from 'vitest'
import { TransferHarness } from '../../../../test/support/transfer-harness.ts'
import { packet } from '../../../protocol/packets/packet.ts'
import { queuedMs, registrationsMin, signInWaitMs } from './sign-in-queue.ts'

const registered = { newerConnSeq: 0, position: { slotEpoch: 1, index: 5 } }

function storm(count: number) {
  const harness = new TransferHarness()
  const connIds = Array.from({ length: count }, (_, i) => {
    const connId = harness.open()
    harness.connect(connId, harness.uid, `device-${i}`)
    return connId
  })
  const answer = (): number => {
    const requests = harness.take('REGISTER')
    for (const request of requests) harness.reply(request, 'REGISTER_OK', registered)
    return requests.length
  }
  return { harness, connIds, answer }
}

it('few connections register at a time, and one that has closed does not', () => {
  const { harness, connIds, answer } = storm(2 * registrationsMin + 10)
  harness.transfer.onClientClosed(connIds.at(-1)!)
  expect([answer(), answer(), answer()]).toEqual([registrationsMin, registrationsMin, 9])
  expect(harness.links.take(connIds.at(-2)!, 'CONNECTED')).toHaveLength(1)
})

it('a client that can wait keeps its place, and another one is refused', () => {
  const { harness, answer } = storm(1)
  answer()
  for (let i = 0; i < registrationsMin; i++) harness.connect(harness.open(), harness.uid, `d${i}`)
  const [patient, impatient] = [true, undefined].map(canWait => {
    const connId = harness.open()
    const device = {
      deviceId: `late-${canWait}`,
      class: 'web',
      sdkVersion: '1',
      connSeq: 1
    } as const
    harness.client(connId, packet('CONNECT', { token: harness.uid, ...device, canWait }))
    return connId
  })
  harness.pass(signInWaitMs + 10)
  expect(harness.links.take(patient!, 'QUEUED')).toMatchObject([
    { payload: { withinMs: queuedMs } }
  ])
  expect([...harness.links.closed]).toEqual([[impatient, 'OVERLOADED']])
  answer()
  answer()
  expect(harness.links.take(patient!, 'CONNECTED')).toHaveLength(1)
})

it('a set that does not answer is not reported as overloaded', () => {
  const { harness, connIds } = storm(registrationsMin + 1)
  harness.pass(signInWaitMs + 10)
  expect([...harness.links.closed]).toEqual([[connIds.at(-1), 'SET_UNAVAILABLE']])
})

import { packet } from '@ringset/protocol/packets'
import { position } from '@ringset/test/support/heartbeats.ts'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { expect, it } from 'vitest'

it('a connection is unregistered again if a copy of its REGISTER may have arrived late', () => {
  const harness = new TransferHarness()
  const closed = (registerMs: number): number => {
    const connId = harness.open()
    harness.connect(connId)
    const [register] = harness.take('REGISTER')
    harness.pass(registerMs)
    harness.reply(register!, 'REGISTER_OK', { newerConnSeq: 0, position })
    harness.client(connId, packet('BYE', {}))
    let requests = 0
    for (let passed = 0; passed < 20_000; passed += 500) {
      for (const request of harness.take('UNREGISTER')) {
        requests++
        harness.reply(request, 'UNREGISTER_OK', { removed: requests === 1 })
      }
      harness.pass(500)
    }
    return requests
  }
  expect(closed(10)).toBe(1)
  expect(closed(500)).toBe(2)
})

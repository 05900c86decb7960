import { expect, it } from 'vitest'
import { position } from '../../../../test/support/heartbeats.ts'
import { TransferBench } from '../../../../test/support/transfer-bench.ts'
import { packet } from '../../../protocol/packets/packet.ts'

it('a connection is unregistered again if a copy of its REGISTER may have arrived late', () => {
  const bench = new TransferBench()
  const closed = (registerMs: number): number => {
    const connId = bench.open()
    bench.connect(connId)
    const [register] = bench.take('REGISTER')
    bench.pass(registerMs)
    bench.reply(register!, 'REGISTER_OK', { newerConnSeq: 0, position })
    bench.client(connId, packet('BYE', {}))
    let requests = 0
    for (let passed = 0; passed < 20_000; passed += 500) {
      for (const request of bench.take('UNREGISTER')) {
        requests++
        bench.reply(request, 'UNREGISTER_OK', { removed: requests === 1 })
      }
      bench.pass(500)
    }
    return requests
  }
  expect(closed(10)).toBe(1)
  expect(closed(500)).toBe(2)
})

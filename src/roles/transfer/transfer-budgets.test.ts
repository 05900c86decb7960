import { describe, expect, it } from 'vitest'
import { position } from '../../../test/support/heartbeats.ts'
import { page, TransferBench } from '../../../test/support/transfer-bench.ts'
import { errorCodes } from '../../base/error-codes/error-codes.ts'
import { packet } from '../../protocol/packets/packet.ts'

describe('a gateway', () => {
  it('charges reads to the user, on all connections and also for PING', () => {
    const bench = new TransferBench({ readBytesPerSecond: 2_000 })
    const range = { session: 'p2p/a/b', from: 1, limit: 4 }
    const history = packet('HISTORY', range, { bootId: 9, sequence: 1 })
    const [first, second] = [bench.online(), bench.online(bench.uid, 'tablet')] as const
    bench.client(first, history)
    const large = page('p2p/a/b', 1, 20)
    bench.reply(bench.take('HISTORY_READ')[0]!, 'HISTORY_READ_OK', large)
    bench.client(second, history)
    const cursors = [{ session: 'p2p/a/b', msgid: 0 }]
    const ping = {
      intervalMs: 10_000,
      share: 0,
      cursors,
      fromNewest: false,
      position,
      periodic: false
    }
    bench.client(second, packet('PING', ping, { bootId: 9, sequence: 7 }))
    expect([...bench.take('HISTORY_READ'), ...bench.take('SYNC')]).toEqual([])
    bench.pass(3_200)
    expect([...bench.take('HISTORY_READ'), ...bench.take('SYNC')]).toEqual([])
    bench.pass(1_800)
    expect(bench.take('SYNC'), 'a heartbeat is delayed').toHaveLength(1)
    const [refused] = bench.links.take(second, 'ERROR')
    expect(refused).toMatchObject({
      sequence: 1,
      payload: { code: errorCodes.RATE_LIMITED.number }
    })
    expect(refused!.payload.retryAfterMs).toBeGreaterThan(1_000)
  })
})

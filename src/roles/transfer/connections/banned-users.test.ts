import { describe, expect, it } from 'vitest'
import { position } from '../../../../test/support/heartbeats.ts'
import { TransferBench } from '../../../../test/support/transfer-bench.ts'
import { errorCodes } from '../../../base/error-codes/error-codes.ts'
import { packet } from '../../../protocol/packets/packet.ts'

describe('a gateway', () => {
  const evict = (bench: TransferBench, connId: number, reason: 'banned' | 'kicked'): void => {
    const { transferBootId } = bench.transfer
    const payload = { transferBootId, connId, reason, by: undefined }
    bench.transfer.onPacket('router/s1/1', packet('EVICT', payload))
  }

  it('distinguishes between banned and kicked users', () => {
    const bench = new TransferBench()
    const banned = bench.online()
    const kicked = bench.online(bench.uid, 'tablet')
    evict(bench, banned, 'banned')
    evict(bench, kicked, 'kicked')
    expect(bench.links.closed.get(banned)).toBe('BANNED')
    expect(bench.links.take(banned, 'KICK')).toEqual([])
    expect(bench.links.take(kicked, 'KICK')).toMatchObject([{ payload: { reason: 'kicked' } }])
    expect(bench.links.closed.has(kicked)).toBe(true)
  })

  it('repeats no message of a banned user', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    bench.send(connId)
    expect(bench.take('APPEND')).toHaveLength(1)
    evict(bench, connId, 'banned')
    bench.pass(10_000)
    expect(bench.take('APPEND')).toEqual([])
  })

  it('closes the connection of a banned user even when the eviction was lost', () => {
    const bench = new TransferBench()
    const connId = bench.online()
    const ping = {
      intervalMs: 1_000,
      share: 1,
      cursors: [],
      fromNewest: false,
      position,
      periodic: false
    }
    bench.client(connId, packet('PING', ping, { bootId: 9, sequence: 1 }))
    bench.refuse(bench.take('SYNC')[0]!, 'BANNED')
    const [error] = bench.links.take(connId, 'ERROR')
    expect(error!.payload.code).toBe(errorCodes.BANNED.number)
    expect(bench.links.closed.get(connId)).toBe('BANNED')
  })

  it('refuses a banned user whose token is valid', () => {
    const bench = new TransferBench()
    const connId = bench.open()
    bench.connect(connId)
    bench.refuse(bench.take('REGISTER')[0]!, 'BANNED')
    expect(bench.links.closed.get(connId)).toBe('BANNED')
  })
})

import { describe, expect, it } from 'vitest'
import { TransferBench } from '../../../../test/support/transfer-bench.ts'
import { errorCodes } from '../../../base/error-codes/error-codes.ts'
import { packet } from '../../../protocol/packets/packet.ts'

const stored = { msgid: 1, duplicate: false, atMs: 0 }

class Bench extends TransferBench {
  readonly connId = this.online()

  /** Numbers of the messages that were sent to a logic since the last call. */
  get forwarded(): number[] {
    return this.take('APPEND').map(({ packet }) => packet.payload.clientMsgId)
  }

  get refused(): [number, number][] {
    return this.links
      .take(this.connId, 'ERROR')
      .map(({ sequence, payload }) => [sequence, payload.code])
  }

  write(...numbers: number[]): void {
    for (const number of numbers) this.send(this.connId, number)
  }
}

describe('messages of one connection to one session', () => {
  it('are sent one after the other, without a delay for other sessions', () => {
    const bench = new Bench()
    bench.write(1, 2)
    bench.send(bench.connId, 3, undefined, 'p2p/a/c')
    const [first, other] = bench.take('APPEND')
    expect(other!.packet.payload.clientMsgId).toBe(3)
    bench.reply(first!, 'APPEND_OK', stored)
    expect(bench.forwarded).toEqual([2])
  })

  it('keep their order when the first one is retried', () => {
    const bench = new Bench()
    bench.write(1)
    bench.refuse(bench.take('APPEND')[0]!, 'SET_UNAVAILABLE', 100)
    bench.write(2)
    expect(bench.forwarded).toEqual([])
    bench.pass(250)
    const [again] = bench.take('APPEND')
    expect(again!.packet.payload.clientMsgId).toBe(1)
    bench.reply(again!, 'APPEND_OK', stored)
    expect(bench.forwarded).toEqual([2])
  })

  it('continue after one that can never be stored', () => {
    const bench = new Bench()
    bench.write(1, 2)
    bench.refuse(bench.take('APPEND')[0]!, 'FORBIDDEN')
    expect(bench.forwarded).toEqual([2])
  })

  it('are returned to the client together with one that it has to repeat', () => {
    const bench = new Bench()
    bench.write(1, 2, 3)
    bench.pass(20_100)
    expect(new Set(bench.forwarded)).toEqual(new Set([1]))
    expect(bench.refused).toEqual([
      [1, errorCodes.TIMEOUT.number],
      [2, errorCodes.UNREACHABLE.number],
      [3, errorCodes.UNREACHABLE.number]
    ])
    bench.write(1)
    expect(bench.forwarded).toEqual([1])
  })

  it('stay in the gateway while the client repeats them', () => {
    const bench = new Bench()
    bench.write(1, 2)
    for (let i = 0; i < 4; i++) {
      bench.pass(8_000)
      bench.write(1, 2)
    }
    expect(bench.refused).toEqual([])
    bench.reply(bench.take('APPEND').at(-1)!, 'APPEND_OK', stored)
    bench.reply(bench.take('APPEND')[0]!, 'APPEND_OK', { ...stored, msgid: 2 })
    expect(bench.links.take(bench.connId, 'ACK').map(({ sequence }) => sequence)).toEqual([1, 2])
    expect(bench.forwarded).toEqual([])
  })

  it('are returned if they waited too long behind one that the client has repeated', () => {
    const bench = new Bench()
    bench.write(1, 2, 3)
    bench.pass(9_000)
    bench.write(1)
    bench.pass(12_000)
    expect(bench.refused).toEqual([])
    bench.reply(bench.take('APPEND').at(-1)!, 'APPEND_OK', stored)
    expect(bench.forwarded).toEqual([])
    expect(bench.refused).toEqual([
      [2, errorCodes.UNREACHABLE.number],
      [3, errorCodes.UNREACHABLE.number]
    ])
  })

  it('all end when their user is blocked', () => {
    const bench = new Bench()
    bench.write(1, 2, 3)
    bench.take('APPEND')
    const { transferBootId } = bench.transfer
    const evict = {
      transferBootId,
      connId: bench.connId,
      reason: 'blocked',
      by: undefined
    } as const
    bench.transfer.onPacket('router/s1/1', packet('EVICT', evict))
    bench.pass(3_000)
    expect(bench.forwarded).toEqual([])
  })
})

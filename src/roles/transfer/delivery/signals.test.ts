import { describe, expect, it } from 'vitest'
import { TransferBench } from '../../../../test/support/transfer-bench.ts'
import { errorCodes } from '../../../base/error-codes/error-codes.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import { packet, priorities } from '../../../protocol/packets/packet.ts'
import { p2pSession } from '../../../protocol/session.ts'

function online() {
  const bench = new TransferBench()
  const connId = bench.online()
  const { uid } = bench
  const signal = { uid, session: p2pSession(uid, 'peer'), name: 'typing' }
  const send = (change: Partial<PayloadOf<'SIGNAL'>> = {}): void => {
    bench.client(connId, packet('SIGNAL', { ...signal, ...change }))
  }
  return { bench, connId, signal, send }
}

describe('a signal of a client', () => {
  it('goes to a logic once, and is not answered', () => {
    const { bench, connId, signal, send } = online()
    send()
    expect(bench.take('SIGNAL')).toMatchObject([
      { to: 'logic/l1', packet: { payload: signal, priority: priorities.low } }
    ])
    bench.pass(3_000)
    expect(bench.take('SIGNAL')).toEqual([])
    expect(bench.links.take(connId, 'ERROR')).toEqual([])
  })

  it('is refused unless the user is a member, and it has a name', () => {
    const { bench, connId, send } = online()
    const refusal = (change: Partial<PayloadOf<'SIGNAL'>>): number | undefined => {
      send(change)
      return bench.links.take(connId, 'ERROR')[0]?.payload.code
    }
    expect(refusal({ session: 'p2p/a/b' })).toBe(errorCodes.FORBIDDEN.number)
    expect(refusal({ uid: 'peer' })).toBe(errorCodes.FORBIDDEN.number)
    expect(refusal({ session: 'room/1' })).toBe(errorCodes.BAD_SESSION.number)
    expect(refusal({ name: '' })).toBe(errorCodes.BAD_PACKET.number)
    expect(bench.take('SIGNAL')).toEqual([])
  })

  it('is dropped without an error above the limit of the user', () => {
    const { bench, connId, send } = online()
    for (let i = 0; i < 50; i++) send()
    expect(bench.take('SIGNAL')).toHaveLength(10)
    expect(bench.links.take(connId, 'ERROR')).toEqual([])
    bench.pass(1_000)
    for (let i = 0; i < 50; i++) send()
    expect(bench.take('SIGNAL')).toHaveLength(2)
  })

  it('reaches the connections that a router names', () => {
    const { bench, connId, signal } = online()
    const notice = { reads: [], signals: [{ ...signal, from: 'peer' }] }
    const { transferBootId } = bench.transfer
    const items = [{ connIds: [connId, 99], notice }]
    bench.transfer.onPacket('router/s1/2', packet('NOTIFY', { transferBootId, items }))
    expect(bench.links.take(connId, 'NOTICE')).toMatchObject([
      { payload: notice, priority: priorities.low }
    ])
  })
})

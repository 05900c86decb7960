import { errorCodes } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import { type PayloadOf, packet, priorities } from '@ringset/protocol/packets'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

function online() {
  const harness = new TransferHarness()
  const connId = harness.online()
  const { uid } = harness
  const signal = { uid, session: p2pSession(uid, 'peer'), name: 'typing' }
  const send = (change: Partial<PayloadOf<'SIGNAL'>> = {}): void => {
    harness.client(connId, packet('SIGNAL', { ...signal, ...change }))
  }
  return { harness, connId, signal, send }
}

describe('a signal of a client', () => {
  it('goes to a logic once, and is not answered', () => {
    const { harness, connId, signal, send } = online()
    send()
    expect(harness.take('SIGNAL')).toMatchObject([
      { to: 'logic/l1', packet: { payload: signal, priority: priorities.low } }
    ])
    harness.pass(3_000)
    expect(harness.take('SIGNAL')).toEqual([])
    expect(harness.links.take(connId, 'ERROR')).toEqual([])
  })

  it('is refused unless the user is a member, and it has a name', () => {
    const { harness, connId, send } = online()
    const refusal = (change: Partial<PayloadOf<'SIGNAL'>>): number | undefined => {
      send(change)
      return harness.links.take(connId, 'ERROR')[0]?.payload.code
    }
    expect(refusal({ session: 'p2p/a/b' })).toBe(errorCodes.FORBIDDEN.number)
    expect(refusal({ uid: 'peer' })).toBe(errorCodes.FORBIDDEN.number)
    expect(refusal({ session: 'room/1' })).toBe(errorCodes.BAD_SESSION.number)
    expect(refusal({ name: '' })).toBe(errorCodes.BAD_PACKET.number)
    expect(harness.take('SIGNAL')).toEqual([])
  })

  it('is dropped without an error above the limit of the user', () => {
    const { harness, connId, send } = online()
    for (let i = 0; i < 50; i++) send()
    expect(harness.take('SIGNAL')).toHaveLength(10)
    expect(harness.links.take(connId, 'ERROR')).toEqual([])
    harness.pass(1_000)
    for (let i = 0; i < 50; i++) send()
    expect(harness.take('SIGNAL')).toHaveLength(2)
  })

  it('reaches the connections that a router names', () => {
    const { harness, connId, signal } = online()
    const notice = { reads: [], signals: [{ ...signal, from: 'peer' }] }
    const { transferBootId } = harness.transfer
    const items = [{ connIds: [connId, 99], notice }]
    harness.transfer.onPacket('router/s1/2', packet('NOTIFY', { transferBootId, items }))
    expect(harness.links.take(connId, 'NOTICE')).toMatchObject([
      { payload: notice, priority: priorities.low }
    ])
  })
})

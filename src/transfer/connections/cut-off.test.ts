import { packet } from '@ringset/protocol/packets'
import { otherAddress, PairHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

/** A gateway whose lease is not renewed. */
class LonelyHarness extends PairHarness {
  /** Advances the time while only the other gateway answers. */
  hearing(hasLease: boolean, ms: number): void {
    for (let left = ms; left > 0; left -= 500) {
      this.alone(500)
      this.transfer.onPacket(
        'transfer/t9',
        packet('LOAD_OK', { connections: 0, capacity: 9, hasLease })
      )
    }
  }

  /** Advances the time without responses. */
  alone(ms: number): void {
    for (const end = this.env.now + ms; this.env.now < end;) {
      this.env.now += 10
      this.transfer.tick()
      this.transfer.flush()
    }
  }
}

describe('a gateway without contact with its set', () => {
  it('sends its clients to the others of its set, and redirects new ones', () => {
    const harness = new LonelyHarness()
    const connId = harness.online()
    harness.pass(1_100)
    harness.alone(1_300)
    expect(harness.asked([connId])).toEqual([])
    harness.alone(700)
    expect(harness.asked([connId])).toEqual([connId])
    const late = harness.open()
    harness.connect(late, harness.uid, 'tablet')
    const [redirect] = harness.links.take(late, 'REDIRECT')
    expect(redirect!.payload).toEqual({ addresses: [otherAddress] })
  })

  it.each([
    ['a router', 'router/s1/2'],
    ['a gateway', 'transfer/t9'],
    ['a logic', 'logic/l2']
  ])('stays as long as %s elsewhere is connected, and the others have exited', (_, peer) => {
    const harness = new LonelyHarness()
    const connId = harness.online()
    for (const id of [1, 2, 3]) harness.transfer.onPeer(`router/s1/${id}`, false, true)
    harness.transfer.onPeer(peer, true)
    harness.alone(10_000)
    expect(harness.asked([connId])).toEqual([])
    harness.transfer.onPeer(peer, false)
    harness.alone(600)
    expect(harness.asked([connId])).toEqual([connId])
  })

  it('sheds its clients only when another gateway keeps reporting a lease', () => {
    const harness = new LonelyHarness()
    const connId = harness.online()
    harness.transfer.onPeer('transfer/t9', true)
    harness.hearing(false, 10_000)
    harness.hearing(true, 2_000)
    harness.hearing(false, 500)
    harness.hearing(true, 2_500)
    expect(harness.asked([connId])).toEqual([])
    harness.hearing(true, 2_000)
    expect(harness.asked([connId])).toEqual([connId])
  })

  it('sheds its clients if only every third renewal passes, until the lease is steady', () => {
    const harness = new LonelyHarness()
    const connId = harness.online()
    for (const peer of ['transfer/t9', 'router/s1/2', 'router/s1/3'])
      harness.transfer.onPeer(peer, true)
    harness.pass(6_000)
    const leaving = Array.from({ length: 5 }, () => {
      harness.hearing(true, 3_000)
      harness.pass(400)
      return harness.transfer.departure.leaving
    })
    expect(leaving).toEqual([false, false, true, true, true])
    expect(harness.asked([connId])).toEqual([connId])
    harness.pass(5_500)
    expect(harness.transfer.departure.leaving).toBe(false)
  })

  it('sheds its clients on the minority side of a partition', () => {
    const harness = new LonelyHarness()
    const connId = harness.online()
    harness.transfer.onPeer('logic/l2', true)
    harness.alone(4_000)
    expect(harness.asked([connId])).toEqual([connId])
  })

  it('ignores processes of its own node', () => {
    const harness = new LonelyHarness()
    const connId = harness.online()
    harness.transfer.onPeer('logic/l1', true)
    harness.alone(4_000)
    expect(harness.asked([connId])).toEqual([connId])
  })

  it('keeps its clients when there is no other gateway', () => {
    const harness = new LonelyHarness()
    harness.neighbour('down')
    const connId = harness.online()
    harness.alone(10_000)
    expect(harness.asked([connId])).toEqual([])
  })

  it('accepts clients again once its lease is renewed', () => {
    const harness = new LonelyHarness()
    harness.alone(4_000)
    expect(harness.transfer.departure.leaving).toBe(true)
    harness.pass(3_000)
    expect(harness.transfer.departure.leaving).toBe(false)
    harness.online(harness.uid, 'tablet')
  })

  it('stays drained when an operator has requested it meanwhile', () => {
    const harness = new LonelyHarness()
    harness.alone(4_000)
    expect(harness.transfer.departure.drain(10, false)).toBe(true)
    harness.pass(3_000)
    expect(harness.transfer.departure.state).toBe('draining')
  })
})

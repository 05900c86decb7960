import { errorCodes } from '@ringset/base'
import { errorPayload, packet, prices } from '@ringset/protocol/packets'
import { position } from '@ringset/test/support/heartbeats.ts'
import { page, TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

describe('a gateway', () => {
  it.for([
    { devices: 4, copies: 0 },
    { devices: 32, copies: 28 }
  ])('charges a sender with $devices devices for $copies copies', ({ devices, copies }) => {
    const harness = new TransferHarness()
    const [connId] = Array.from({ length: devices }, (_, n) => harness.online(harness.uid, `d${n}`))
    harness.send(connId!)
    harness.reply(harness.take('APPEND')[0]!, 'APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 })
    const workBytes = copies * prices.ownDevice
    expect(harness.links.charged).toEqual([{ account: harness.uid, workBytes }])
  })

  it('charges reads to the user, on all connections and also for PING', () => {
    const harness = new TransferHarness({ readBytesPerSecond: 2_000 })
    const range = { session: 'p2p/a/b', from: 1, limit: 4 }
    const history = packet('HISTORY', range, { bootId: 9, sequence: 1 })
    const [first, second] = [harness.online(), harness.online(harness.uid, 'tablet')] as const
    harness.client(first, history)
    const large = page('p2p/a/b', 1, 20)
    harness.reply(harness.take('HISTORY_READ')[0]!, 'HISTORY_READ_OK', large, 5_000)
    harness.client(second, history)
    const cursors = [{ session: 'p2p/a/b', msgid: 0 }]
    const ping = {
      intervalMs: 10_000,
      share: 0,
      cursors,
      fromNewest: false,
      position,
      periodic: false
    }
    harness.client(second, packet('PING', ping, { bootId: 9, sequence: 7 }))
    expect([...harness.take('HISTORY_READ'), ...harness.take('SYNC')]).toEqual([])
    harness.pass(3_200)
    expect([...harness.take('HISTORY_READ'), ...harness.take('SYNC')]).toEqual([])
    harness.pass(1_800)
    expect(harness.take('SYNC'), 'a heartbeat is delayed').toHaveLength(1)
    const [refused] = harness.links.take(second, 'ERROR')
    expect(refused).toMatchObject({
      sequence: 1,
      payload: { code: errorCodes.RATE_LIMITED.number }
    })
    expect(refused!.payload.retryAfterMs).toBeGreaterThan(1_000)
  })

  it('charges the work of a refusal, and that of a message', () => {
    const harness = new TransferHarness({ readBytesPerSecond: 2_000 })
    const connId = harness.online()
    const pins = packet(
      'PINS',
      { uid: harness.uid, session: 'p2p/a/b' },
      { bootId: 9, sequence: 1 }
    )
    harness.client(connId, pins)
    harness.reply(harness.take('PINS')[0]!, 'ERROR', errorPayload('NOT_MEMBER'), 25_600)
    harness.client(connId, pins)
    const codes = harness.links.take(connId, 'ERROR').map(({ payload }) => payload.code)
    expect(codes).toEqual([errorCodes.NOT_MEMBER.number, errorCodes.RATE_LIMITED.number])

    harness.send(connId)
    const stored = { msgid: 1, duplicate: false, atMs: 1 }
    harness.reply(harness.take('APPEND')[0]!, 'APPEND_OK', stored, 51_200)
    expect(harness.links.charged).toEqual([{ account: harness.uid, workBytes: 51_200 }])
  })
})

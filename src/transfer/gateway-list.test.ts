import { packet } from '@ringset/protocol/packets'
import { position } from '@ringset/test/support/heartbeats.ts'
import { otherAddress, PairHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

describe('the gateways of a set', () => {
  it('are sent to a client once it is connected, and with its next PING after a change', () => {
    const harness = new PairHarness()
    const own = 'tcp://127.0.0.1:7050'
    const connId = harness.open()
    harness.connect(connId)
    expect(harness.links.take(connId, 'GATEWAYS')).toEqual([])
    for (const open of harness.take('REGISTER'))
      harness.reply(open, 'REGISTER_OK', { newerConnSeq: 0, position })
    const reported = (): string[][] =>
      harness.links.take(connId, 'GATEWAYS').map(({ payload }) => payload.addresses)
    const ping = (sequence: number): void => {
      const payload = {
        intervalMs: 1_000,
        share: 0,
        cursors: [],
        fromNewest: false,
        position,
        periodic: false
      }
      harness.client(connId, packet('PING', payload, { bootId: 9, sequence }))
    }
    expect(reported()).toEqual([[own, otherAddress]])
    ping(1)
    expect(reported()).toEqual([])
    harness.neighbour('down')
    expect(reported()).toEqual([])
    ping(2)
    expect(reported()).toEqual([[own]])
    ping(3)
    expect(reported()).toEqual([])
  })

  it('are sent only with the addresses that the client can use', () => {
    const harness = new PairHarness()
    harness.neighbour('up', ['tcp://127.0.0.1:7060', 'ws://127.0.0.1:7070'])
    const connId = harness.open('ws')
    harness.connect(connId)
    for (const open of harness.take('REGISTER'))
      harness.reply(open, 'REGISTER_OK', { newerConnSeq: 0, position })
    const [list] = harness.links.take(connId, 'GATEWAYS')
    expect(list!.payload.addresses).toEqual(['ws://127.0.0.1:7070'])
  })
})

import { errorCodeOf } from '@ringset/base'
import { packet } from '@ringset/protocol/packets'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

function start() {
  const harness = new TransferHarness()
  const { uid, foreigner } = harness
  const connId = harness.online()
  const errors = () =>
    harness.links.take(connId, 'ERROR').map(({ payload }) => errorCodeOf(payload.code))
  const read = (session: string, sequence: number) =>
    harness.client(
      connId,
      packet('RETENTION', { uid, session, version: 0 }, { bootId: 9, sequence })
    )
  return { harness, connId, errors, read, own: `group/${uid}`, dead: `group/${foreigner}` }
}

describe('a gateway, while another set hangs,', () => {
  it.for([
    { count: 1_000, sizeBytes: 10, kept: 250 },
    { count: 18, sizeBytes: 60_000, kept: 4 }
  ])(
    'returns most of $count messages after a second, if their client needs the room',
    ({ count, sizeBytes, kept }) => {
      const { harness, connId, errors, own, dead } = start()
      for (let i = 1; i <= count; i++) harness.send(connId, i, Buffer.alloc(sizeBytes), dead)
      harness.pass(900)
      expect(errors()).toEqual([])
      harness.pass(200)
      expect(errors()).toEqual(Array(count - kept).fill('TIMEOUT'))
      harness.take('APPEND')
      harness.send(connId, count + 1, Buffer.alloc(sizeBytes), dead)
      expect(errors()).toEqual(['SET_UNAVAILABLE'])
      harness.send(connId, count + 2, Buffer.alloc(sizeBytes), own)
      expect(harness.take('APPEND').map(({ packet }) => packet.payload.session)).toEqual([own])
    }
  )

  it('keeps retrying a few messages, and says so if one turns out to be a duplicate', () => {
    const { harness, connId, errors, dead } = start()
    harness.send(connId, 1, Buffer.from('hi'), dead)
    harness.pass(10_000)
    expect(errors()).toEqual([])
    const stored = { msgid: 1, duplicate: true, atMs: 1, sameDevice: true }
    harness.reply(harness.take('APPEND').at(-1)!, 'APPEND_OK', stored)
    expect(harness.links.take(connId, 'ACK')[0]!.payload.repeat).toEqual({
      retried: true,
      sameDevice: true
    })
  })

  it('reports that set after 10 s of failures, until it serves a request', () => {
    const { harness, connId, dead } = start()
    harness.send(connId, 1, Buffer.from('hi'), dead)
    harness.pass(9_000)
    expect(harness.transfer.stalledSets).toEqual([])
    harness.pass(7_000)
    expect(harness.transfer.stalledSets).toEqual(['s2'])
    const stored = { msgid: 1, duplicate: false, atMs: 1, sameDevice: true }
    harness.reply(harness.take('APPEND').at(-1)!, 'APPEND_OK', stored)
    expect(harness.transfer.stalledSets).toEqual([])
  })

  it('stops reporting that set once no request has failed for 15 s', () => {
    const { harness, connId, errors, dead } = start()
    harness.send(connId, 1, Buffer.from('hi'), dead)
    harness.pass(21_000)
    expect(errors()).toEqual(['TIMEOUT'])
    expect(harness.transfer.stalledSets).toEqual(['s2'])
    harness.pass(15_000)
    expect(harness.transfer.stalledSets).toEqual([])
  })

  it("frees a user's read slots, and fails no request for another set", () => {
    const { harness, errors, read, own, dead } = start()
    for (let i = 1; i <= 20; i++) read(dead, i)
    read(own, 21)
    harness.pass(1_200)
    expect(harness.take('RETENTION').map(({ packet }) => packet.payload.session)).toContain(own)
    expect(errors().length).toBeGreaterThan(16)
  })
})

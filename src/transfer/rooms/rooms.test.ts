import { type ErrorCode, errorCodeOf } from '@ringset/base'
import {
  type PayloadOf,
  packet,
  type RoomMessage,
  type RoomSettings
} from '@ringset/protocol/packets'
import { uidIn } from '@ringset/test/support/fake-im-table.ts'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

const message = (id: number): RoomMessage => ({
  id,
  from: 'ann',
  type: 0,
  atMs: 1,
  body: Buffer.from('hello')
})
const ids = { bootId: 9, sequence: 1 }

/** A gateway whose rooms have their home in the other set. */
class RoomHarness extends TransferHarness {
  readonly room = uidIn(this.view, 's2')
  readonly leases: PayloadOf<'ROOM_LEASE'>[] = []
  leaseId: number | undefined = 1
  settings: RoomSettings = { id: 0, keep: 0, readOnly: false, banned: [] }
  kept: RoomMessage[] = []

  join(connId: number, room = this.room, after = 0): number {
    this.client(connId, packet('ROOM_JOIN', { room, after }, ids))
    return connId
  }

  /** Connections of different users who have asked to join. */
  audience(count: number): number[] {
    const uids = Array.from({ length: 4 * count }, (_, i) => `u${i}`).filter(
      uid => this.view.owner(this.view.slotOf(uid))!.setId === 's1'
    )
    return uids
      .slice(0, count)
      .map(uid => this.online(uid))
      .map(connId => this.join(connId))
  }

  /** Advances time. The home answers unless `leaseId` is undefined. */
  run(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += 10) {
      for (const request of this.take('ROOM_LEASE')) {
        const { leaseId, settings, kept } = this
        const { listeners, after } = request.packet.payload
        if (leaseId === undefined) continue
        this.leases.push(request.packet.payload)
        const isCurrent = request.packet.payload.settingsId === settings.id
        const messages = kept.filter(({ id }) => !isCurrent || id > after)
        const changed = isCurrent ? undefined : settings
        this.reply(request, 'ROOM_LEASE_OK', { leaseId, listeners, settings: changed, messages })
      }
      this.pass(10)
    }
  }

  broadcast(messageIds: number[], banned: string[] = []): void {
    const { room, settings } = this
    const news = { room, listeners: 0, settingsId: settings.id, banned }
    const sent = packet('ROOM_BROADCAST', { ...news, messages: messageIds.map(message) })
    this.transfer.onPacket('router/s2/1', sent)
    this.transfer.flush()
  }

  /** Returns the message ids in each packet that contains messages. */
  frames(connId: number, kind: 'ROOM_PUSH' | 'ROOM_JOIN_OK' = 'ROOM_PUSH'): number[][] {
    const frames = this.links.take(connId, kind)
    return frames.map(({ payload }) => payload.messages.map(({ id }) => id)).filter(a => a.length)
  }

  codes(connId: number, kind: 'ERROR' | 'ROOM_LEFT'): ErrorCode[] {
    return this.links.take(connId, kind).map(({ payload }) => errorCodeOf(payload.code))
  }
}

describe('the rooms of a gateway', () => {
  it('deliver a message once to a connection that has joined twice, and none after it left', () => {
    const harness = new RoomHarness()
    const connId = harness.join(harness.join(harness.online()))
    harness.run(100)
    expect(harness.links.take(connId, 'ROOM_JOIN_OK')).toHaveLength(2)
    for (const batch of [[1], [1, 2], [3]]) harness.broadcast(batch)
    harness.run(100)
    expect(harness.frames(connId)).toEqual([[1], [2, 3]])
    for (const _ of [1, 2]) harness.client(connId, packet('ROOM_LEAVE', { room: harness.room }))
    harness.broadcast([4])
    harness.run(100)
    expect(harness.frames(connId)).toEqual([])
    expect(harness.codes(connId, 'ERROR')).toEqual([])
  })

  it('end the subscription with the last connection, and then cost nothing', () => {
    const harness = new RoomHarness()
    const connId = harness.join(harness.online())
    harness.run(100)
    harness.transfer.onClientClosed(connId)
    harness.run(1_500)
    expect(harness.leases.splice(0).at(-1)?.listeners).toBe(0)
    harness.run(3_000)
    expect(harness.leases).toEqual([])
  })

  it('cost a few packets per listener when 1,000 join at once', () => {
    const harness = new RoomHarness()
    const audience = harness.audience(1_000)
    harness.run(5_000)
    expect(harness.links.sent.length).toBeLessThanOrEqual(3 * audience.length)
    expect(harness.leases.length).toBeLessThan(20)
    expect(harness.links.take(audience[0]!, 'ROOM_PUSH').at(-1)?.payload.listeners).toBe(1_000)
  })

  it('spread a round over turns, share its packet, and skip a slow listener', () => {
    const harness = new RoomHarness()
    const [slow, ...others] = harness.audience(500) as [number, ...number[]]
    harness.run(2_000)
    harness.links.sent.length = 0
    harness.links.stuffed.add(slow)
    harness.broadcast([1])
    expect(harness.links.sent.length).toBeLessThan(200)
    harness.run(100)
    expect(new Set(harness.links.sent.map(({ packet }) => packet)).size).toBe(1)
    harness.links.stuffed.clear()
    harness.broadcast([2])
    harness.run(100)
    expect(harness.frames(slow)).toEqual([[2]])
    for (const connId of others) expect(harness.frames(connId)).toEqual([[1], [2]])
  })

  it('give kept messages to those who join, and repair a lost broadcast from them', () => {
    const harness = new RoomHarness()
    harness.settings = { ...harness.settings, id: 1, keep: 3 }
    harness.kept = [2, 3, 4].map(message)
    const first = harness.join(harness.online())
    harness.run(100)
    expect(harness.frames(first, 'ROOM_JOIN_OK')).toEqual([[2, 3, 4]])
    harness.kept = [4, 5, 6].map(message)
    harness.broadcast([5])
    harness.run(1_000)
    expect(harness.frames(first)).toEqual([[5], [6]])
    const second = harness.join(harness.online(harness.uid, 'tablet'), harness.room, 4)
    expect(harness.frames(second, 'ROOM_JOIN_OK')).toEqual([[5, 6]])
  })

  it('ask for one room at a time while nothing changes, and for all after a new leader', () => {
    const harness = new RoomHarness()
    const connId = harness.online()
    const names = Array.from({ length: 100 }, (_, i) => `room${i}`)
    const rooms = names.filter(
      name => harness.view.owner(harness.view.slotOf(name))!.setId === 's2'
    )
    for (const room of rooms.slice(0, 17)) harness.join(connId, room)
    expect(harness.codes(connId, 'ERROR')).toEqual(['TOO_MANY_ROOMS'])
    harness.run(2_000)
    harness.leases.length = 0
    harness.run(2_000)
    expect(harness.leases.splice(0).length).toBeLessThanOrEqual(4)
    harness.leaseId = 2
    harness.run(600)
    expect(new Set(harness.leases.map(({ room }) => room)).size).toBe(16)
  })

  it('tell the listeners that they have left when the home does not answer', () => {
    const harness = new RoomHarness()
    const connId = harness.join(harness.online())
    harness.run(100)
    harness.leaseId = undefined
    harness.run(6_000)
    expect(harness.codes(connId, 'ROOM_LEFT')).toEqual(['SET_UNAVAILABLE'])
    harness.join(connId)
    harness.run(6_000)
    expect(harness.codes(connId, 'ERROR')).toEqual(['SET_UNAVAILABLE'])
  })

  it('remove a banned user before the next message, and refuse the next join', () => {
    const harness = new RoomHarness()
    const connId = harness.join(harness.online())
    harness.run(100)
    harness.settings = { ...harness.settings, id: 1, banned: [harness.uid] }
    harness.broadcast([2], [harness.uid])
    harness.join(connId)
    harness.run(100)
    expect(harness.codes(connId, 'ROOM_LEFT')).toEqual(['ROOM_BANNED'])
    expect(harness.codes(connId, 'ERROR')).toEqual(['ROOM_BANNED'])
    expect(harness.frames(connId)).toEqual([])
  })

  it('refuse malformed messages, and those above the rate of the user', () => {
    const harness = new RoomHarness()
    const connId = harness.online()
    const good = { room: harness.room, nonce: 1, type: 0, body: Buffer.from('hi') }
    const bad = [{ room: '' }, { body: Buffer.alloc(4_097) }, { body: Buffer.of(0xff) }]
    for (const change of [...bad, ...Array(21).fill({})]) {
      harness.client(connId, packet('ROOM_SEND', { ...good, ...change }, ids))
    }
    const refusals = ['BAD_ROOM', 'BODY_TOO_LARGE', 'BAD_PACKET', 'RATE_LIMITED']
    expect(harness.codes(connId, 'ERROR')).toEqual(refusals)
    const senders = harness.take('ROOM_PUBLISH').map(({ packet }) => packet.payload.uid)
    expect(senders).toEqual(Array(20).fill(harness.uid))
  })
})

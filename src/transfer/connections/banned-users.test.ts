import { errorCodes } from '@ringset/base'
import { type EvictionReason, packet } from '@ringset/protocol/packets'
import { position } from '@ringset/test/support/heartbeats.ts'
import { TransferHarness } from '@ringset/test/support/transfer-harness.ts'
import { describe, expect, it } from 'vitest'

describe('a gateway', () => {
  const evict = (harness: TransferHarness, connId: number, reason: EvictionReason): void => {
    const { transferBootId } = harness.transfer
    const payload = { transferBootId, connId, reason, by: undefined }
    harness.transfer.onPacket('router/s1/1', packet('EVICT', payload))
  }

  it('distinguishes between banned and kicked users', () => {
    const harness = new TransferHarness()
    const banned = harness.online()
    const kicked = harness.online(harness.uid, 'tablet')
    evict(harness, banned, 'banned')
    evict(harness, kicked, 'kicked')
    expect(harness.links.closed.get(banned)).toBe('BANNED')
    expect(harness.links.take(banned, 'KICK')).toEqual([])
    expect(harness.links.take(kicked, 'KICK')).toMatchObject([{ payload: { reason: 'kicked' } }])
    expect(harness.links.closed.has(kicked)).toBe(true)
  })

  it('lets a client reconnect whose role has changed', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    evict(harness, connId, 'role-changed')
    expect(harness.links.take(connId, 'RECONNECT')).toHaveLength(1)
    expect(harness.links.take(connId, 'KICK')).toEqual([])
    expect(harness.links.closed.has(connId)).toBe(true)
  })

  it('repeats no message of a banned user', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    harness.send(connId)
    expect(harness.take('APPEND')).toHaveLength(1)
    evict(harness, connId, 'banned')
    harness.pass(10_000)
    expect(harness.take('APPEND')).toEqual([])
  })

  it('closes the connection of a banned user even when the eviction was lost', () => {
    const harness = new TransferHarness()
    const connId = harness.online()
    const ping = {
      intervalMs: 1_000,
      share: 1,
      cursors: [],
      fromNewest: false,
      position,
      periodic: false
    }
    harness.client(connId, packet('PING', ping, { bootId: 9, sequence: 1 }))
    harness.refuse(harness.take('SYNC')[0]!, 'BANNED')
    const [error] = harness.links.take(connId, 'ERROR')
    expect(error!.payload.code).toBe(errorCodes.BANNED.number)
    expect(harness.links.closed.get(connId)).toBe('BANNED')
  })

  it('refuses a banned user whose token is valid', () => {
    const harness = new TransferHarness()
    const connId = harness.open()
    harness.connect(connId)
    harness.refuse(harness.take('REGISTER')[0]!, 'BANNED')
    expect(harness.links.closed.get(connId)).toBe('BANNED')
  })
})

import type { AnyUserChange, Packet } from '@ringset/protocol/packets'
import { keyIn, teamRecords } from '@ringset/protocol/records'
import { codeOf } from '@ringset/test/support/codes.ts'
import { route } from '@ringset/test/support/router-entries.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { appendPayload, RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'
import { permanentContent } from '#conversation/groups/state/group-records.ts'

const leader = 'router/s1/1'
const control = 'control/n1'

describe('the access of a user', () => {
  const start = () => new RouterWorld(oneSetTable(), ['s1'])
  const request = (world: RouterWorld, change: AnyUserChange, after: number) =>
    world.ask(leader, 'USER_CHANGE', { uid: 'ann', change, after }, world.routedBy('ann'), control)
  const change = (world: RouterWorld, what: AnyUserChange) =>
    request(world, what, lookup(world).changes).payload
  const lookup = (world: RouterWorld, to = leader) =>
    (world.ask(to, 'LOOKUP', { uids: ['ann'] }, world.routedBy('ann')) as Packet<'LOOKUP_OK'>)
      .payload.users[0]!

  it.each([
    [['tenant-ban'], 'OK'],
    [['tenant-ban', 'kick', 'sign-out', 'tenant-ban'], 'OK'],
    [['ban', 'unban', 'tenant-ban'], 'OK'],
    [['ban'], 'BANNED_BY_OPERATOR'],
    [['ban', 'tenant-ban'], 'BANNED_BY_OPERATOR'],
    [['tenant-ban', 'ban'], 'BANNED_BY_OPERATOR']
  ] as const)("after %j, a tenant's unban gets %s", (changes, code) => {
    const world = start()
    for (const one of changes) change(world, one)
    expect(codeOf(world.register(leader, 'ann', route({ connId: 1 })))).toBe('BANNED')
    expect(codeOf(request(world, 'tenant-unban', changes.length))).toBe(code)
    expect(lookup(world).bannedSinceMs === 0).toBe(code === 'OK')
  })

  it("an operator's ban is not mistaken for the retry of a tenant's", () => {
    const world = start()
    request(world, 'tenant-ban', 0)
    expect(codeOf(request(world, 'ban', 0))).toBe('USER_CHANGED')
  })

  it('ends with a ban: every connection is evicted, new ones are refused', () => {
    const world = start()
    world.register(leader, 'ann', route({ connId: 1 }))
    world.register(leader, 'ann', route({ connId: 2, deviceId: 'web', class: 'web' }))
    expect(lookup(world).bannedSinceMs).toBe(0)
    expect(change(world, 'ban')).toEqual({ changed: true, connections: 2 })
    expect(world.take('EVICT').map(({ payload }) => payload)).toEqual([
      { transferBootId: 11, connId: 1, reason: 'banned', by: undefined },
      { transferBootId: 11, connId: 2, reason: 'banned', by: undefined }
    ])
    expect(lookup(world)).toMatchObject({ routes: [] })
    expect(lookup(world).bannedSinceMs).toBeGreaterThan(0)
    expect(codeOf(world.register(leader, 'ann', route({ connId: 3, connSeq: 9 })))).toBe('BANNED')
    expect(codeOf(world.register(leader, 'bob', route({ connId: 4 })))).toBe('OK')
    expect(change(world, 'ban')).toEqual({ changed: false, connections: 0 })
    expect(change(world, 'unban')).toEqual({ changed: true, connections: 0 })
    expect(change(world, 'unban')).toEqual({ changed: false, connections: 0 })
    expect(codeOf(world.register(leader, 'ann', route({ connId: 5, connSeq: 10 })))).toBe('OK')
  })

  it.each(['an erasure', 'a tombstone'])('cannot be restored after %s', cause => {
    const world = start()
    const [uid, routing] = ['ann', world.routedBy('ann')]
    if (cause === 'an erasure') {
      world.ask(leader, 'ERASE', { uid, session: '', from: 0, inArchive: false }, routing, control)
    } else {
      const changes = [
        { key: keyIn(teamRecords.tombstone), version: 0, content: permanentContent({}) }
      ]
      world.ask(leader, 'RECORDS_WRITE', { owner: uid, id: 1, changes }, routing, control)
      change(world, 'ban')
    }
    expect(codeOf(request(world, 'unban', 1))).toBe('UID_RETIRED')
    expect(codeOf(world.register(leader, uid, route({ connId: 1 })))).toBe('BANNED')
  })

  it.each([
    [['sign-out'], 'signed-out'],
    [['ban', 'unban'], 'banned']
  ] as const)('needs a newer token after %j', (changes, reason) => {
    const world = start()
    world.register(leader, 'ann', route({ connId: 1 }), 1)
    for (const what of changes) expect(change(world, what)).toMatchObject({ changed: true })
    expect(world.take('EVICT')).toMatchObject([{ payload: { connId: 1, reason } }])
    const { notBeforeMs } = lookup(world)
    const connect = (issuedAtMs: number) =>
      codeOf(world.register(leader, 'ann', route({ connId: 2, connSeq: 2 }), issuedAtMs))
    expect(connect(notBeforeMs - 1)).toBe('TOKEN_REVOKED')
    expect(connect(notBeforeMs)).toBe('OK')
  })

  it('is not changed by a late retry of an earlier request', () => {
    const world = start()
    world.register(leader, 'ann', route({ connId: 1 }))
    const banned = request(world, 'ban', 0).payload
    expect(request(world, 'ban', 0).payload).toEqual(banned)
    change(world, 'unban')
    expect(codeOf(request(world, 'ban', 0))).toBe('USER_CHANGED')
    expect(lookup(world)).toMatchObject({ bannedSinceMs: 0, changes: 2 })
    expect(codeOf(world.register(leader, 'ann', route({ connId: 2, connSeq: 2 })))).toBe('OK')
  })

  const end = (world: ReturnType<typeof start>, ids: number[]) =>
    world.ask(leader, 'END_SIGN_INS', { uid: 'ann', ids }, world.routedBy('ann'), control).payload

  it('ends for one sign-in, under every device id', () => {
    const world = start()
    const connect = (connId: number, issuedAtMs: number) => {
      const own = route({ connId, deviceId: `d${connId}`, class: 'web' })
      return codeOf(world.register(leader, 'ann', own, issuedAtMs))
    }
    expect([connect(1, 10), connect(2, 20), connect(3, 20)]).toEqual(['OK', 'OK', 'OK'])
    expect(end(world, [20])).toEqual({ connections: 2 })
    expect(world.take('EVICT').map(({ payload }) => [payload.connId, payload.reason])).toEqual([
      [2, 'signed-out'],
      [3, 'signed-out']
    ])
    expect(lookup(world)).toMatchObject({ endedSignIns: [20], routeSignIns: [10] })
    expect([connect(4, 20), connect(5, 21)]).toEqual(['TOKEN_REVOKED', 'OK'])

    // Many later sign-outs must not reinstate the revoked sign-in.
    for (let step = 0; step < 10; step++) {
      end(
        world,
        Array.from({ length: 50 }, (_, i) => 100 + 50 * step + i)
      )
    }
    expect(lookup(world)).toMatchObject({ notBeforeMs: 21, routeSignIns: [21] })
    expect(connect(6, 20)).toBe('TOKEN_REVOKED')
  })

  it('continues after a kick', () => {
    const world = start()
    world.register(leader, 'ann', route({ connId: 1 }))
    expect(change(world, 'kick')).toEqual({ changed: true, connections: 1 })
    expect(world.take('EVICT')).toMatchObject([{ payload: { connId: 1, reason: 'kicked' } }])
    expect(change(world, 'kick')).toEqual({ changed: false, connections: 0 })
    expect(codeOf(world.register(leader, 'ann', route({ connId: 2, connSeq: 2 })))).toBe('OK')
  })

  it('is the same for the next leader, which repeats an eviction that was lost', () => {
    const world = start()
    world.register(leader, 'ann', route({ connId: 1 }))
    change(world, 'ban')
    world.take('EVICT')
    world.lead('s1', 2)
    const next = 'router/s1/2'
    expect(codeOf(world.register(next, 'ann', route({ connId: 2, connSeq: 2 })))).toBe('BANNED')
    const lease = { transferId: 't1', transferBootId: 11, connections: 1 }
    world.ask(next, 'RENEW', lease, {}, 'transfer/t1')
    expect(world.take('EVICT')).toMatchObject([{ payload: { connId: 1, reason: 'banned' } }])
  })

  it('prevents a banned user from reading, also on a connection that is still open', () => {
    const world = start()
    const sync = {
      uid: 'ann',
      share: 1,
      cursors: [],
      fromNewest: false,
      position: undefined,
      skip: 0
    }
    const read = (from: string) =>
      codeOf(world.ask(leader, 'SYNC', sync, world.routedBy('ann'), from))
    expect(read('logic/l1')).toBe('OK')
    change(world, 'ban')
    expect(read('logic/l1')).toBe('BANNED')
    expect(read('client/back-end')).toBe('OK')
  })

  it('prevents the user from writing, but not others or a back end', () => {
    const world = start()
    change(world, 'ban')
    const append = (uid: string, to: string, from: string) =>
      world.ask(leader, 'APPEND', appendPayload(uid, to, 1), world.sessionHeader(uid, to), from)
    expect(codeOf(append('ann', 'bob', 'logic/l1'))).toBe('BANNED')
    expect(append('bob', 'ann', 'logic/l1').payload).toMatchObject({ msgid: 1 })
    expect(append('ann', 'bob', 'client/back-end').payload).toMatchObject({ msgid: 2 })
  })
})

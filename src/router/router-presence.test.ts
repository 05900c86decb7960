import type { Packet, PayloadOf } from '@ringset/protocol/packets'
import { codeOf } from '@ringset/test/support/codes.ts'
import { route } from '@ringset/test/support/router-entries.ts'
import { oneSetTable, twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { RouterWorld } from '@ringset/test/support/router-world.ts'
import { describe, expect, it } from 'vitest'

const leader = 'router/s1/1'

function setVisible(world: RouterWorld, visible: boolean, changes: number, to = leader): Packet {
  return world.ask(to, 'VISIBILITY', { uid: 'ann', visible, changes }, world.routedBy('ann'))
}

const online = (world: RouterWorld, to = leader): readonly string[] => {
  const request = { uid: 'ann', others: ['bob', 'cid'] }
  const answer = world.ask(to, 'ONLINE', request, world.routedBy('ann')) as Packet<'ONLINE_OK'>
  return answer.payload.online
}

describe('ONLINE', () => {
  it('names users with a device online, unless they hide it, even after an election', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'ann', route({ connId: 1 }))
    world.register(leader, 'bob', route({ connId: 2 }))
    expect(online(world)).toEqual(['ann', 'bob'])
    expect(setVisible(world, false, 0).payload).toEqual({ visible: false, changes: 1 })
    expect(online(world)).toEqual(['bob'])
    world.lead('s1', 2)
    expect(online(world, 'router/s1/2')).toEqual(['bob'])
    const shown = setVisible(world, true, 1, 'router/s1/2')
    expect(shown.payload).toEqual({ visible: true, changes: 2 })
    expect(online(world, 'router/s1/2')).toEqual(['ann', 'bob'])
  })

  it('is answered even if the first user is banned', () => {
    const world = new RouterWorld(oneSetTable(), ['s1'])
    world.register(leader, 'bob', route({ connId: 2 }))
    const ban = { uid: 'ann', change: 'ban' as const, after: 0 }
    world.ask(leader, 'USER_CHANGE', ban, world.routedBy('ann'))
    expect(online(world)).toEqual(['bob'])
    expect(codeOf(setVisible(world, false, 0))).toBe('BANNED')
  })
})

it('a late copy of an earlier VISIBILITY does not show a user who is hidden again', () => {
  const world = new RouterWorld(oneSetTable(), ['s1'])
  setVisible(world, false, 0)
  setVisible(world, true, 1)
  setVisible(world, false, 2)
  expect(setVisible(world, true, 1).payload).toEqual({ visible: false, changes: 3 })
})

it('CONTACTS names users who have written to the user, also from another set', () => {
  const table = twoSetTable()
  const world = new RouterWorld(table, ['s1', 's2'])
  const [ann, eve] = uidsOf(table, 's1', 2) as [string, string]
  const [bob, cid] = uidsOf(table, 's2', 2) as [string, string]
  const write = (from: string, to: string): void => {
    const home = table.owner(world.sessionHeader(from, to).slot!)!.setId
    world.append(world.leader(home).endpoint, from, to, 1)
  }
  write(bob, ann)
  write(ann, cid)
  const uids = [eve, bob, cid, bob]
  const answer = world.ask(leader, 'CONTACTS', { uid: ann, uids }, world.routedBy(ann))
  const contacts: PayloadOf<'CONTACTS_OK'> = { contacts: [bob], visible: true, changes: 0 }
  expect(answer.payload).toEqual(contacts)
  const bad = { uid: ann, uids: ['a\nb'] }
  expect(codeOf(world.ask(leader, 'CONTACTS', bad, world.routedBy(ann)))).toBe('BAD_UID')
})

it('CONTACTS is refused for a revoked token', () => {
  const world = new RouterWorld(oneSetTable(), ['s1'])
  world.ask(leader, 'END_SIGN_INS', { uid: 'ann', ids: [7] }, world.routedBy('ann'))
  const ask = (issuedAtMs: number) =>
    world.ask(leader, 'CONTACTS', { uid: 'ann', uids: [], issuedAtMs }, world.routedBy('ann'))
  expect(codeOf(ask(7))).toBe('TOKEN_REVOKED')
  expect(ask(8).kind).toBe('CONTACTS_OK')
})

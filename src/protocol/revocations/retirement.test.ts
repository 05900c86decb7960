import { slotOfKey } from '@ringset/routing-table'
import { expect, it } from 'vitest'
import { userNameOf } from '../session.ts'
import { isPermanentBan, successorsMax, uidsOfName } from './retirement.ts'

const space = { slotCount: 1_024, tenants: [] }

it('spares the second holder of a uid that version 3.0 has reused, until the next erasure', () => {
  const erased = { bannedSinceMs: 10, erasedAtMs: 20, isBeingErased: false, hasTombstone: false }
  expect(isPermanentBan(erased)).toBe(true)
  expect(isPermanentBan({ ...erased, bannedSinceMs: 0 })).toBe(false)
  expect(isPermanentBan({ ...erased, bannedSinceMs: 30 })).toBe(false)
  expect(isPermanentBan({ ...erased, bannedSinceMs: 30, isBeingErased: true })).toBe(true)
  expect(isPermanentBan({ ...erased, bannedSinceMs: 30, erasedAtMs: 40 })).toBe(true)
})

it('gives the holders of a name different uids in one slot', () => {
  const uids = [...uidsOfName('ann', space)]
  expect(uids.slice(0, 3)).toMatchInlineSnapshot(`
    [
      "ann",
      "ann~48",
      "ann~457",
    ]
  `)
  expect(new Set(uids).size).toBe(1 + successorsMax)
  expect(new Set(uids.map(userNameOf))).toEqual(new Set(['ann']))
  expect(new Set(uids.map(uid => slotOfKey(uid, space))).size).toBe(1)
})

it('keeps these uids when the name joins a new tenant', () => {
  const tenant = { prefix: 'acme-', first: 1_024, count: 1_024, epoch: 2 }
  const later = { ...space, tenants: [tenant], splits: [tenant] }
  expect([...uidsOfName('acme-ann', later)]).toEqual([...uidsOfName('acme-ann', space)])
})

it('has no successor for a name that leaves no room for a suffix', () => {
  expect([...uidsOfName('a'.repeat(63), space)]).toHaveLength(1)
})

import { blankChange } from '@ringset/protocol/packets/group-layouts.ts'
import { packet } from '@ringset/protocol/packets/packet.ts'
import { expect, it } from 'vitest'
import { withinTenant } from './tenant-isolation.ts'

const table = { tenants: [{ id: 'acme', prefix: 'acme-', first: 60, count: 4 }] }

it.each([
  ['acme-ann', 'group/acme-trips'],
  ['bob', 'group/trips']
])('a search of %s in open groups keeps only %s', (uid, own) => {
  const sessions = ['group/trips', 'group/acme-trips', 'p2p/acme-ann/acme-cid', 'malformed']
  const search = packet('SEARCH_OPEN', { uid, words: 'lunch', sessions, limit: 20, after: '' })
  expect(withinTenant(table, uid, search)?.payload).toMatchObject({ sessions: [own] })
})

it('a group cannot pass to a user of another tenant, whose state the refusal would show', () => {
  const passTo = (heir: string) => {
    const change = { ...blankChange, action: 'role', role: 'owner', uids: [heir] }
    const request = packet('GROUP_CHANGE', { session: 'group/trips', change } as never)
    return withinTenant(table, 'bob', request) !== undefined
  }
  expect([passTo('cid'), passTo('acme-ann')]).toEqual([true, false])
})

import { expect, it } from 'vitest'
import { packet } from '#protocol/packets/packet.ts'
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

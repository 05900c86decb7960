import { highestLevel, ownersOf, type RoutingTable, slotOfKey } from '@ringset/routing-table'
import { credentialRefusal } from '@ringset/routing-table/access'
import { decodeTable, encodeTable } from '@ringset/routing-table/codec'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { type AccessCommand, withAccessCommand } from './access-commands.ts'

const first: RoutingTable = { ...twoSetTable().table!, level: highestLevel }
const uids = Array.from({ length: 12 }, (_, i) => `acme:user-${i}`)
const setOf = (uid: string) => ownersOf(first.runs)[slotOfKey(uid, first)]!

function apply(table: RoutingTable, request: AccessCommand, atMs = 1): RoutingTable {
  const epoch = table.epoch + 1
  return { ...(withAccessCommand(table, { request, atMs }, epoch) as RoutingTable), epoch }
}

const close = (table: RoutingTable, sets: string[]) =>
  apply(table, { type: 'close', sets, sinceMs: undefined })
const open = (table: RoutingTable, atMs: number, epoch = table.closure!.epoch) =>
  apply(table, { type: 'open', epoch, voidsSignIns: true }, atMs)
const refused = (table: RoutingTable, issuedAtMs: number) =>
  uids.filter(uid => credentialRefusal({ uid, issuedAtMs }, table))

it('no revoked sign-in counts again, whatever the clocks of later leaders say', async () => {
  const step = fc.record({ sets: fc.subarray(['s1', 's2']), atMs: fc.integer({ min: 1, max: 99 }) })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20, size: 'max' }), steps => {
      let table = first
      for (const { sets, atMs } of steps)
        table = decodeTable(encodeTable(open(close(table, sets), atMs)))
      for (const { sets, atMs } of steps) {
        const affected = uids.filter(uid => sets.length === 0 || sets.includes(setOf(uid)))
        expect(refused(table, atMs - 1)).toEqual(expect.arrayContaining(affected))
      }
      expect(refused(table, 99)).toEqual([])
      expect(table.cutoffs?.length ?? 0).toBeLessThanOrEqual(5)
    })
  )
})

it('a recovery affects only its own users, even after they have become a tenant', () => {
  const closed = close(first, ['s2'])
  const splits = [{ prefix: 'acme:' }] as never
  for (const table of [closed, open(closed, 9), { ...open(closed, 9), splits }]) {
    expect(refused(table, 5)).toEqual(uids.filter(uid => setOf(uid) === 's2'))
  }
})

it('an opening does not end a closure that has grown since its plan', () => {
  const reviewed = close(first, ['s1'])
  expect(refused(open(close(reviewed, ['s2']), 1, reviewed.closure!.epoch), 5)).toEqual(uids)
})

it('the sign-out of a tenant revokes the sign-ins of its users, and no others', () => {
  const tenants = [{ id: 'acme', prefix: 'acme:', first: first.slotCount - 1, count: 1 }]
  const table = apply({ ...first, tenants }, { type: 'signOut', tenant: 'acme' }, 9)
  const codes = ['acme:ann', 'ann'].map(uid => credentialRefusal({ uid, issuedAtMs: 8 }, table))
  expect(codes).toEqual(['TOKEN_REVOKED', undefined])
})

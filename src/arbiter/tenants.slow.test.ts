import { parentSlot, type RoutingTable, tableFault } from '@ringset/routing-table'
import { compileTable, decodeTable, encodeTable } from '@ringset/routing-table/codec'
import { separateAdditions } from '@ringset/routing-table/testing'
import { oneSetTable, routerTable } from '@ringset/test/support/router-table.ts'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { withMove, withMovesFinished } from './moves.ts'
import { type RoutingCommand, withRoutingCommand } from './routing-commands.ts'
import { judgeSet } from './sets.ts'

const runs = [
  { first: 0, count: 30, setId: 's1', slotEpoch: 1 },
  { first: 30, count: 34, setId: 's2', slotEpoch: 3 }
]
const first: RoutingTable = {
  ...routerTable(5, runs, ['s1', 's2', 's3']).table!,
  tenants: [{ id: 'old', prefix: 'c', first: 24, count: 40 }]
}

/** Applies the commands, and returns the resulting table or the first refusal. */
function changed(table: RoutingTable, ...commands: RoutingCommand[]): RoutingTable | string {
  return commands.reduce<RoutingTable | string>((before, request) => {
    if (typeof before === 'string') return before
    const next = withRoutingCommand(before, request, before.epoch + 1)
    return typeof next === 'string' ? next : { ...next, epoch: before.epoch + 1 }
  }, table)
}

const add = (prefix: string): RoutingCommand => ({ type: 'addTenant', id: `t${prefix}`, prefix })
const remove = (prefix: string): RoutingCommand => ({ type: 'removeTenant', id: `t${prefix}` })
const place = (prefix: string, sets: string[], isExclusive = false): RoutingCommand => ({
  type: 'placeTenant',
  tenant: `t${prefix}`,
  sets,
  isExclusive
})

describe('the changes of tenants', () => {
  const prefix = fc.constantFrom('a', 'ab', 'abc', 'b', 'c', 'cd')
  const setId = fc.constantFrom('s1', 's2', 's3')
  const change = fc.oneof(
    prefix.map(add),
    prefix.map(remove),
    fc.tuple(prefix, fc.array(setId), fc.boolean()).map(args => place(...args)),
    fc.record({ name: prefix, to: setId, ends: fc.boolean() }),
    fc.tuple(prefix, setId).map(
      ([one, to]): RoutingCommand => ({
        type: 'pin',
        match: 'tenant',
        value: `t${one}`,
        setId: to
      })
    )
  )
  const names = ['a1', 'ab1', 'abc1', 'b1', 'c1', 'z1']

  function moved(table: RoutingTable, move: { name: string; to: string; ends: boolean }) {
    const slot = compileTable(table).slotOf(move.name)
    const epoch = table.epoch + 1
    const next = withMove(table, slot, move.to, epoch)
    if (typeof next === 'string') return next
    return {
      ...(move.ends ? withMovesFinished(next, [{ slot, epoch }], true, epoch) : next),
      epoch
    }
  }

  it('give valid tables, in which a split has changed no owner and no ownership epoch', async () => {
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 20, size: 'max' }), changes => {
        let table = first
        for (const one of changes) {
          const next = 'type' in one ? changed(table, one) : moved(table, one)
          if (typeof next === 'string') continue
          expect(decodeTable(encodeTable(next))).toEqual(next)
          // An older logic client reads only this part of the table.
          const { original } = separateAdditions(next)
          expect(tableFault({ ...original, splits: undefined, placements: undefined })).toBe(
            undefined
          )
          const [before, now] = [compileTable(table), compileTable(next)]
          for (const name of 'type' in one ? names : []) {
            const [from, to] = [before.slotOf(name), now.slotOf(name)]
            if (from !== to) expect(parentSlot(to, next)).toBe(from)
            const { setId, slotEpoch } = before.owner(from)!
            expect(now.owner(to)).toMatchObject({ setId, slotEpoch })
          }
          table = next
        }
      })
    )
  })

  it.each<[string, RoutingCommand[]]>([
    ['overlappingTenant', [add('cd')]],
    ['overlappingTenant', [add('ab'), add('a')]],
    ['overlappingTenant', [add('ab'), remove('ab'), add('a')]],
    ['moving', [{ type: 'pin', match: 'uid', value: 'ann', setId: 's3' }, add('a')]],
    ['fixedTenant', [{ type: 'removeTenant', id: 'old' }]],
    ['lastSet', [add('a'), place('a', ['s1', 's2', 's3'], true)]],
    ['pinned', [add('a'), add('b'), place('a', ['s3'], true), place('b', ['s3'])]],
    [
      'pinned',
      [add('a'), place('a', ['s3'], true), { type: 'pin', match: 'uid', value: 'zoe', setId: 's3' }]
    ]
  ])('are refused as %s', (refusal, commands) => {
    expect(changed(first, ...commands.slice(0, -1))).toBeTypeOf('object')
    expect(changed(first, ...commands)).toBe(refusal)
  })

  it('need slot numbers', () => {
    const large = {
      ...oneSetTable().table!,
      slotCount: 16_384,
      runs: [{ ...runs[0]!, count: 16_384 }]
    }
    expect(changed(large, add('a'), add('b'))).toBeTypeOf('object')
    expect(changed(large, add('a'), add('b'), add('d'))).toBe('tooManyTenants')
  })

  it('keep a tenant that has an API key, and a set that has a tenant', () => {
    const table = changed(first, add('a'), place('a', ['s3'])) as RoutingTable
    const key = {
      name: 'k',
      hash: '',
      scopes: [],
      createdAtMs: 0,
      expiresAtMs: 0,
      callsPerSecond: 0
    }
    expect(changed({ ...table, apiKeys: [{ ...key, tenant: 'ta' }] }, remove('a'))).toBe(
      'fixedTenant'
    )
    const drain = {
      step: 'drain',
      setId: 's3',
      epoch: 0,
      zone: '',
      weight: 0,
      routers: []
    } as const
    expect(judgeSet(table, { ...drain, routers: [] }, 9, () => undefined)).toBe('pinnedSet')
  })

  it('give a removed prefix its former slots', () => {
    const table = changed(first, add('a'), add('b'), remove('a'), add('a')) as RoutingTable
    expect([table.splits!.length, table.tenants[0]!.first]).toEqual([2, 64])
  })
})

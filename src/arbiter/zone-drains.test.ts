import { isDrained } from '@ringset/routing-table'
import { decodeTable, encodeTable } from '@ringset/routing-table/codec'
import { ArbiterLog } from '@ringset/test/support/arbiter-log.ts'
import { expect, it } from 'vitest'
import type { ArbiterCommand } from './arbiter-commands.ts'
import { firstTable } from './first-table.ts'
import type { ZoneChange } from './zone-drains.ts'

const change = (step: ZoneChange['step'], zone: string, ...nodes: string[]): ArbiterCommand => {
  return { type: 'zone', change: { step, drained: { zone, nodes } } }
}

function newLog(): ArbiterLog {
  const routers = [{ replicaId: 1, nodeId: 'n1', address: 'n1:7100' }]
  const sets = [{ id: 's1', zone: 'default', weight: 1, routers }]
  const plan = { clusterId: '0123456789ab', slotCount: 4, tenants: [], sets }
  return new ArbiterLog(firstTable(plan, routers))
}

it('a drain is one fact in the table, and its retry changes nothing', () => {
  const log = newLog()
  log.apply(change('drain', 'west', 'n2', 'n1', 'n2'), change('drain', 'east', 'n3'))
  log.apply(change('drain', 'west', 'n1', 'n2'))
  expect(decodeTable(encodeTable(log.table))).toMatchObject({
    epoch: 2,
    drainedZones: [
      { zone: 'east', nodes: ['n3'] },
      { zone: 'west', nodes: ['n1', 'n2'] }
    ]
  })
  expect(['n1', 'n4'].map(id => isDrained(log.table, id))).toEqual([true, false])
})

it('a node joins a drained zone, but its late report does not undo an undrain', () => {
  const log = newLog()
  log.apply(change('drain', 'west', 'n2'), change('join', 'west', 'n1'))
  expect(log.table.drainedZones).toEqual([{ zone: 'west', nodes: ['n1', 'n2'] }])
  log.apply(change('undrain', 'west'), change('join', 'west', 'n3'))
  expect(log.table.drainedZones).toBeUndefined()
})

it('refuses what the table cannot hold', () => {
  const log = newLog()
  expect(log.apply(change('drain', '', 'n1'), change('drain', 'west', 'a\nb'))).toEqual([
    'malformed',
    'malformed'
  ])
  const many = Array.from({ length: 17 }, (_, i) => change('drain', `z${i}`, `n${i}`))
  expect(log.apply(...many).slice(15)).toEqual(['done', 'malformed'])
})

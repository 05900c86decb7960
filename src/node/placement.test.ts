import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RingsetError, silentLog } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import type { PeerNetwork } from '@ringset/net'
import type { RoutingTable } from '@ringset/routing-table'
import { expect, it, onTestFinished } from 'vitest'
import { Placement } from './placement.ts'

const bootId = 7
const router = { role: 'router', set: 's1', replica: 3 }
const gateway = { role: 'transfer', set: 's1', id: 't3' }

/** Lists the router of m3 on a host. Its gateway is always on the host `old`. */
function tableOf(epoch: number, host: string, routerBootId = bootId): RoutingTable {
  const routers = [{ replicaId: 3, nodeId: 'm3', address: `${host}:1`, bootId: routerBootId }]
  const transfers = [{ id: 't3', nodeId: 'm3', address: 'old:1', bootId: 1 }]
  const sets = [{ id: 's1', routers, transfers, logics: [] }]
  return { epoch, arbiters: [], sets } as unknown as RoutingTable
}

/** Returns a function that starts node m3 on the same data directory. */
function directory() {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-placement-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return async (host: string, stored?: RoutingTable, roles: object[] = [router]) => {
    const config = { nodes: [{ id: 'm3', host, peerPort: 1, roles }] } as unknown as ClusterConfig
    const stops: string[] = []
    const path = join(folder, 'placement.json')
    const onCopy = ({ code }: RingsetError): void => void stops.push(code)
    const placement = new Placement({ config, nodeId: 'm3', path, log: silentLog, onCopy })
    let listener = (_: { table: RoutingTable }): void => {}
    const network = {
      bootId,
      keeper: { onAdopted: (given: typeof listener) => (listener = given) },
      learn: (_: string, address: string) => placement.onDial(address, undefined),
      interest: () => {},
      forget: () => {}
    } as unknown as PeerNetwork
    await placement.establish(network, stored)
    return { placement, network, stops, adopt: (table: RoutingTable) => listener({ table }) }
  }
}

const duplicate = { error: new RingsetError('NODE_DUPLICATE'), final: true }

it('a machine stops for good once a later table lists its replica elsewhere', async () => {
  const start = directory()
  const { network, adopt, stops } = await start('old', tableOf(2, 'old'))
  expect(network.place).toEqual({ address: 'old:1', epoch: 2 })
  adopt(tableOf(3, 'new'))
  expect(stops).toEqual(['NODE_COPIED'])
  await expect(start('old')).rejects.toThrow('replaced by new:1')
})

it('a replacement ignores the entries of the old machine, even when it takes one over', async () => {
  const start = directory()
  const first = await start('new')
  for (const table of [tableOf(2, 'old', 1), tableOf(3, 'new'), tableOf(4, 'new')])
    first.adopt(table)
  expect(first.network.place).toEqual({ address: 'new:1', epoch: 3 })
  expect(first.placement.mayDial('m3', 'old:1')).toBe(false)
  const second = await start('new', tableOf(4, 'new'), [router, gateway])
  second.adopt(tableOf(5, 'new'))
  expect([first.stops, second.stops, second.network.place]).toEqual([[], [], undefined])
})

it('a node may move away and back, even if its stored table has missed the move', async () => {
  const start = directory()
  await start('old', tableOf(2, 'old'))
  await start('new', tableOf(2, 'old'))
  const { adopt, stops, network } = await start('old', tableOf(2, 'old'))
  for (const table of [tableOf(3, 'old', 1), tableOf(4, 'new', 2), tableOf(5, 'old')]) adopt(table)
  expect([stops, network.place?.epoch]).toEqual([[], 5])
})

it('a refused empty directory may start again, but a refused copy may not', async () => {
  const start = directory()
  const empty = await start('new')
  empty.placement.onDial('m1:1', duplicate)
  const used = await start('new', tableOf(3, 'new'))
  used.placement.onDial('m1:1', duplicate)
  expect([empty.stops, used.stops]).toEqual([['NODE_DUPLICATE'], ['NODE_COPIED']])
  await expect(start('new')).rejects.toThrow('is a copy')
})

import type { ClusterConfig } from '@ringset/control/config'
import { createTableKeeper, encodeTable } from '@ringset/routing-table/codec'
import { sampleTable } from '@ringset/test/support/sample-table.ts'
import { expect, it } from 'vitest'
import { AddressBook } from './address-book.ts'

it('also dials the configured address of a node while the one in the table fails', () => {
  const inTable = '10.0.0.1:7000'
  const configured = '10.9.9.1:7000'
  const addresses = new Map<string, string>()
  const wanted = new Set<string>()
  const network = {
    learn: (id: string, address: string) => void addresses.set(id, address),
    interest: (id: string) => void wanted.add(id),
    forget: (id: string) => void wanted.delete(id)
  }
  const dialed = () => [...wanted].map(id => addresses.get(id))
  const keeper = createTableKeeper()
  keeper.adopt(encodeTable(sampleTable(1)))
  const nodes = [{ id: 's01-n1', host: '10.9.9.1', peerPort: 7000, roles: [] }]
  const placement = { mayDial: () => true, onPermitted: undefined }
  const book = new AddressBook({ nodes } as unknown as ClusterConfig, network, keeper, placement)
  expect(addresses.get('router/s01/1')).toBe(inTable)
  book.onDial(inTable, true)
  expect(dialed()).toEqual([configured])
  book.onDial(inTable, false)
  expect(dialed()).toEqual([])
})

import { RingsetError } from '@ringset/base'
import { gatewaySockets } from '@ringset/net'
import type { ClientTransports } from '@ringset/net/portable'
import { FakeGateway } from '@ringset/test/support/fake-gateway.ts'
import { until } from '@ringset/test/support/until.ts'
import { expect, it } from 'vitest'
import type { ClientLink } from '../core-env.ts'
import { connectFirst } from './gateway-race.ts'

/** Opens real connections, except to addresses that are silent or refuse. */
const transports: ClientTransports = {
  turn: gatewaySockets().turn,
  open: address => {
    if (address === 'silent') return new Promise(() => {})
    if (address.startsWith('refused'))
      return Promise.reject(new RingsetError('UNREACHABLE', address))
    return gatewaySockets().open(address)
  }
}

function race(addresses: readonly string[]) {
  const links: ClientLink[] = []
  const ends: (RingsetError | undefined)[] = []
  connectFirst(transports, addresses, {
    onOpen: link => links.push(link),
    onPacket: () => {},
    onClose: error => ends.push(error)
  })
  return { links, ends }
}

it('connects to the next gateway when the first is silent or refuses', async () => {
  const gateway = new FakeGateway()
  await gateway.listen()
  for (const first of ['silent', 'refused']) {
    const { links, ends } = race([first, gateway.address])
    await until('a connection', () => links.length === 1)
    expect(links[0]!.address).toBe(gateway.address)
    links[0]!.close()
    await until('its end', () => ends.length === 1)
    expect(ends).toEqual([undefined])
  }
  await gateway.listener.stop()
})

it('reports the error of the first gateway when all refuse', async () => {
  const { links, ends } = race(['refused 1', 'refused 2'])
  await until('the end', () => ends.length === 1)
  expect(ends[0]).toMatchObject({ code: 'UNREACHABLE', message: 'refused 1' })
  expect(links).toEqual([])
})

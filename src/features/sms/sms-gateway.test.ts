import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it, onTestFinished } from 'vitest'
import { sms } from './settings.ts'
import { partsOf, SmsGateway } from './sms-gateway.ts'

it.each([
  ['a', 160, 1],
  ['ä', 161, 2],
  ['€', 81, 2],
  ['海', 70, 1],
  ['`', 135, 3]
])('%s × %i has %i parts', (character, count, parts) => {
  expect(partsOf(character.repeat(count))).toBe(parts)
})

it('servers share the budget of a payer for a day, and need no particular set', async () => {
  const got: unknown[] = []
  const server = createServer(async (request, response) =>
    response.end(`${got.push(await json(request))}`)
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const config = { sms: sms.parse({ url, format: 'json', allowedPrefixes: ['+'], partsPerDay: 3 }) }
  const store = new MemoryRecords()
  let wallMs = store.records.wallMs()
  const gateways = [0, 1].map(() => new SmsGateway(config, store.records, () => wallMs))
  const send = (payer: string, i = 0) =>
    gateways[i % 2]!.send(payer, '+4915112345678', 'hi').then(
      ({ partsLeft }) => partsLeft,
      error => error.code
    )
  const results = await Promise.all([0, 1, 2, 3, 4].map(i => send('a', i)))
  expect(results.sort()).toEqual([0, 1, 2, 'RATE_LIMITED', 'RATE_LIMITED'])
  expect(got).toEqual(Array(3).fill({ to: '+4915112345678', text: 'hi' }))
  store.isDown = owner => owner === 'b/0'
  expect(await send('b')).toBe(2)
  wallMs += 86_400_000
  expect(await send('a')).toBe(2)
})

import { expect, it } from 'vitest'
import { Ledger } from './ledger.ts'

it('a message arrives only unchanged at its addressee, and a second copy is counted', async () => {
  const errors: Error[] = []
  const ledger = new Ledger(error => errors.push(error))
  const { text, arrival } = ledger.add(1)
  ledger.add(1)
  ledger.received(2, text)
  ledger.received(1, text.slice(0, -1))
  ledger.received(1, 'invented')
  expect([errors.length, ledger.missing]).toEqual([3, 2])
  ledger.received(1, text)
  await arrival
  ledger.received(1, text)
  expect([errors.length, ledger.missing, ledger.duplicates]).toEqual([3, 1, 1])
})

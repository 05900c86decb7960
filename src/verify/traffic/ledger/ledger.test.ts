import { RingsetError } from '@ringset/base/errors.ts'
import { expect, it } from 'vitest'
import { Ledger, ledgerText, requestKinds } from './ledger.ts'

it('counts an error as a failure only if the operation certainly had no effect', async () => {
  const ledger = new Ledger()
  await ledger.track('send a message', Promise.resolve())
  for (const error of [new RingsetError('BAD_UID'), new RingsetError('TIMEOUT'), new Error('x')]) {
    await expect(ledger.track('send a message', Promise.reject(error))).rejects.toBe(error)
  }
  ledger.addError('look up users', new RingsetError('TIMEOUT'))
  expect(ledger.rows().map(ledgerText)).toEqual([
    'send a message: 1 ok, 1 failed, 2 unknown',
    'look up users: 0 ok, 1 unknown'
  ])
  const errors = Object.fromEntries(ledger.errorsOf(requestKinds))
  expect(errors).toEqual({ BAD_UID: 1, TIMEOUT: 1, INTERNAL: 1 })
})

it('counts an operation as unknown until it has ended', () => {
  const ledger = new Ledger()
  void ledger.track('send a message', new Promise(() => {}))
  expect(ledger.rows().map(ledgerText)).toEqual(['send a message: 0 ok, 1 unknown'])
})

import { type ErrorCode, RingsetError } from '@ringset/base'
import { expect, it, onTestFinished, vi } from 'vitest'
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

it.each<[string, (i: number) => ErrorCode | false, string[]]>([
  ['in one of three sets', i => i % 3 === 0 && 'TIMEOUT', ['look up users']],
  ['only during the faults', i => i < 20 && 'TIMEOUT', []],
  ['for a moment after the faults', i => i < 28 && 'TIMEOUT', []],
  ['once at the end', i => i === 59 && 'TIMEOUT', []],
  ['as it should', () => 'HANDLER_REFUSED', []]
])('judges a kind that fails %s', async (_, codeAt, kinds) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const ledger = new Ledger()
  const healedMs = performance.now() + 20 * 250
  for (let i = 0; i < 60; i++, vi.advanceTimersByTime(250)) {
    const code = codeAt(i)
    const work = code ? Promise.reject(new RingsetError(code)) : Promise.resolve()
    await ledger.track('look up users', work).catch(() => {})
  }
  expect(ledger.lasting.since(healedMs).map(({ kind }) => kind)).toEqual(kinds)
})

it('counts an operation as unknown until it has ended', () => {
  const ledger = new Ledger()
  void ledger.track('send a message', new Promise(() => {}))
  expect(ledger.rows().map(ledgerText)).toEqual(['send a message: 0 ok, 1 unknown'])
})

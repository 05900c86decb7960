import { afterEach, expect, it, vi } from 'vitest'
import { safeLog, warningLog } from './safe-log.ts'

afterEach(() => {
  vi.restoreAllMocks()
})

it('escapes characters of messages that would control a terminal', () => {
  const lines: string[] = []
  const log = warningLog((_, line) => lines.push(line))
  log.warn('client_delivery_failed', {
    session: 'p2p/ann/\u202ebob',
    error: '\u009b31m',
    at: undefined
  })
  const facts = 'session="p2p/ann/\\u202ebob" error="\\u009b31m" at=undefined'
  expect(lines).toEqual([`delivery failed: ${facts}`])
})

it('survives methods of an application that throw or reject', async () => {
  const reported = vi.spyOn(console, 'error').mockReturnValue()
  const no = new Error('no')
  const fail = (): never => {
    throw no
  }
  const log = safeLog({ debug: () => {}, info: () => {}, warn: fail, error: async () => fail() })
  log.warn('thrown')
  log.error('rejected')
  await expect.poll(() => reported).toHaveBeenCalledTimes(2)
  expect(reported.mock.calls.map(([text, error]) => [text, error])).toEqual([
    ["the ringset client's logger failed at thrown:", no],
    ["the ringset client's logger failed at rejected:", no]
  ])
})

import { type ErrorCode, RingsetError } from '@ringset/base'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { type Attempt, AttemptWindow, requestHandler } from './handler-requests.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

const ok = { reason: '', data: Buffer.from('"ok"') }
/** `reconnect`: the connection to the gateway was lost after the request was sent. */
type Failure = ErrorCode | 'reconnect'

it.for<[string | undefined, Failure[], string, string]>([
  [undefined, ['OVERLOADED', 'NOT_CONNECTED'], 'once once once', 'ok'],
  [undefined, ['reconnect', 'RATE_LIMITED'], 'once recover recover', 'ok'],
  [undefined, ['HANDLER_LOST'], 'once', 'HANDLER_LOST'],
  [undefined, ['reconnect', 'NO_HANDLER'], 'once recover', 'HANDLER_LOST'],
  [undefined, ['NO_HANDLER'], 'once', 'NO_HANDLER'],
  ['k', ['HANDLER_LOST', 'NO_HANDLER', 'reconnect'], 'keyed keyed keyed keyed', 'ok'],
  ['k', ['HANDLER_LOST', 'BANNED'], 'keyed keyed', 'HANDLER_LOST'],
  ['k', ['HANDLER_FAILED'], 'keyed', 'HANDLER_FAILED'],
  ['k', ['TIMEOUT'], 'keyed', 'TIMEOUT']
])('with the key %s, after %j, the attempts are %s', async ([key, failures, modes, outcome]) => {
  const sent: Parameters<Attempt>[0][] = []
  const attempt: Attempt = async request => {
    const failure = failures[sent.push(request) - 1]
    if (failure === 'reconnect') throw new RingsetError('HANDLER_LOST', '', { isRecoverable: true })
    if (failure) throw new RingsetError(failure)
    return ok
  }
  const result = requestHandler(attempt, 'a.b', {}, { key }).catch(({ code }) => code)
  await vi.runAllTimersAsync()
  expect(await result).toBe(outcome)
  expect(sent.map(({ mode }) => mode).join(' ')).toBe(modes)
  expect(new Set(sent.map(({ id }) => id)).size).toBe(1)
})

it('16 requests are in flight, and one that never leaves has certainly had no effect', async () => {
  const window = new AttemptWindow()
  const answers: (() => void)[] = []
  const send: Attempt = () => new Promise(resolve => answers.push(() => resolve(ok)))
  const attempt: Attempt = request => window.run(request, undefined, send)
  const results = Array.from({ length: 18 }, () =>
    requestHandler(attempt, 'a', null, {}).catch(({ code }) => code)
  )
  expect(answers).toHaveLength(16)
  answers[0]!()
  await vi.runAllTimersAsync()
  expect(answers).toHaveLength(17)
  expect(await results[17]).toBe('OVERLOADED')
})

it('4 large requests are in flight, and refused ones are not followed at once', async () => {
  const window = new AttemptWindow()
  let attempts = 0
  const refuse: Attempt = async () => {
    attempts++
    throw new RingsetError('OVERLOADED')
  }
  const attempt: Attempt = request => window.run(request, undefined, refuse)
  const results = Array.from({ length: 100 }, () =>
    requestHandler(attempt, 'a', 'x'.repeat(60_000), {}).catch(({ code }) => code)
  )
  await vi.advanceTimersByTimeAsync(999)
  expect(attempts).toBe(4 * 5)
  await vi.runAllTimersAsync()
  expect(new Set(await Promise.all(results))).toEqual(new Set(['OVERLOADED']))
})

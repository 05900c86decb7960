import { afterEach, expect, it, vi } from 'vitest'
import { connectTimeout } from '../client-ended.ts'
import { EntryApi } from './entry-api.ts'

afterEach(() => vi.unstubAllGlobals().useRealTimers())

const signedIn = {
  uid: 'ann',
  token: 't',
  renewal: 'r',
  expiresInMs: 1,
  gateways: [],
  fallbacks: []
}

it.each([
  [400, '{"code":"BAD_UID","message":"too long"}', 'BAD_UID', 'too long'],
  [404, '{"code":"UNSUPPORTED","message":"disabled"}', 'UNSUPPORTED', 'disabled'],
  [503, '{"code":"UNREACHABLE","message":"no service"}', 'UNREACHABLE', 'no service'],
  [404, '{"code":"BAD_REQUEST"}', 'NO_ENTRY_POINT', 'there is no entry point'],
  [200, '<!doctype html>', 'NO_ENTRY_POINT', 'there is no entry point'],
  [200, JSON.stringify({ ...signedIn, gateways: [7] }), 'NO_ENTRY_POINT', 'no entry point'],
  [502, '<h1>Bad Gateway</h1>', 'NO_ENTRY_POINT', 'status 502']
])('the answer %i %s reaches the application as %s', async (status, body, code, text) => {
  vi.stubGlobal('fetch', async () => new Response(body, { status }))
  const error = await new EntryApi('http://entry', ['ws']).renew('secret').catch(connectTimeout)
  expect(error).toMatchObject({ code, message: expect.stringContaining(text) })
})

it.each([
  [413, 'REQUEST_TOO_LARGE'],
  [503, 'TIMEOUT'],
  [403, 'NO_ENTRY_POINT'],
  [504, 'TIMEOUT']
])('status %i of a proxy ends a request that is not idempotent with %s', async (status, code) => {
  vi.stubGlobal('fetch', async () => new Response('<h1>nginx</h1>', { status }))
  const call = new EntryApi('http://entry', ['ws']).call('POST', 'files', {})
  await expect(call).rejects.toMatchObject({ code, facts: { status } })
})

it.each([
  ['POST', 429, '<h1>nginx</h1>', '', 'RATE_LIMITED', [125, 250, 500, 1_000]],
  ['POST', 503, '{"code":"OVERLOADED"}', '1', 'OVERLOADED', [1_125, 1_250, 1_500, 2_000]],
  ['GET', 503, '{"error":"busy"}', '', 'NO_ENTRY_POINT', [125, 250, 500, 1_000]],
  ['GET', 429, '<h1>nginx</h1>', '30', 'RATE_LIMITED', []]
] as const)(
  '%s backs off after %i %s with Retry-After "%s"',
  async (method, status, body, seconds, code, delaysMs) => {
    const timesMs: number[] = []
    vi.useFakeTimers().stubGlobal('fetch', async () => {
      timesMs.push(Date.now())
      return new Response(body, { status, headers: { 'retry-after': seconds } })
    })
    const failure = new EntryApi('http://entry', []).call(method, 'files', {}).catch(error => error)
    await vi.runAllTimersAsync()
    expect(await failure).toMatchObject({ code, facts: { retryAfterMs: 1_000 * Number(seconds) } })
    expect(timesMs).toHaveLength(delaysMs.length + 1)
    for (const [i, leastMs] of delaysMs.entries())
      expect(timesMs[i + 1]! - timesMs[i]!).toBeGreaterThanOrEqual(leastMs)
  }
)

it('a client uses the answer of a drained entry point, and then asks the next one', async () => {
  const asked: string[] = []
  vi.stubGlobal('fetch', async (url: string) => {
    const { host } = new URL(url)
    asked.push(host)
    return Response.json({ ...signedIn, gateways: [host], isDrained: host !== 'c' })
  })
  const api = new EntryApi(['http://a', 'http://b', 'http://c'], ['ws'])
  expect((await api.renew('secret')).gateways).toEqual(['a'])
  for (let i = 0; i < 3; i++) await api.gateways('token')
  expect(asked).toEqual(['a', 'b', 'c', 'c'])
})

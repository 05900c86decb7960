import { afterEach, expect, it, vi } from 'vitest'
import { connectTimeout } from '../client-ended.ts'
import { EntryApi } from './entry-api.ts'

afterEach(() => vi.unstubAllGlobals())

it.each([
  [400, '{"code":"BAD_UID","message":"too long"}', 'BAD_UID', 'too long'],
  [404, '{"code":"UNSUPPORTED","message":"disabled"}', 'UNSUPPORTED', 'disabled'],
  [503, '{"code":"UNREACHABLE","message":"no service"}', 'UNREACHABLE', 'no service'],
  [404, '{"code":"BAD_REQUEST"}', 'NO_ENTRY_POINT', 'there is no entry point'],
  [200, '<!doctype html>', 'NO_ENTRY_POINT', 'there is no entry point'],
  [502, '<h1>Bad Gateway</h1>', 'NO_ENTRY_POINT', 'status 502']
])('the answer %i %s reaches the application as %s', async (status, body, code, text) => {
  vi.stubGlobal('fetch', async () => new Response(body, { status }))
  const error = await new EntryApi('http://entry', ['ws']).renew('secret').catch(connectTimeout)
  expect(error).toMatchObject({ code, message: expect.stringContaining(text) })
})

it.each([
  [413, 'REQUEST_TOO_LARGE'],
  [429, 'RATE_LIMITED'],
  [403, 'NO_ENTRY_POINT'],
  [504, 'TIMEOUT']
])('status %i of a proxy ends a request that is not idempotent with %s', async (status, code) => {
  vi.stubGlobal('fetch', async () => new Response('<h1>nginx</h1>', { status }))
  const call = new EntryApi('http://entry', ['ws']).call('POST', 'files', {})
  await expect(call).rejects.toMatchObject({ code, facts: { status } })
})

it('a client uses the answer of a drained entry point, and then asks the next one', async () => {
  const asked: string[] = []
  vi.stubGlobal('fetch', async (url: string) => {
    const { host } = new URL(url)
    asked.push(host)
    return Response.json({ gateways: [host], isDrained: host !== 'c' })
  })
  const api = new EntryApi(['http://a', 'http://b', 'http://c'], ['ws'])
  expect((await api.renew('secret')).gateways).toEqual(['a'])
  for (let i = 0; i < 3; i++) await api.gateways('token')
  expect(asked).toEqual(['a', 'b', 'c', 'c'])
})

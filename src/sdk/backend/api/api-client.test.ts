import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { isRetryId } from '@ringset/base'
import { pagesOf } from '@ringset/base/async'
import { expect, it, onTestFinished } from 'vitest'
import { createApiClient } from './api-client.ts'

type Reply = (response: ServerResponse) => void

const json =
  (status: number, body: object): Reply =>
  response =>
    response.writeHead(status).end(JSON.stringify(body))
const problem = (code: string, outcome: string, retry: boolean, retryAfterMs = 1): Reply =>
  json(503, { code, outcome, retry, retryAfterMs, detail: 'why', status: 503 })
const reset: Reply = response => response.destroy()
const badGateway: Reply = response => response.writeHead(502).end('<html>')
const message = { from: 'a', to: 'b', text: 'hi' }

/** A server that gives these replies in turn. */
async function scripted(...replies: Reply[]) {
  const keys: unknown[] = []
  const server = createServer((request, response) => {
    keys.push(request.headers['idempotency-key'])
    request.resume().on('end', () => replies.shift()?.(response))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  return { api: createApiClient({ url, key: 'rsk_1' }), keys }
}

it('retries a change with one retry id, and uses a new one for the next call', async () => {
  const sent = json(200, { msgid: 7 })
  const { api, keys } = await scripted(reset, problem('TIMEOUT', 'unknown', true), sent, sent)
  expect(await api.sendMessage(message)).toEqual({ msgid: 7 })
  await api.sendMessage(message)
  expect(keys.map(key => key === keys[0])).toEqual([true, true, true, false])
  expect(isRetryId(`${keys[0]}`)).toBe(true)
})

it.each([
  ['a reset', reset],
  ['a proxy error', badGateway],
  ['a timeout', problem('TIMEOUT', 'unknown', true)]
])('does not retry a request to a handler after %s', async (_, reply) => {
  const { api, keys } = await scripted(problem('OVERLOADED', 'not-done', true), reply)
  await expect(api.request({ uid: 'a', device: 'd', name: 'n' })).rejects.toMatchObject({
    outcome: 'unknown'
  })
  expect(keys).toHaveLength(2)
})

it('a refusal does not hide the unknown outcome of an earlier attempt', async () => {
  const refusal = problem('NOT_MEMBER', 'not-done', false)
  const { api } = await scripted(refusal, reset, refusal)
  const error = { name: 'RingsetError', code: 'NOT_MEMBER', message: 'why' }
  await expect(api.sendMessage(message)).rejects.toMatchObject({ ...error, outcome: 'not-done' })
  await expect(api.sendMessage(message)).rejects.toMatchObject({ ...error, outcome: 'unknown' })
})

it('gives up at once if it is asked to wait beyond its timeout', async () => {
  const { api } = await scripted(problem('RATE_LIMITED', 'not-done', true, 60_000))
  const facts = { retryAfterMs: 60_000 }
  await expect(api.getKey()).rejects.toMatchObject({ code: 'RATE_LIMITED', facts })
})

it('can be aborted', async () => {
  const controller = new AbortController()
  const { api } = await scripted(() => controller.abort())
  await expect(api.sendMessage(message, { signal: controller.signal })).rejects.toMatchObject({
    code: 'CANCELLED',
    outcome: 'unknown'
  })
})

it('reads every page, even after an empty one', async () => {
  const { api } = await scripted(
    json(200, { groups: [], nextPageToken: 'a' }),
    badGateway,
    json(200, { groups: [{ group: 'g' }] })
  )
  const names: string[] = []
  for await (const { groups } of pagesOf(api.listGroups)) names.push(...groups.map(g => g.group))
  expect(names).toEqual(['g'])
})

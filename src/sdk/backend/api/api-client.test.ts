import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { pagesOf } from '@ringset/base/async'
import { expect, it, onTestFinished } from 'vitest'
import { createApiClient } from './api-client.ts'

type Reply = (response: ServerResponse) => void

const json =
  (status: number, body: object): Reply =>
  response =>
    response.writeHead(status).end(JSON.stringify(body))
const badGateway: Reply = response => response.writeHead(502).end('<html>')
const message = { from: 'a', to: 'b', text: 'hi' }

/** A server that gives these replies in turn. */
async function scripted(...replies: Reply[]) {
  const server = createServer((request, response) => {
    request.resume().on('end', () => replies.shift()?.(response))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  return { api: createApiClient({ url, key: 'rsk_1' }) }
}

// test/integration/api-clients.test.ts has the cases that the Python client shares.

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

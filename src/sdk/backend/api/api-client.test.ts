import { readFileSync } from 'node:fs'
import { Agent, createServer, type ServerResponse, setGlobalProxyFromEnv } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { type AddressInfo, connect, type Server } from 'node:net'
import { pagesOf } from '@ringset/base/async'
import { certificateFiles } from '@ringset/test/support/certificates.ts'
import { expect, it, onTestFinished, vi } from 'vitest'
import { createApiClient } from './api-client.ts'

type Reply = (response: ServerResponse) => void

const json =
  (status: number, body: object): Reply =>
  response =>
    response.writeHead(status).end(JSON.stringify(body))
const badGateway: Reply = response => response.writeHead(502).end('<html>')
const message = { from: 'a', to: 'b', text: 'hi' }

/** Listens on loopback until the end of the test, and returns the port. */
async function listening(server: Server & { closeAllConnections(): void }): Promise<number> {
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

/** A server that gives these replies in turn. */
async function scripted(...replies: Reply[]) {
  const server = createServer((request, response) => {
    request.resume().on('end', () => replies.shift()?.(response))
  })
  const url = `http://127.0.0.1:${await listening(server)}/`
  return { url, api: createApiClient({ url, key: 'rsk_1' }) }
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

it('uses the proxy that the process has chosen for `fetch`', async () => {
  const proxy = await scripted(json(200, { msgid: 7 }))
  onTestFinished(setGlobalProxyFromEnv({ HTTP_PROXY: proxy.url }))
  const api = createApiClient({ url: 'http://api.invalid', key: 'rsk_1', timeoutMs: 3_000 })
  expect(await api.sendMessage(message)).toEqual({ msgid: 7 })
})

it('ignores the proxy variables otherwise', async () => {
  const proxy = await scripted(json(200, { msgid: 1 }))
  const server = await scripted(json(200, { msgid: 2 }))
  vi.stubEnv('http_proxy', proxy.url).stubEnv('no_proxy', 'other.invalid')
  onTestFinished(() => void vi.unstubAllEnvs())
  // This address leads to loopback, but is not exempt from proxies.
  const api = createApiClient({ url: server.url.replace('127.0.0.1', '0.0.0.0'), key: 'rsk_1' })
  expect(await api.sendMessage(message)).toEqual({ msgid: 2 })
})

it.each(['HTTPS_PROXY', 'HTTP_PROXY'])(
  'knows that nothing was sent to a wrong certificate behind %s',
  async variable => {
    const { certificate, key } = certificateFiles('first')
    const port = await listening(
      createSecureServer({ cert: readFileSync(certificate), key: readFileSync(key) })
    )
    const proxy = createServer().on('connect', (_, client) => {
      const server = connect(port, '127.0.0.1').on('error', () => client.destroy())
      client.on('error', () => server.destroy()).write('HTTP/1.1 200 OK\r\n\r\n')
      client.pipe(server).pipe(client)
    })
    const proxyUrl = `http://127.0.0.1:${await listening(proxy)}`
    onTestFinished(setGlobalProxyFromEnv({ [variable]: proxyUrl }))
    const api = createApiClient({ url: 'https://api.invalid', key: 'rsk_1', timeoutMs: 3_000 })
    await expect(api.sendMessage(message)).rejects.toMatchObject({
      outcome: 'not-done',
      remedy: expect.stringContaining('certificate')
    })
  }
)

it('fails at once with an agent for the other scheme', async () => {
  const options = { url: 'https://127.0.0.1:1', key: 'rsk_1', timeoutMs: 3_600_000 }
  const api = createApiClient({ ...options, agent: new Agent() })
  await expect(api.sendMessage(message)).rejects.toMatchObject({
    outcome: 'not-done',
    remedy: expect.stringContaining('`agent`')
  })
})

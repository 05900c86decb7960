import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { trickle } from '@ringset/test/support/trickle.ts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { PublicHttpClient } from './http-client.ts'

const limits = { timeoutMs: 5_000, answerBytes: 1_000 }
const forbidden = { code: 'ADDRESS_FORBIDDEN' }
let port = 0
const server = createServer((request, response) => {
  const [, action, rest = ''] = request.url!.split('/')
  if (action === 'to') response.writeHead(302, { location: decodeURIComponent(rest) }).end()
  else if (action === 'large') response.end(Buffer.alloc(1_001))
  else if (action === 'slow') response.write('a')
  else if (action === 'pieces') {
    request.socket.write('HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n')
    void trickle(request.socket, 1, 5_000)
  } else if (action === 'interim') {
    for (let i = 0; i < 2_000; i++) response.writeProcessing()
    response.end()
  } else if (action === 'upgrade')
    response.writeHead(101, { connection: 'upgrade', upgrade: 'a' }).end()
  else response.end('hello')
})
beforeAll(async () => {
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  port = (server.address() as AddressInfo).port
})
afterAll(() => {
  server.closeAllConnections()
  server.close()
})

describe('the client for addresses of users', () => {
  it.each(
    `127.0.0.1 2130706433 0x7f.1 0177.0.0.1 0 localhost a.localhost. 10.1.2.3 172.31.0.1
    192.168.1.1 169.254.169.254 100.64.0.1 224.0.0.1 255.255.255.255 [::] [::1] [::127.0.0.1]
    [::ffff:127.0.0.1] [::ffff:a9fe:a9fe] [64:ff9b::a00:1] [2002:7f00:1::] [2001::1] [fe80::1]
    [fd00:ec2::254] [ff02::1]`.split(/\s+/)
  )('refuses the host %s', async host => {
    const request = new PublicHttpClient({ allowedNetworks: [] }).request(
      `https://${host}:${port}/`,
      limits
    )
    await expect(request).rejects.toMatchObject(forbidden)
  })

  it('accepts public hosts, only with HTTPS and without a password', () => {
    const client = new PublicHttpClient({ allowedNetworks: [] })
    for (const host of ['8.8.8.8', '[2606:4700::1]', 'a.example']) client.check(`https://${host}`)
    for (const url of ['http://a.example', 'file:///etc/passwd', 'https://u:p@a.example', 'a']) {
      expect(() => client.check(url)).toThrow(expect.objectContaining(forbidden))
    }
    expect(() =>
      new PublicHttpClient({ allowedNetworks: ['10.0.0.0/8'] }).check('http://8.8.8.8')
    ).toThrow()
  })

  it('connects to the address that it has checked, and checks each new connection', async () => {
    const answers = [
      ['127.0.0.2', '127.0.0.1'],
      ['127.0.0.2', '::ffff:10.0.0.1']
    ]
    const client = new PublicHttpClient(
      { allowedNetworks: ['127.0.0.1'] },
      async () => answers.shift()!
    )
    const get = () => client.request(`http://a.example:${port}/`, { ...limits, headers })
    const headers = { connection: 'close' }
    expect(`${(await get()).body}`).toBe('hello')
    await expect(get()).rejects.toMatchObject(forbidden)
  })

  it('follows redirects only on request, and checks them', async () => {
    const client = new PublicHttpClient({ allowedNetworks: ['127.0.0.1'] })
    const via = (to: string, redirects = 0) =>
      client.request(`http://127.0.0.1:${port}/to/${encodeURIComponent(to)}`, {
        ...limits,
        redirects
      })
    expect((await via('/')).status).toBe(302)
    expect((await via('/', 1)).status).toBe(200)
    expect((await via('/to/%2F', 1)).status).toBe(302)
    await expect(via('https://169.254.169.254/', 1)).rejects.toMatchObject(forbidden)
  })

  it.each(['pieces', 'interim'])('ends an answer that has too many parts: %s', async path => {
    const client = new PublicHttpClient({ allowedNetworks: ['127.0.0.1'] })
    const request = client.request(`http://127.0.0.1:${port}/${path}`, {
      ...limits,
      answerBytes: 9_000
    })
    await expect(request).rejects.toThrow('too many small chunks')
  })

  it.each([
    ['large', 5_000, 'exceeds 1000 bytes'],
    ['slow', 50, 'no response within 50 ms'],
    ['upgrade', 5_000, 'without a response']
  ])('fails for the answer "%s"', async (path, timeoutMs, text) => {
    const client = new PublicHttpClient({ allowedNetworks: ['127.0.0.1'] })
    const request = client.request(`http://127.0.0.1:${port}/${path}`, { ...limits, timeoutMs })
    await expect(request).rejects.toThrow(text)
  })
})

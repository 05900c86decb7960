import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { Agent } from 'node:https'
import { type AddressInfo, createServer } from 'node:net'
import { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { openTunnel } from '@ringset/net'
import { certificateFiles } from '@ringset/test/support/certificates.ts'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { webSockets } from './node-web-sockets.ts'
import { Outbound } from './outbound.ts'

const files = certificateFiles('first')
const keys = { cert: readFileSync(files.certificate, 'utf8'), key: readFileSync(files.key) }

/** Starts a TLS server that sends its response's record twice. Returns `host:port`. */
async function startServer(head: string): Promise<string> {
  const server = createServer(socket => {
    let isResponding = false
    const records = new Duplex({
      read() {},
      write(bytes: Buffer, _, done) {
        socket.write(isResponding ? Buffer.concat([bytes, bytes]) : bytes)
        done()
      }
    })
    socket.on('error', () => {}).on('data', bytes => records.push(bytes))
    const tls = new TLSSocket(records, { ...keys, isServer: true, maxVersion: 'TLSv1.2' })
    tls
      .on('error', () => {})
      .once('data', () => {
        isResponding = true
        tls.write(`HTTP/1.1 ${head}\r\n\r\n`)
      })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

// Vitest fails the run if a socket's error is not handled.
describe.for([
  ['an invalid upgrade', '101 X\r\nconnection: upgrade\r\nupgrade: websocket'],
  ['a refusal', '403 X\r\ncontent-length: 0']
] as const)('an invalid TLS record right after %s', ([, head]) => {
  it.for(['directly', 'through an agent'])('fails a WebSocket that connects %s', async route => {
    const outbound = new Outbound({ ca: keys.cert, agent: route !== 'directly' && new Agent() })
    const opened = webSockets(undefined, outbound).open(`wss://${await startServer(head)}`)
    await expect(opened).rejects.toHaveProperty('code')
  })

  it('fails a tunnel through a proxy', async () => {
    // Only the environment can make a process accept the proxy's certificate.
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0')
    const warning = vi.spyOn(process, 'emitWarning').mockReturnValue()
    onTestFinished(() => {
      vi.unstubAllEnvs()
      warning.mockRestore()
    })
    const proxy = new URL(`https://${await startServer(head)}`)
    await expect(openTunnel(proxy, 'chat.test', 443)).rejects.toThrow('failed: status')
  })
})

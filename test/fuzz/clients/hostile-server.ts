/*
 * A server for one client, which speaks every protocol of the SDKs and fails on purpose.
 *
 * Each layer (TLS, HTTP, WebSocket, long polling, frames) passes all that it sends through
 * `Faults`, so a fault can hit any step. Steps that need no new input are sent in one segment: a
 * refusal or a close then arrives together with the handshake before it.
 */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { createSecureContext, TLSSocket, type TLSSocketOptions } from 'node:tls'
import { protocols } from '../../../src/net/tls/tls-dial.ts'
import { certificateFiles } from '../../support/certificates.ts'
import { testCredential } from '../../support/credentials.ts'
import type { Faults, Wire } from './faults.ts'
import { nodeId, serveFrames } from './frame-server.ts'
import { WebServer } from './web-server.ts'

/** The scheme of the gateway's address, or `peer` for the peer port of a node. */
export type Scheme = 'tcp' | 'tls' | 'ws' | 'wss' | 'peer'

/** Serves a connection, and returns the receiver of the client's bytes. */
type Serve = (wire: Wire) => (bytes: Buffer) => void

export const certificate = certificateFiles('first')
const keys = { cert: readFileSync(certificate.certificate), key: readFileSync(certificate.key) }
/**
 * In TLS 1.2 the server sends the last handshake message, so its first data can share that segment.
 */
const publicTls = (['TLSv1.2', 'TLSv1.3'] as const).map(maxVersion => ({
  secureContext: createSecureContext({ ...keys, maxVersion })
}))
const peerTls = {
  secureContext: (await testCredential('node', nodeId)).context,
  ALPNProtocols: [protocols.peer]
}

/** TLS writes the data that follows its handshake one turn of the event loop later. */
const afterStep = (run: () => void) => setImmediate(() => setImmediate(run))

function wireOf(socket: Socket): Wire {
  const unsent: Buffer[] = []
  let hasEnded = false
  return {
    write(bytes) {
      if (hasEnded || unsent.push(bytes) > 1) return
      afterStep(() => socket.write(Buffer.concat(unsent.splice(0))))
    },
    end(ending) {
      if (hasEnded) return
      hasEnded = true
      if (ending === 'close') afterStep(() => socket.end())
      if (ending === 'reset') afterStep(() => socket.writable && socket.resetAndDestroy())
    }
  }
}

function overTls(faults: Faults, options: TLSSocketOptions, serve: Serve): Serve {
  return wire => {
    const records = new Duplex({
      read() {},
      write(bytes: Buffer, _, done) {
        faults.send('TLS record', wire, mutator => mutator.bytes(bytes))
        done()
      }
    })
    const tls = new TLSSocket(records, { ...options, isServer: true })
    let hasEnded = false
    let written: Promise<unknown> = Promise.resolve()
    const inner: Wire = {
      write(bytes) {
        if (!hasEnded && bytes.length > 0) written = new Promise(done => tls.write(bytes, done))
      },
      end(ending) {
        if (!hasEnded) void written.then(() => wire.end(ending))
        hasEnded = true
      }
    }
    tls.on('error', () => wire.end('close')).once('secure', () => tls.on('data', serve(inner)))
    return bytes => void records.push(bytes)
  }
}

/** Clients of earlier cases may still call these ports, or have connection pools for them. */
const recentPorts: number[] = []
const recentPortsMax = 4_000

async function listenOnNewPort(server: Server): Promise<void> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  if (recentPorts.includes(port)) return await listenOnNewPort(server.close())
  if (recentPorts.push(port) > recentPortsMax) recentPorts.shift()
}

/** Starts a server. `entry` is the URL of its entry point, and `address` that of its frames. */
export async function startHostileServer(faults: Faults, scheme: Scheme) {
  const servers = [createServer({ noDelay: true }), createServer({ noDelay: true })]
  const sockets: Socket[] = []
  await Promise.all(servers.map(listenOnNewPort))
  const [webHost, frameHost] = servers.map(it => `127.0.0.1:${(it.address() as AddressInfo).port}`)
  const isPlain = scheme === 'tcp' || scheme === 'ws'
  const host = scheme.startsWith('ws') ? webHost! : frameHost!
  const address = scheme === 'peer' ? host : `${scheme}://${host}`
  const web = new WebServer(faults, address)
  const tls = scheme === 'peer' ? peerTls : faults.random.pick(publicTls)
  const services: Serve[] = [wire => web.serve(wire), wire => serveFrames(faults, wire, address)]
  for (const [i, plain] of services.entries()) {
    const serve = isPlain ? plain : overTls(faults, tls, plain)
    servers[i]!.on('connection', socket => {
      const wire = wireOf(socket)
      sockets.push(socket)
      faults.send('accept', wire, mutator => mutator.bytes(''))
      socket.on('error', () => {}).on('data', serve(wire))
    })
  }
  const close = (): void => {
    for (const server of servers) server.close()
    for (const socket of sockets) socket.destroy()
  }
  return { entry: `${isPlain ? 'http' : 'https'}://${webHost}`, address, close }
}

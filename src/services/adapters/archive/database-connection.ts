/*
 * Connects to PostgreSQL as `psql` does with the same URL. The `pg` library differs: without
 * `sslmode` it never encrypts, and `require` verifies the certificate. It also cannot use TLS only
 * if the server offers it, so the negotiation is done here, and `pg` gets a finished stream.
 */

import { once } from 'node:events'
import { isIP, type Socket } from 'node:net'
import { type ConnectionOptions, checkServerIdentity, connect } from 'node:tls'
import { readKeyFile } from '@ringset/control/config'
import { dialServer, secured } from '@ringset/net'
import pg from 'pg'

const sslModes = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full']
/** The SSLRequest message: its length, and a code in place of the protocol version. */
const sslRequest = Buffer.from('0000000804d2162f', 'hex')

interface Tls {
  readonly mode: string
  readonly options: ConnectionOptions
}

/** The settings of a pool for this URL. Throws if its TLS parameters are invalid. */
export function connectionSettings(url: string, env = process.env): pg.PoolConfig {
  // `URL` cannot read an address without a host, such as that of a Unix socket.
  const [, address, query] = /^([^?]*)\??(.*)$/s.exec(url)!
  const parameters = new URLSearchParams(query)
  const take = (name: string): string | undefined => {
    const value = parameters.get(name) ?? env[`PG${name.toUpperCase()}`]
    parameters.delete(name)
    return value || undefined
  }
  const tls = tlsOf(take)
  class Client extends pg.Client {
    override connect(): Promise<pg.Client>
    override connect(done: (error: Error) => void): void
    override connect(done?: (error: Error) => void): Promise<pg.Client> | undefined {
      const connected = this.#prepare().then(() => super.connect())
      if (done === undefined) return connected
      connected.then(() => done(undefined as never), done)
      return undefined
    }

    async #prepare(): Promise<void> {
      if (this.host.startsWith('/')) return
      const { connection } = this
      const unused = connection.stream
      const socket = await open(this.host, this.port, tls, unused as Socket)
      // `pg` begins by connecting its stream.
      Object.assign(socket, { connect: () => process.nextTick(() => socket.emit('connect')) })
      Object.assign(connection, { stream: socket })
    }
  }
  return { connectionString: `${address}?${parameters}`, ssl: false, Client }
}

function tlsOf(take: (name: string) => string | undefined): Tls {
  const [ssl, given, root, cert, key] = ['ssl', 'sslmode', 'sslrootcert', 'sslcert', 'sslkey'].map(
    take
  )
  const mode = given ?? (root === 'system' ? 'verify-full' : ssl === 'true' ? 'require' : 'prefer')
  if (!sslModes.includes(mode)) throw new Error(`sslmode must be one of ${sslModes.join(', ')}`)
  const hasRoot = root !== undefined && root !== 'system'
  // With the public CAs, anybody can have a certificate for some name.
  if ((mode === 'verify-ca' && !hasRoot) || (root === 'system' && mode !== 'verify-full'))
    throw new Error(`sslmode=${mode} needs a file in sslrootcert; or use verify-full`)
  const options: ConnectionOptions = {
    rejectUnauthorized: hasRoot || mode === 'verify-full',
    ...(hasRoot && { ca: readKeyFile(root) }),
    ...(cert && key && { cert: readKeyFile(cert), key: readKeyFile(key) })
  }
  return { mode, options }
}

/** @param placeholder the pool destroys this socket when the attempt has taken too long. */
async function open(host: string, port: number, tls: Tls, placeholder: Socket): Promise<Socket> {
  const attempt = new AbortController()
  const { signal } = attempt
  placeholder.once('close', () => attempt.abort(new Error('the connection timed out')))
  const socket = await dialServer({ host, port }, undefined, {}, signal)
  if (tls.mode === 'disable') return socket
  try {
    socket.write(sslRequest)
    const closed = once(socket, 'end', { signal }).then(() => [Buffer.alloc(0)])
    closed.catch(() => {})
    const [answer] = await Promise.race([once(socket, 'data', { signal }), closed])
    // Exactly one byte, because anything after it would be taken as sent under TLS.
    if (`${answer}` === 'N' && ['allow', 'prefer'].includes(tls.mode)) return socket
    if (`${answer}` !== 'S') throw new Error(`the server refused TLS, with sslmode=${tls.mode}`)
    const identity: ConnectionOptions = {
      servername: isIP(host) ? '' : host,
      checkServerIdentity: (_, certificate) =>
        tls.mode === 'verify-full' ? checkServerIdentity(host, certificate) : undefined
    }
    return await secured(connect({ ...tls.options, ...identity, socket }), signal)
  } catch (error) {
    socket.destroy()
    throw error
  }
}

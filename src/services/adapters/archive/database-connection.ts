/*
 * Connects to PostgreSQL as `psql` does with the same URL, with one exception: without `sslmode`,
 * a server on another machine must present a valid certificate.
 *
 * The `pg` library differs: without `sslmode` it never encrypts, and `require` verifies the
 * certificate. It also cannot use TLS only if the server offers it, so the negotiation is done
 * here, and `pg` gets a finished stream.
 */

import { once } from 'node:events'
import { isIP, Socket } from 'node:net'
import { type ConnectionOptions, checkServerIdentity, connect } from 'node:tls'
import { isLoopback, reasonOf } from '@ringset/base'
import { readKeyFile } from '@ringset/control/config'
import { dialServer, secured } from '@ringset/net'
import pg from 'pg'

const sslModes = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full']
/** The SSLRequest message: its length, and a code in place of the protocol version. */
const sslRequest = Buffer.from('0000000804d2162f', 'hex')

interface Tls {
  readonly mode: string
  readonly options: ConnectionOptions
  /** Whether the connection is verified only because the URL has no `sslmode`. */
  readonly isByDefault: boolean
}

/** The server answered, but not with what the default `sslmode` requires. */
class UnverifiedArchive extends Error {}

/** The settings of a pool for this URL. Throws if its TLS parameters are invalid. */
export function connectionSettings(url: string, env = process.env): pg.PoolConfig {
  const { connectionString, tlsFor } = parse(url, env)
  class Client extends pg.Client {
    override connect(): Promise<pg.Client>
    override connect(done: (error: Error) => void): void
    override connect(done?: (error: Error) => void): Promise<pg.Client> | undefined {
      const connected = this.#prepare()
        .then(() => super.connect())
        .catch(error => {
          // Unlike `psql`, this does not try again without TLS.
          if (error.code === '28000' && /SSL (encryption|on)/.test(error.message))
            error.message += '. If pg_hba.conf has `hostnossl`, add `sslmode=disable` to the URL'
          throw error
        })
      if (done === undefined) return connected
      connected.then(() => done(undefined as never), done)
      return undefined
    }

    async #prepare(): Promise<void> {
      if (this.host.startsWith('/')) return
      const { connection } = this
      const unused = connection.stream
      const socket = await open(this.host, this.port, tlsFor(this.host), unused as Socket)
      // `pg` begins by connecting its stream.
      Object.assign(socket, { connect: () => process.nextTick(() => socket.emit('connect')) })
      Object.assign(connection, { stream: socket })
    }
  }
  return { connectionString, ssl: false, Client }
}

/**
 * Tries the TLS handshake that the default `sslmode` requires, without signing in.
 * @returns `passed` also if the default does not apply, and `unreachable` if no server answers.
 */
export async function tryVerification(
  url: string,
  timeoutMs = 5_000
): Promise<'passed' | 'unreachable' | { readonly problem: string }> {
  const { connectionString, tlsFor } = parse(url, process.env)
  const { host, port } = new pg.Client({ connectionString, ssl: false })
  if (host.startsWith('/') || !tlsFor(host).isByDefault) return 'passed'
  const placeholder = new Socket()
  const timer = setTimeout(() => placeholder.destroy(), timeoutMs)
  try {
    const socket = await open(host, port, tlsFor(host), placeholder)
    socket.destroy()
    return 'passed'
  } catch (error) {
    return error instanceof UnverifiedArchive ? { problem: error.message } : 'unreachable'
  } finally {
    clearTimeout(timer)
  }
}

/** Separates the TLS parameters of a URL from those that `pg` reads. */
function parse(url: string, env: NodeJS.ProcessEnv) {
  // `URL` cannot read an address without a host, such as that of a Unix socket.
  const [, address, query] = /^([^?]*)\??(.*)$/s.exec(url)!
  const parameters = new URLSearchParams(query)
  const values = ['ssl', 'sslmode', 'sslrootcert', 'sslcert', 'sslkey'].map(name => {
    const value = parameters.get(name) ?? env[`PG${name.toUpperCase()}`]
    parameters.delete(name)
    return value || undefined
  })
  const [local, remote] = [tlsOf(values, true), tlsOf(values, false)]
  return {
    connectionString: `${address}?${parameters}`,
    tlsFor: (host: string): Tls => (isLoopback(host) ? local : remote)
  }
}

function tlsOf([ssl, given, root, cert, key]: (string | undefined)[], isLocal: boolean): Tls {
  const isVerified = !isLocal || root === 'system'
  const mode = given ?? (isVerified ? 'verify-full' : ssl === 'true' ? 'require' : 'prefer')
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
  return { mode, options, isByDefault: given === undefined && !isLocal }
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
    if (`${answer}` === 'N' && tls.isByDefault)
      throw unverified(
        host,
        'it offers no TLS',
        'Turn TLS on in PostgreSQL, or accept plain text by adding `sslmode=disable`'
      )
    if (`${answer}` !== 'S') throw new Error(`the server refused TLS, with sslmode=${tls.mode}`)
    const identity: ConnectionOptions = {
      servername: isIP(host) ? '' : host,
      checkServerIdentity: (_, certificate) =>
        tls.mode === 'verify-full' ? checkServerIdentity(host, certificate) : undefined
    }
    return await secured(connect({ ...tls.options, ...identity, socket }), signal).catch(error => {
      if (!tls.isByDefault || signal.aborted) throw error
      throw unverified(
        host,
        reasonOf(error),
        'Add `sslrootcert=FILE` with the certificate of its CA, or accept any certificate by adding `sslmode=require`'
      )
    })
  } catch (error) {
    socket.destroy()
    throw error
  }
}

const unverified = (host: string, reason: string, remedy: string): Error =>
  new UnverifiedArchive(
    `the archive at ${host} cannot be verified: ${reason}. ${remedy} to its URL, after \`?\` or \`&\``
  )

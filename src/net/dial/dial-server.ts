import { once } from 'node:events'
import { connect as connectTcp, isIP, type Socket, type TcpNetConnectOpts } from 'node:net'
import { type ConnectionOptions, checkServerIdentity, connect as connectTls } from 'node:tls'
import type { HostPort } from '../address.ts'
import { dial } from './dial.ts'

/** The timeout that applies separately to the TCP and TLS handshakes. */
export const connectTimeoutMs = 5_000

/**
 * Connects to a public port, or to another system's server. Resolves when data can be sent. Rejects
 * like `dial`, or with the error of the TLS handshake.
 * @param tls the TLS options, or undefined for plain TCP. The server's certificate must be valid
 *   for the host.
 */
export async function dialServer(
  to: HostPort,
  tls:
    | Pick<ConnectionOptions, 'secureContext' | 'ALPNProtocols' | 'ca' | 'rejectUnauthorized'>
    | undefined,
  { lookup, ...tcp }: Pick<TcpNetConnectOpts, 'onread' | 'localAddress' | 'lookup'> = {},
  signal?: AbortSignal
): Promise<Socket> {
  const identity: ConnectionOptions = {
    servername: isIP(to.host) ? '' : to.host,
    checkServerIdentity: (_, certificate) => checkServerIdentity(to.host, certificate)
  }
  const connect = (at: HostPort): Socket =>
    tls ? connectTls({ ...at, ...tcp, ...tls, ...identity }) : connectTcp({ ...at, ...tcp })
  const socket = (
    await dial(to, { connect, timeoutMs: connectTimeoutMs, signal, lookup })
  ).setNoDelay()
  return tls === undefined ? socket : await secured(socket, signal)
}

/** Waits for the TLS handshake. Destroys the socket if it fails, times out or is aborted. */
export async function secured(socket: Socket, signal?: AbortSignal): Promise<Socket> {
  const timer = setTimeout(() => socket.destroy(new Error('timeout')), connectTimeoutMs)
  try {
    await once(socket, 'secureConnect', { signal })
    return socket
  } catch (error) {
    socket.destroy()
    throw error
  } finally {
    clearTimeout(timer)
  }
}

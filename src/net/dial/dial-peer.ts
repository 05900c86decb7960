import { once } from 'node:events'
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls'
import { type DialedAddress, parseAddress } from '../address.ts'
import type { Credential, KeyCredential } from '../tls/credential.ts'
import { detourProtocol, detourSuffix, dialOptions } from '../tls/tls-dial.ts'
import { closeOnError } from '../transports/socket-transport.ts'
import { dial } from './dial.ts'

export interface PeerDial {
  readonly credential: Credential | KeyCredential
  readonly to: DialedAddress
  /** The node that forwards the connection; undefined for a direct one. */
  readonly via?: DialedAddress | undefined
  /** The ALPN protocol. Defaults to the peer link protocol. */
  readonly protocol?: string | undefined
  /**
   * The TCP handshake timeout. The TLS handshake with a forwarding node is bounded only by
   * `signal`.
   */
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/**
 * Connects to the peer port of a node. Resolves when the TLS handshake with that node begins. A
 * detour tunnels this TLS connection through an outer connection to the forwarding node, which
 * therefore can neither read nor change it. Rejects like `dial`.
 */
export async function dialPeer(request: PeerDial): Promise<TLSSocket> {
  const { credential, to, via, protocol, timeoutMs, signal } = request
  const open = ({ address }: DialedAddress, options: ConnectionOptions) =>
    dial(parseAddress(address), {
      connect: at => connect({ ...at, ...options }),
      timeoutMs,
      signal
    })
  const endToEnd = {
    ...dialOptions(credential, 'peer', to.nodeId),
    ...(protocol !== undefined && { ALPNProtocols: [protocol] })
  }
  if (via === undefined) return await open(to, endToEnd)
  const tunnel = await open(via, {
    ...dialOptions(credential, 'peer', via.nodeId),
    ALPNProtocols: [detourProtocol],
    servername: to.nodeId + detourSuffix
  })
  tunnel.setNoDelay().on('error', closeOnError)
  try {
    await once(tunnel, 'secureConnect', { signal })
  } catch (error) {
    tunnel.destroy()
    throw error
  }
  return connect({ ...endToEnd, socket: tunnel }).once('close', () => tunnel.destroy())
}

import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls'
import { RingsetError } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import { parseAddress } from '../address.ts'
import { dialServer } from '../dial/dial-server.ts'
import { WriteTurn } from '../packet-stream.ts'
import { SocketTransport } from '../transports/socket-transport.ts'
import type { Transport } from '../transports/transport.ts'
import { turnEnd } from '../turn-end.ts'
import type { ClientTransports } from './client-connection.ts'

/** Error codes for certificates from CAs that Node.js does not trust. */
const untrusted = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE'
])
const authorityHint = ' (for a private CA, set NODE_EXTRA_CA_CERTS or the option `ca`)'

const sharedTurn = new WriteTurn(turnEnd)
/**
 * A read buffer shared by all sockets. Reading through a stream would allocate several times as
 * much memory.
 */
const readBuffer = Buffer.allocUnsafeSlow(64 * 1024)

let lastTrust: { readonly ca: string; readonly context: SecureContext } | undefined

/**
 * Returns a TLS context that trusts `ca` and the CAs of the process. The last context is cached,
 * because loading them takes about 100 ms.
 */
export function contextTrusting(ca: string | undefined): SecureContext | undefined {
  if (ca === undefined) return undefined
  if (lastTrust?.ca !== ca) {
    lastTrust = { ca, context: createSecureContext({ ca: [...getCACertificates('default'), ca] }) }
  }
  return lastTrust.context
}

/**
 * Connects clients in Node to `tcp://host:port` and `tls://host:port`.
 * @param ca PEM certificates of additional CAs to trust.
 * @param localAddress returns the source address of the next connection.
 */
export function gatewaySockets(ca?: string, localAddress?: () => string): ClientTransports {
  const secureContext = contextTrusting(ca)
  return {
    turn: sharedTurn,
    open: (address, signal) => open(address, secureContext, localAddress?.(), signal)
  }
}

async function open(
  address: string,
  secureContext: SecureContext | undefined,
  localAddress: string | undefined,
  signal: AbortSignal | undefined
): Promise<Transport> {
  const isTls = address.startsWith('tls://')
  const { host, port } = parseAddress(isTls ? address.slice('tls://'.length) : address)
  let transport: Transport | undefined
  const onread = {
    buffer: readBuffer,
    callback: (sizeBytes: number): boolean => {
      const owner = transport?.owner
      if (owner?.receivedLent) owner.receivedLent(readBuffer, sizeBytes)
      else owner?.received(platformBytes.copyOf(readBuffer, 0, sizeBytes))
      return true
    }
  }
  try {
    const tcp = { onread, ...(localAddress && { localAddress }) }
    const socket = await dialServer(
      { host, port },
      isTls ? { secureContext } : undefined,
      tcp,
      signal
    )
    transport = new SocketTransport(socket)
    return transport
  } catch (thrown) {
    const cause = thrown as NodeJS.ErrnoException
    const hint = untrusted.has(cause.code ?? '') ? authorityHint : ''
    const message = `cannot connect to ${address}: ${cause.message}${hint}`
    throw new RingsetError('UNREACHABLE', message, { address }, cause)
  }
}

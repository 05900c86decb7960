import { X509Certificate } from 'node:crypto'
import type { ConnectionOptions } from 'node:tls'
import { RingsetError } from '@ringset/base'
import { type Credential, identityOf, type KeyCredential } from './credential.ts'

/** The application protocols (ALPN, RFC 7301) of a node's ports. */
export const protocols = { peer: 'ringset', control: 'h2', relay: 'ringset-relay' } as const
export type PortKind = keyof typeof protocols
/** The protocol for a peer port connection that carries one client forwarded by another node. */
export const forwardProtocol = 'ringset-forward'
/**
 * With this protocol, a peer port forwards the connection to another node's peer port. The server
 * name (SNI) is the id of that node, followed by `detourSuffix`.
 */
export const detourProtocol = 'ringset-detour'
export const detourSuffix = '.detour.ringset.internal'
/** With this protocol, a client of a peer port first sends an API key and a line feed. */
export const keyProtocol = 'ringset-key'

/**
 * Returns the `tls.connect` options for a node's port. The server must present a node certificate
 * from a trusted CA. Its address is not verified: see ADR 90.
 *
 * @param nodeId the expected node id, or empty to accept any node.
 * @param role the expected role: `relay` if the server is a relay rather than a node.
 */
export function dialOptions(
  credential: Credential | KeyCredential,
  port: PortKind,
  nodeId: string,
  role: 'node' | 'relay' = 'node'
): ConnectionOptions {
  return {
    secureContext: credential.context,
    ALPNProtocols: ['apiKey' in credential ? keyProtocol : protocols[port]],
    // Set explicitly, because NODE_TLS_REJECT_UNAUTHORIZED=0 would change the default.
    rejectUnauthorized: true,
    checkServerIdentity: (_, { raw }) => {
      const peer = identityOf(new X509Certificate(raw))
      if (peer?.role !== role) {
        return new RingsetError('UNAUTHENTICATED', `its certificate does not belong to a ${role}`)
      }
      if (nodeId === '' || peer.name === nodeId) return undefined
      return new RingsetError('WRONG_NODE', `it is ${role} ${peer.name}, not ${nodeId}`)
    }
  }
}

/** OpenSSL errors raised when the server speaks another protocol. */
const otherProtocol = /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|NO_APPLICATION_PROTOCOL/
/** Certificate verification errors. */
const notTrusted = /^(CERT_|UNABLE_TO_|INVALID_(CA|PURPOSE)|PATH_LENGTH)|SELF_SIGNED/

/**
 * Explains why an outgoing TLS handshake failed. Returns undefined for network errors.
 * @param error the socket error.
 */
export function handshakeError(error: Error | null, port: PortKind): RingsetError | undefined {
  if (error === null || error instanceof RingsetError) return error ?? undefined
  const { code = '', message } = error as NodeJS.ErrnoException
  if (otherProtocol.test(code) || /wrong version number|no application protocol/.test(message)) {
    return new RingsetError('WRONG_PORT', `it is not the ${port} port of a node`, {}, error)
  }
  if (!notTrusted.test(code)) return undefined
  return new RingsetError('UNAUTHENTICATED', `its certificate ${distrustOf(code)}`, {}, error)
}

/** Returns BAD_FRAME if a connection closed because its data was modified in transit. */
export function recordError(error: NodeJS.ErrnoException | null): RingsetError | undefined {
  if (!error?.code?.startsWith('ERR_SSL_')) return undefined
  return new RingsetError('BAD_FRAME', `invalid TLS record (${error.code})`, {}, error)
}

/** Completes the sentence "the certificate …". @param code the OpenSSL error code. */
export function distrustOf(code: string): string {
  if (code === 'CERT_HAS_EXPIRED') return 'has expired'
  if (code === 'CERT_NOT_YET_VALID') return 'is not valid yet; check for clock skew'
  if (code === 'INVALID_PURPOSE') return 'is not valid for this purpose'
  return `is not from a trusted authority (${code})`
}

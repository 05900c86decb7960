import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSecureContext, type SecureContext } from 'node:tls'
import { RingsetError } from '@ringset/base'
import type { Confinement } from '@ringset/protocol/server'
import { keyExchangeGroups } from '../key-exchange.ts'

/**
 * The roles that a certificate can grant. `backend` may send requests to routers, `admin` may also
 * use the control ports, and `node` may also act as a node. `relay` may only forward client
 * connections.
 */
export const credentialRoles = ['node', 'admin', 'backend', 'relay'] as const
export type CredentialRole = (typeof credentialRoles)[number]

/**
 * A host name in the certificates of all nodes, for proxies that treat several nodes as one
 * upstream.
 */
export const nodeServerName = 'node.ringset.internal'

/** The subject of a certificate. Addresses are not part of it, so a node may move. */
export interface Identity {
  /** The organizational unit (OU). */
  readonly role: CredentialRole
  /** The common name (CN). For a node, this is its id. */
  readonly name: string
  /** Only for a `backend`. Without it, the back end may use the data of all users. */
  readonly confinement?: Confinement | undefined
}

/**
 * The OU of a confined back end, whose tenant is its O, and whose scopes are its DCs. A node that
 * does not know these limits does not know this OU either, and refuses the certificate.
 */
export const confinedUnit = 'confined-backend'

/** The authenticated peer of a link. An `instance` uses an API key, whose hash is its `name`. */
export type Principal = Identity | { readonly role: 'instance'; readonly name: string }

/** The credential that a handler instance uses instead of a certificate. */
export interface KeyCredential {
  readonly apiKey: string
  readonly authorities: readonly X509Certificate[]
  readonly context: SecureContext
}

/**
 * Combines an API key with the certificates of the trusted CAs. Throws BAD_CREDENTIAL.
 * @param source describes where `text` came from, for error messages.
 */
export function keyCredential(apiKey: string, text: string, source = 'the CA'): KeyCredential {
  try {
    const all = pemBlocks(text, 'CERTIFICATE').map(block => new X509Certificate(block))
    const authorities = all.filter(certificate => certificate.ca)
    if (authorities.length === 0) throw new Error('it contains no CA certificate')
    const context = createSecureContext({ ca: authorities.map(String), minVersion: 'TLSv1.3' })
    return { apiKey, authorities, context }
  } catch (cause) {
    const reason = (cause as Error).message
    throw new RingsetError('BAD_CREDENTIAL', `${source} is invalid: ${reason}`, { source }, cause)
  }
}

/** A certificate, its private key, and the CAs that its owner trusts. */
export interface Credential extends Identity {
  readonly certificate: X509Certificate
  /** The trusted CA that issued the certificate. */
  readonly issuer: X509Certificate
  readonly authorities: readonly X509Certificate[]
  /** When the certificate or its issuer expires, whichever is earlier, in Unix milliseconds. */
  readonly expiresAtMs: number
  readonly settings: TlsSettings
  readonly context: SecureContext
}

/** Options of `tls.createSecureContext`. */
interface TlsSettings {
  readonly cert: string
  readonly key: string
  readonly ca: string[]
  readonly minVersion: 'TLSv1.3'
}

/**
 * Parses PEM text with a private key, its certificate, and the certificates of the trusted CAs, in
 * any order. Throws BAD_CREDENTIAL.
 *
 * @param source describes where `text` came from, for error messages.
 */
export function parseCredential(text: string, source = 'the credential'): Credential {
  try {
    return parse(text)
  } catch (cause) {
    const reason = (cause as Error).message
    throw new RingsetError('BAD_CREDENTIAL', `${source} is invalid: ${reason}`, { source }, cause)
  }
}

function parse(text: string): Credential {
  const [key] = pemBlocks(text, 'PRIVATE KEY')
  if (key === undefined) throw new Error('it has no private key in PEM format')
  const all = pemBlocks(text, 'CERTIFICATE').map(block => new X509Certificate(block))
  const privateKey = createPrivateKey(key)
  const certificate = all.find(
    certificate => !certificate.ca && certificate.checkPrivateKey(privateKey)
  )
  if (certificate === undefined)
    throw new Error('it has no certificate that matches its private key')
  const identity = identityOf(certificate)
  if (identity === undefined) {
    throw new Error(
      'the certificate subject must have exactly one CN and one OU, and the OU must be one of ' +
        `${credentialRoles.join(', ')}`
    )
  }
  const authorities = all.filter(certificate => certificate.ca)
  const issuer = issuerOf(certificate, authorities)
  if (issuer === undefined) throw new Error("it does not include its issuer's certificate")
  const ca = authorities.map(String)
  const settings = {
    cert: String(certificate),
    key,
    ca,
    ecdhCurve: keyExchangeGroups,
    minVersion: 'TLSv1.3'
  } as const
  const expiresAtMs = Math.min(Date.parse(certificate.validTo), Date.parse(issuer.validTo))
  const context = createSecureContext(settings)
  return { ...identity, certificate, issuer, authorities, expiresAtMs, settings, context }
}

/** Returns the PEM blocks whose label ends with `label`, each with a trailing newline. */
export function pemBlocks(text: string, label: 'CERTIFICATE' | 'PRIVATE KEY'): string[] {
  const block = new RegExp(`-----BEGIN [A-Z ]*${label}-----[^-]+-----END [A-Z ]+-----`, 'g')
  return (text.match(block) ?? []).map(found => `${found}\n`)
}

/** Returns the certificate's role and name, or undefined if it is not a ringset credential. */
export function identityOf(certificate: X509Certificate): Identity | undefined {
  // An attribute that occurs more than once is returned as an array.
  const { OU: unit, CN: name, O: tenant = '', DC = [] } = certificate.toLegacyObject().subject ?? {}
  if (unit === confinedUnit && typeof name === 'string' && typeof tenant === 'string')
    return { role: 'backend', name, confinement: { tenant, scopes: [DC].flat() } }
  const role = credentialRoles.find(role => role === unit)
  return role === undefined || typeof name !== 'string' ? undefined : { role, name }
}

/** Returns the CA in `authorities` that signed the certificate, if any. */
export function issuerOf(
  certificate: X509Certificate,
  authorities: readonly X509Certificate[]
): X509Certificate | undefined {
  return authorities.find(
    authority => certificate.checkIssued(authority) && certificate.verify(authority.publicKey)
  )
}

/** Returns a CA's short id for logs and status output: a prefix of its SHA-256 fingerprint. */
export function authorityId({ fingerprint256 }: X509Certificate): string {
  return fingerprint256.replaceAll(':', '').slice(0, 12).toLowerCase()
}

/** Throws BAD_CREDENTIAL if no peer would accept the credential at this time. */
export function refuseExpired({ role, name, expiresAtMs }: Credential, nowMs: number): void {
  if (nowMs <= expiresAtMs) return
  const text = `the certificate of ${role} ${name} expired at ${new Date(expiresAtMs).toISOString()}`
  throw new RingsetError('BAD_CREDENTIAL', text)
}

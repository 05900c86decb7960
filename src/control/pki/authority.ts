/*
 * Creates keys and certificates. The library is slow to load, so other files import this one only
 * when they need it.
 */
import 'reflect-metadata'
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto'
import { isIP } from 'node:net'
import * as x509 from '@peculiar/x509'
import { confinedUnit, type Identity, nodeServerName } from '@ringset/net'

/** A certificate and its private key, in PEM format. */
export interface KeyPair {
  readonly certificate: string
  readonly key: string
}

export interface Subject extends Identity {
  /** Host names and addresses of a node. Only standard tools such as grpcurl compare them. */
  readonly hosts?: readonly string[]
}

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
const dayMs = 86_400_000
const authorityDays = 3_650

/** A new certificate authority, which cannot issue intermediate CAs. */
export async function createAuthority(): Promise<KeyPair> {
  const keys = await createKeys()
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...validity(authorityDays),
    // Add a random suffix, because two CAs that are trusted at the same time need different names.
    name: [{ CN: [`ringset CA ${randomBytes(4).toString('hex')}`] }],
    signingAlgorithm: algorithm,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey)
    ]
  })
  return pemOf(certificate, keys)
}

/**
 * A new key and its certificate. Only node and relay certificates are valid for server
 * authentication.
 */
export async function issueCertificate(
  authority: KeyPair,
  { role, name, hosts = [], confinement }: Subject,
  days: number
): Promise<KeyPair> {
  const issuer = new x509.X509Certificate(authority.certificate)
  const pkcs8 = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' })
  const keys = await createKeys()
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage
  const isServer = role === 'node' || role === 'relay'
  const names = [...new Set([name, nodeServerName, ...hosts])].map(value => ({
    type: isIP(value) === 0 ? ('dns' as const) : ('ip' as const),
    value
  }))
  const certificate = await x509.X509CertificateGenerator.create({
    ...validity(days),
    subject: [
      { OU: [confinement ? confinedUnit : role] },
      { CN: [name] },
      ...(confinement?.tenant ? [{ O: [confinement.tenant] }] : []),
      ...(confinement?.scopes ?? []).map(scope => ({ DC: [scope] }))
    ],
    issuer: issuer.subjectName,
    signingAlgorithm: algorithm,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', pkcs8, algorithm, false, ['sign']),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(isServer ? [serverAuth, clientAuth] : [clientAuth]),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...(role === 'node' ? [new x509.SubjectAlternativeNameExtension(names)] : [])
    ]
  })
  return pemOf(certificate, keys)
}

function createKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])
}

/** A certificate's validity period. It is backdated by a day, to tolerate slow clocks. */
function validity(days: number): { notBefore: Date; notAfter: Date } {
  const nowMs = Date.now()
  return { notBefore: new Date(nowMs - dayMs), notAfter: new Date(nowMs + days * dayMs) }
}

function pemOf(certificate: x509.X509Certificate, keys: webcrypto.CryptoKeyPair): KeyPair {
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' })
  return { certificate: `${certificate.toString('pem').trim()}\n`, key: String(key) }
}

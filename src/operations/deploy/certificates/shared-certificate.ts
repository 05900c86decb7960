/*
 * Let's Encrypt issues five certificates a week for the same names, so one machine renews, and the
 * others copy its certificate from its public port. No key has to travel: each machine derives it
 * from the ACME account's key, which they share, and from the month of the order. A server that
 * completes a handshake with that key is therefore a machine of this deployment.
 */

import {
  createECDH,
  createPrivateKey,
  hkdfSync,
  type KeyObject,
  X509Certificate
} from 'node:crypto'
import { connect, type DetailedPeerCertificate } from 'node:tls'
import { dial, secured } from '@ringset/net'

const periodMs = 30 * 86_400_000
const timeoutMs = 5_000

/** The key of a certificate that is ordered at this time. */
export function sharedKey(accountKey: string, atMs: number): KeyObject {
  const purpose = `ringset certificate key ${Math.floor(atMs / periodMs)}`
  const secret = Buffer.from(hkdfSync('sha256', accountKey.trim(), '', purpose, 32))
  // Clear the top bit, so that the number is below the order of the curve.
  secret[0]! &= 0x7f
  const curve = createECDH('prime256v1')
  curve.setPrivateKey(secret)
  const point = curve.getPublicKey()
  const [d, x, y] = [secret, point.subarray(1, 33), point.subarray(33)].map(bytes =>
    bytes.toString('base64url')
  )
  return createPrivateKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', d: d!, x: x!, y: y! } })
}

export const pemOf = (key: KeyObject): string => `${key.export({ type: 'pkcs8', format: 'pem' })}`

/** The chain that another machine serves, followed by its key. Undefined if that is not shared. */
export async function certificateAt(
  { host, port }: { readonly host: string; readonly port: number },
  name: string,
  accountKey: string
): Promise<string | undefined> {
  const socket = await dial(
    { host, port },
    {
      connect: at => connect({ ...at, servername: name, rejectUnauthorized: false }),
      timeoutMs
    }
  )
  await secured(socket)
  const chain: X509Certificate[] = []
  let one: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true)
  socket.destroy()
  for (; one?.raw !== undefined; one = one.issuerCertificate) {
    // A root is its own issuer. Node adds it from its own store, and clients have it.
    if (one.issuerCertificate === one && chain.length > 0) break
    chain.push(new X509Certificate(one.raw))
  }
  const fromMs = Date.parse(chain[0]!.validFrom)
  // A CA dates a certificate back by up to a day.
  const keys = [-periodMs, 0, periodMs].map(offsetMs => sharedKey(accountKey, fromMs + offsetMs))
  const key = keys.find(candidate => chain[0]!.checkPrivateKey(candidate))
  return key && chain.join('') + pemOf(key)
}

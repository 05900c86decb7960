import { isIP } from 'node:net'
import { RingsetError } from '@ringset/base'
import type { Passkey } from '@ringset/protocol/records'
import type { AuthenticationResponseJSON, RegistrationResponseJSON } from '@simplewebauthn/server'

/** EdDSA, ES256 and RS256. */
const algorithms = [-8, -7, -257]
/** The maximum combined length of the id and public key, so that they fit in a record. */
const passkeyLengthMax = 3_000

/** Loaded on demand, because the library is large and many clusters do not use passkeys. */
const library = () => import('@simplewebauthn/server')

/** The id of the relying party, or undefined for a page on which browsers refuse passkeys. */
function partyOf(origin: string): string | undefined {
  if (origin.length > 300 || !URL.canParse(origin)) return undefined
  const { hostname, protocol } = new URL(origin)
  const isSecure = protocol === 'https:' || hostname === 'localhost'
  return isSecure && !isIP(hostname) && !hostname.startsWith('[') ? hostname : undefined
}

/** The arguments of `navigator.credentials`, in WebAuthn's JSON format. */
export function passkeyOptions(
  uid: string,
  origin: string,
  challenge: string,
  passkeys: readonly Passkey[]
) {
  const rpId = partyOf(origin)
  if (rpId === undefined) return {}
  const type = 'public-key'
  const own = passkeys.filter(passkey => passkey.origin === origin).map(({ id }) => ({ id, type }))
  // User verification is not needed, because the password is the other factor.
  const userVerification = 'discouraged'
  return {
    passkeyCreation: {
      challenge,
      rp: { id: rpId, name: rpId },
      // Use a random handle, because it must not identify the user (WebAuthn, 14.6.1).
      user: { id: challenge, name: uid, displayName: uid },
      pubKeyCredParams: algorithms.map(alg => ({ alg, type })),
      excludeCredentials: own,
      authenticatorSelection: { residentKey: 'preferred', userVerification }
    },
    ...(own.length > 0 && {
      passkeyRequest: { challenge, rpId, allowCredentials: own, userVerification }
    })
  }
}

/** Rejects with SECOND_FACTOR_REFUSED. */
export async function verifyNewPasskey(
  given: object,
  origin: string,
  challenge: string
): Promise<Passkey> {
  const { verifyRegistrationResponse } = await library()
  const { decodeAttestationObject } = await import('@simplewebauthn/server/helpers')
  try {
    const response = given as RegistrationResponseJSON
    const bytes = Uint8Array.from(Buffer.from(response.response.attestationObject, 'base64url'))
    const attestation = decodeAttestationObject(bytes)
    // Refuse attestation certificates. None were requested, and the library would fetch the
    // revocation lists that they reference.
    if (
      !['none', 'packed'].includes(attestation.get('fmt')) ||
      attestation.get('attStmt').get('x5c')
    ) {
      throw new Error('passkey attestation is not supported')
    }
    const { registrationInfo } = await verifyRegistrationResponse({
      ...expected(origin, challenge),
      response,
      supportedAlgorithmIDs: algorithms
    })
    if (registrationInfo === undefined) throw new Error('the signature is invalid')
    const { id, counter, publicKey: key } = registrationInfo.credential
    const publicKey = Buffer.from(key).toString('base64url')
    if (id.length + publicKey.length > passkeyLengthMax) throw new Error('the passkey is too large')
    return { id, publicKey, counter, origin }
  } catch (cause) {
    throw new RingsetError('SECOND_FACTOR_REFUSED', undefined, {}, cause)
  }
}

/** Resolves with the passkey and its new counter. Rejects with SECOND_FACTOR_REFUSED. */
export async function verifyPasskey(
  given: object,
  passkey: Passkey | undefined,
  challenge: string
): Promise<Passkey> {
  const { verifyAuthenticationResponse } = await library()
  try {
    if (passkey === undefined) throw new Error('the passkey is unknown')
    const publicKey = Uint8Array.from(Buffer.from(passkey.publicKey, 'base64url'))
    const { verified, authenticationInfo } = await verifyAuthenticationResponse({
      ...expected(passkey.origin, challenge),
      response: given as AuthenticationResponseJSON,
      credential: { ...passkey, publicKey }
    })
    if (!verified) throw new Error('the signature is invalid')
    return { ...passkey, counter: authenticationInfo.newCounter }
  } catch (cause) {
    throw new RingsetError('SECOND_FACTOR_REFUSED', undefined, {}, cause)
  }
}

function expected(expectedOrigin: string, expectedChallenge: string) {
  const expectedRPID = partyOf(expectedOrigin)
  if (expectedRPID === undefined) throw new Error('passkeys need HTTPS and a host name')
  return { expectedOrigin, expectedChallenge, expectedRPID, requireUserVerification: false }
}

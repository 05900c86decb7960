import { createPublicKey, type KeyObject } from 'node:crypto'
import { type Clock, errorBlaming, RingsetError } from '@ringset/base'
import { type ClusterConfig, readKeyFile } from '@ringset/control/config'
import { outboundFetch } from '@ringset/net/http'
import { createRemoteJWKSet, customFetch, errors, type JWTPayload, jwtVerify } from 'jose'
import { readSecretFile } from './secret-file.ts'
import { userClaims, type VerifyUser } from './user-verifier.ts'
import { checkVisibleUid } from './visible-uid.ts'

type JwtSettings = ClusterConfig['entry']['jwt']

const secretAlgorithms = ['HS256', 'HS384', 'HS512']
const keyAlgorithms = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
  'Ed25519'
]
/** The allowed clock skew between the issuer and this machine. */
const clockToleranceSeconds = 30
const jwksTimeoutMs = 5_000

/** Accepts only JWTs that have an expiry. The uid is one of their claims. */
export function jwtVerifier(settings: JwtSettings, clock: Clock): VerifyUser {
  const verify = signatureVerifier(settings)
  const { jwksUrl, issuer, audience, uidClaim } = settings
  return async ({ credential = '' }) => {
    const claims = await verify(credential, {
      ...(issuer === undefined ? {} : { issuer }),
      ...(audience === undefined ? {} : { audience }),
      requiredClaims: ['exp', uidClaim],
      clockTolerance: clockToleranceSeconds,
      currentDate: new Date(clock.wallMs())
    }).catch(error => {
      throw refusalOf(error, jwksUrl !== undefined)
    })
    const uid = claims[uidClaim]
    checkVisibleUid(uid, `the claim "${uidClaim}" of the JWT`)
    // A JWT whose issue time is missing or in the future would survive a sign-out.
    const issuedAtMs = Math.max(0, (claims.iat ?? 0) * 1_000)
    if (issuedAtMs > clock.wallMs() + clockToleranceSeconds * 1_000) {
      throw new RingsetError('SIGN_IN_REFUSED', undefined, {}, new Error('"iat" is in the future'))
    }
    return { uid, claims: userClaims(claims), issuedAtMs, untilMs: claims.exp! * 1_000 }
  }
}

type Options = NonNullable<Parameters<typeof jwtVerify>[2]>

/**
 * The permitted algorithms depend on the key: a public key must not be usable as a shared secret.
 */
function signatureVerifier({ jwksUrl, publicKeyFile, secretFile }: JwtSettings) {
  const verifyWith = (
    key: KeyObject | Uint8Array | ReturnType<typeof createRemoteJWKSet>,
    algorithms: string[]
  ) => {
    return async (jwt: string, options: Options): Promise<JWTPayload> => {
      const { payload } = await jwtVerify(jwt, key, { ...options, algorithms })
      return payload
    }
  }
  if (secretFile !== undefined) return verifyWith(readSecretFile(secretFile), secretAlgorithms)
  if (publicKeyFile !== undefined) return verifyWith(publicKeyOf(publicKeyFile), keyAlgorithms)
  const keys = createRemoteJWKSet(new URL(jwksUrl!), {
    timeoutDuration: jwksTimeoutMs,
    [customFetch]: outboundFetch
  })
  return verifyWith(keys, keyAlgorithms)
}

function publicKeyOf(path: string): KeyObject {
  const pem = readKeyFile(path)
  try {
    return createPublicKey(pem)
  } catch (error) {
    throw new RingsetError('CONFIG_INVALID', `${path} has no public key`, { file: path }, error)
  }
}

/** Errors caused by the provider rather than by the JWT. */
const providerFaults = ['ERR_JOSE_GENERIC', 'ERR_JWKS_INVALID', 'ERR_JWKS_TIMEOUT']

/** The reason for a refusal is not revealed, except that the JWT was valid and has expired. */
function refusalOf(error: unknown, remote: boolean): RingsetError {
  if (error instanceof errors.JWTExpired) {
    return new RingsetError('TOKEN_EXPIRED', 'the JWT has expired')
  }
  const known = error instanceof errors.JOSEError && !providerFaults.includes(error.code)
  if (known || !remote) return new RingsetError('SIGN_IN_REFUSED', undefined, {}, error)
  const text = "the identity provider's public keys could not be read"
  return errorBlaming('sign-in-service', 'UNREACHABLE', text, error)
}

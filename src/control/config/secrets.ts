import { createHmac } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import { fileText } from '@ringset/base/input'
import { dataFolder } from './data-folder.ts'
import { bytesUpTo } from './text-of.ts'

/** The secrets that operator tools need. */
export interface Secrets {
  /** The 32 bytes that sign connect tokens. */
  readonly secret: Buffer
  /** The CLI credential, as PEM text. It also works for a LogicClient. */
  readonly credential: string
}

/**
 * A key that can be rotated online. `next` and `previous` are accepted, but only `current` signs.
 */
export interface Rotating<T> {
  readonly current: T
  readonly next?: T | undefined
  readonly previous?: T | undefined
}

/** The content of the `secret` file. */
export interface ClusterSecret extends Rotating<Buffer> {
  /** When `previous` was replaced. Milliseconds since 1970. */
  readonly switchedAtMs?: number | undefined
}

const fileBytesMax = 64 * 1024

/** All accepted keys; the first one is in use. */
export function acceptedKeys<T>({ current, next, previous }: Rotating<T>): T[] {
  return [current, next, previous].filter(key => key !== undefined)
}

/** Reads the secrets of a data directory. Throws SECRET_MISSING and CONFIG_INVALID. */
export function readSecrets(directory: string): Secrets {
  const { secretFile, credentialFile } = dataFolder(directory)
  return { secret: readSecret(secretFile).current, credential: readCredential(credentialFile) }
}

/** The text of a file with a credential or a key. Throws SECRET_MISSING and CONFIG_INVALID. */
export function readCredential(path: string): string {
  let bytes: Buffer | undefined
  try {
    bytes = bytesUpTo(path, fileBytesMax)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new RingsetError('SECRET_MISSING', `${path} cannot be read (${code})`, { path }, error)
  }
  if (bytes !== undefined) return fileText(bytes, path)
  throw new RingsetError('CONFIG_INVALID', `${path} exceeds ${fileBytesMax} bytes`, { path })
}

/** Throws SECRET_MISSING and CONFIG_INVALID. */
export function readSecret(path: string): ClusterSecret {
  return parseSecret(readCredential(path), path)
}

/** Identifies a secret without revealing it. */
export function secretFingerprint(secret: Buffer): string {
  return createHmac('sha256', secret).update('ringset fingerprint').digest('hex').slice(0, 16)
}

const secretLines =
  /^([0-9a-f]{64})(?:\s+next ([0-9a-f]{64})|\s+previous ([0-9a-f]{64}) (\d{1,15}))?$/

/** Throws CONFIG_INVALID. @param path the file name to use in error messages. */
export function parseSecret(text: string, path: string): ClusterSecret {
  const [, current, next, previous, switchedAtMs] = secretLines.exec(text.trim()) ?? []
  if (current === undefined) {
    throw new RingsetError('CONFIG_INVALID', `${path} must contain 64 hex digits`, { path })
  }
  const bytes = (hex: string) => Buffer.from(hex, 'hex')
  return {
    current: bytes(current),
    ...(next && { next: bytes(next) }),
    ...(previous && { previous: bytes(previous), switchedAtMs: Number(switchedAtMs) })
  }
}

/** The reverse of `parseSecret`. */
export function secretText({ current, next, previous, switchedAtMs }: ClusterSecret): string {
  const lines = [current.toString('hex')]
  if (next) lines.push(`next ${next.toString('hex')}`)
  if (previous) lines.push(`previous ${previous.toString('hex')} ${switchedAtMs}`)
  return `${lines.join('\n')}\n`
}

/** Reads a file and trims surrounding whitespace. Throws CONFIG_INVALID. */
export function readKeyFile(path: string): string {
  let bytes: Buffer
  try {
    bytes = readFileSync(path)
  } catch (error) {
    const text = `${path} cannot be read (${(error as NodeJS.ErrnoException).code})`
    const remedy = 'Check the path of the file, and its permissions.'
    throw new RingsetError('CONFIG_INVALID', text, { file: path, remedy }, error)
  }
  return fileText(bytes, path).trim()
}

/**
 * Returns the URL of an external system. The URL may be kept in a separate file, because it can
 * contain a password.
 */
export function addressOf(source: {
  readonly url?: string | undefined
  readonly urlFile?: string | undefined
}): string {
  return source.url ?? readKeyFile(source.urlFile!)
}

/** Parses a file with one `whsec_` secret per line. Throws CONFIG_INVALID. */
export function parseWebhookSecrets(text: string, path: string): Buffer[] {
  return text
    .trim()
    .split(/\s+/)
    .map(line => {
      const secret = Buffer.from(/^whsec_([A-Za-z0-9+/]+=*)$/.exec(line)?.[1] ?? '', 'base64')
      if (secret.length >= 24 && secret.length <= 64) return secret
      const problem = `each line of ${path} must be whsec_ followed by 24 to 64 bytes in Base64`
      throw new RingsetError('CONFIG_INVALID', problem, { file: path })
    })
}

/** The headers of a request that is signed according to the Standard Webhooks specification. */
export function webhookHeaders(
  secrets: readonly Buffer[],
  id: string,
  body: Buffer
): Record<string, string> {
  const seconds = Math.floor(Date.now() / 1_000)
  const signatures = secrets.map(secret => {
    const hmac = createHmac('sha256', secret).update(`${id}.${seconds}.`).update(body)
    return `v1,${hmac.digest('base64')}`
  })
  return {
    'content-type': 'application/json',
    'webhook-id': id,
    'webhook-timestamp': `${seconds}`,
    'webhook-signature': signatures.join(' ')
  }
}

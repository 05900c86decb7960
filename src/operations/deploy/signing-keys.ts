/*
 * Anyone can encrypt to a recovery key, so encryption does not show who made a backup. Each
 * recovery key therefore has a *signing key*, which is derived from its private half with HKDF
 * (RFC 5869). The servers hold only the signing key: they can sign backups, but not decrypt them.
 * A restore derives the same key again, and so needs nothing but the recovery key.
 */

import { hkdfSync } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { editedTextOf, textOf } from '@ringset/control/machine'
import { pathsOf, write } from './deploy-folder.ts'

export interface SigningKey {
  /** The public half of the recovery key. */
  readonly recipient: string
  /** An HMAC-SHA-256 key. */
  readonly secret: Buffer
  /** When a break-in restore replaced the recovery key. The intruder may have this signing key. */
  readonly retiredAtMs?: number | undefined
}

/** The file name in the `pki` directory. Each line has a recipient and its key in hex. */
export const signingKeysName = 'backup-signing.key'

export const signingKeysFile = (directory: string): string =>
  join(dataFolder(directory).pkiFolder, signingKeysName)

/**
 * The private keys in a recovery key file, except those that are commented out. Password managers
 * and mail programs join, wrap, indent and quote lines, so a key is found by its form.
 */
export const identitiesIn = (text: string): string[] =>
  (text.match(/(?<!#[ \t]{0,80})AGE-SECRET-KEY-(?:PQ-)?1(?:[\s>]*[a-z0-9]){58}/gi) ?? []).map(key =>
    key.replace(/[\s>]/g, '').toUpperCase()
  )

/** The comment lines with which a recovery key file marks other keys as retired. */
export const retirementLines = (recipients: readonly string[], atMs: number): string =>
  [...new Set(recipients)]
    .map(one => `# retired: ${one} ${new Date(atMs).toISOString()}\n`)
    .join('')

/** Derives the signing keys from the text of recovery key files. Throws BACKUP_KEY_MISSING. */
export async function deriveSigningKeys(text = ''): Promise<SigningKey[]> {
  const retirements = [...text.matchAll(/# retired:[\s>]+(\w+)[\s>]+([\w:.+-]*)/gi)]
  const keys: SigningKey[] = []
  for (const identity of identitiesIn(text)) {
    const { identityToRecipient } = await import('age-encryption')
    const recipient = await identityToRecipient(identity).catch(() => {
      throw new RingsetError('BACKUP_KEY_MISSING', 'the recovery key is malformed')
    })
    const secret = Buffer.from(hkdfSync('sha256', identity, '', 'ringset backup signing key', 32))
    const times = retirements.flatMap(([, of, at]) =>
      of!.toLowerCase() === recipient ? Date.parse(at!.toUpperCase()) || 0 : []
    )
    keys.push({ recipient, secret, retiredAtMs: times.length > 0 ? Math.min(...times) : undefined })
  }
  return keys
}

/** The signing keys that are installed in a folder with a cluster's secrets. */
export function installedSigningKeys(directory: string): SigningKey[] {
  const lines = (textOf(signingKeysFile(directory)) ?? '').matchAll(/^(\w+) ([0-9a-f]{64})\s*$/gm)
  return [...lines].map(([, recipient, hex]) => ({
    recipient: recipient!,
    secret: Buffer.from(hex!, 'hex')
  }))
}

/**
 * The available signing key of each recipient: from `given`, from the folder's recovery key, or
 * else the installed one.
 */
async function signingKeysFor(
  directory: string,
  recipients: readonly string[],
  given: readonly SigningKey[] = []
): Promise<SigningKey[]> {
  const derived = await deriveSigningKeys(editedTextOf(pathsOf(directory).recoveryKey))
  const all = [...given, ...derived, ...installedSigningKeys(directory)]
  return recipients.flatMap(recipient => {
    const secret = all.find(key => key.recipient === recipient)?.secret
    return secret ? { recipient, secret } : []
  })
}

/** Installs the result of `signingKeysFor`, and removes all other keys. Returns the file's text. */
export async function installSigningKeys(
  directory: string,
  recipients: readonly string[],
  given: readonly SigningKey[] = []
): Promise<string> {
  const keys = await signingKeysFor(directory, recipients, given)
  const text = keys
    .map(({ recipient, secret }) => `${recipient} ${secret.toString('hex')}\n`)
    .join('')
  const file = signingKeysFile(directory)
  if (text === '') rmSync(file, { force: true })
  else if (text !== textOf(file)) write(file, text)
  return text
}

/** What to tell the operator if a recipient has no signing key. Otherwise undefined. */
export function unsignedAdvice(recipients: readonly string[], keys: readonly SigningKey[]) {
  const lacking = recipients.filter(one => !keys.some(({ recipient }) => recipient === one))
  if (lacking.length === 0) return undefined
  return {
    text: `backups are not signed for the recovery key ${lacking.join(', ')}, so a restore cannot tell them from forged ones`,
    remedy:
      'run `ringset backup signing-key RECOVERY_KEY_FILE`; see docs/operate/backup.md#signatures'
  }
}

import { readFileSync } from 'node:fs'
import { RingsetError } from '../../base/errors.ts'

const minBytes = 32

/** The text of a file without surrounding blanks. Throws CONFIG_INVALID. */
export function readKeyFile(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim()
  } catch (error) {
    throw new RingsetError('CONFIG_INVALID', `${path} cannot be read`, { file: path }, error)
  }
}

/** Throws CONFIG_INVALID, also for a secret that could be guessed. */
export function readSecretFile(path: string): Buffer {
  const secret = Buffer.from(readKeyFile(path), 'utf8')
  if (secret.length >= minBytes) return secret
  const text = `${path} has a secret of ${secret.length} bytes, at least ${minBytes} are needed`
  throw new RingsetError('CONFIG_INVALID', text, { file: path })
}

import { RingsetError } from '@ringset/base'
import { readKeyFile } from '@ringset/control/config'

const minBytes = 32

/** Throws CONFIG_INVALID, including for a guessable secret. */
export function readSecretFile(path: string): Buffer {
  const secret = Buffer.from(readKeyFile(path), 'utf8')
  if (secret.length >= minBytes) return secret
  const text = `${path} has a secret of ${secret.length} bytes, but at least ${minBytes} are required`
  throw new RingsetError('CONFIG_INVALID', text, { file: path })
}

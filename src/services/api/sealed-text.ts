import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'

const cipherName = 'aes-256-gcm'
const nonceBytes = 12
const authTagLength = 16

/** What a sealed text is for. It opens only for the same purpose and subject. */
export interface Seal {
  /** The accepted cluster secrets. The first one seals. */
  readonly secrets: readonly Buffer[]
  readonly purpose: string
  readonly subject: string
}

const keyOf = (secret: Buffer, purpose: string): Buffer =>
  createHmac('sha256', secret).update(`ringset ${purpose}`).digest()

/** Encrypts and authenticates a text, as Base64url. */
export function sealText({ secrets, purpose, subject }: Seal, text: string): string {
  const nonce = randomBytes(nonceBytes)
  const cipher = createCipheriv(cipherName, keyOf(secrets[0]!, purpose), nonce)
  cipher.setAAD(Buffer.from(subject))
  const parts = [nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()]
  return Buffer.concat(parts).toString('base64url')
}

/** The inverse of `sealText`; undefined if none of the secrets has sealed this text. */
export function openText({ secrets, purpose, subject }: Seal, sealed: string): string | undefined {
  const bytes = Buffer.from(sealed, 'base64url')
  for (const secret of secrets) {
    try {
      const nonce = bytes.subarray(0, nonceBytes)
      const cipher = createDecipheriv(cipherName, keyOf(secret, purpose), nonce, { authTagLength })
      cipher.setAAD(Buffer.from(subject)).setAuthTag(bytes.subarray(-authTagLength))
      const text = [cipher.update(bytes.subarray(nonceBytes, -authTagLength)), cipher.final()]
      return Buffer.concat(text).toString()
    } catch {
      // Try the next secret, which may match during a rotation.
    }
  }
  return undefined
}

import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import type { ApiPorts } from './method.ts'

const cipherName = 'aes-256-gcm'
const nonceBytes = 12
const authTagLength = 16

const keyOf = (secret: Buffer): Buffer =>
  createHmac('sha256', secret).update('ringset page token').digest()

/**
 * Encrypts a page cursor, because it can name a conversation outside the caller's tenant.
 * @param list identifies the list. `pageCursorOf` accepts the token only for the same list.
 */
export function pageTokenOf({ tokenKeys }: ApiPorts, position: string, list = ''): string {
  const nonce = randomBytes(nonceBytes)
  const cipher = createCipheriv(cipherName, keyOf(tokenKeys.value[0]!), nonce).setAAD(
    Buffer.from(list)
  )
  const text = [cipher.update(position), cipher.final()]
  return Buffer.concat([nonce, ...text, cipher.getAuthTag()]).toString('base64url')
}

/**
 * Reads the page of `list` that the token names, and replaces its cursor `next` by the token of the
 * following page. Rejects with BAD_REQUEST.
 */
export async function listPage<Page extends { readonly next?: string | undefined }>(
  ports: ApiPorts,
  list: string,
  token: string | undefined,
  read: (after: string | undefined) => Promise<Page>
) {
  const { next, ...page } = await read(pageCursorOf(ports, token, list) || undefined)
  return { ...page, nextPageToken: next && pageTokenOf(ports, next, list) }
}

/** Decrypts a token's page cursor. Returns an empty string without a token. Throws BAD_REQUEST. */
export function pageCursorOf(
  { tokenKeys }: ApiPorts,
  token: string | undefined,
  list = ''
): string {
  if (!token) return ''
  const bytes = Buffer.from(token, 'base64url')
  for (const secret of tokenKeys.value) {
    try {
      const nonce = bytes.subarray(0, nonceBytes)
      const cipher = createDecipheriv(cipherName, keyOf(secret), nonce, { authTagLength })
      cipher.setAAD(Buffer.from(list)).setAuthTag(bytes.subarray(-authTagLength))
      const text = [cipher.update(bytes.subarray(nonceBytes, -authTagLength)), cipher.final()]
      return Buffer.concat(text).toString()
    } catch {
      // Try the next secret, which may match during a rotation.
    }
  }
  throw new RingsetError('BAD_REQUEST', 'pageToken must come from a previous response')
}

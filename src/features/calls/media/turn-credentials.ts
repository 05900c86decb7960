import { createHmac } from 'node:crypto'
import { type ClusterConfig, readKeyFile } from '@ringset/control/config'
import type { IceServer } from '@ringset/protocol/features'

/** How long a credential can create allocations. It must exceed the clock skew. */
const credentialMs = 600_000

/**
 * Generates credentials for coturn's `use-auth-secret` mode. The returned function throws
 * CONFIG_INVALID.
 */
export function turnCredentials({ urls, secretFile }: ClusterConfig['calls']['turn']) {
  let secret: string | undefined
  return (uid: string, wallMs: number): IceServer[] => {
    if (urls.length === 0) return []
    secret ??= readKeyFile(secretFile!)
    // Use a pseudonym, because TURN sends the user name unencrypted.
    const user = createHmac('sha256', secret).update(uid).digest('hex').slice(0, 16)
    const username = `${Math.ceil((wallMs + credentialMs) / 1_000)}:${user}`
    return [
      {
        urls: [...urls],
        username,
        credential: createHmac('sha1', secret).update(username).digest('base64')
      }
    ]
  }
}

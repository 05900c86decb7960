import { randomBytes } from 'node:crypto'
import type { ClusterConfig } from '@ringset/control/config'
import { type Credentials, Onboarding, type TokenSource } from '@ringset/sdk/internal/client'

export interface SignInOptions {
  readonly config: ClusterConfig
  /** URLs of entry points; may be empty. */
  readonly entries: readonly string[]
  token(uid: string): TokenSource
  /** Creates a built-in account, and resolves with the code of its invitation. */
  invite(uid: string): Promise<string>
}

/**
 * Selects the sign-in method. Test users have no second factor, and no account at another system.
 * If either is required, they use a token instead.
 */
export function proofOf({ entry }: ClusterConfig): 'name' | 'password' | 'token' {
  if (entry.signIn === 'demo') return 'name'
  const needsFactor = !['optional', 'administrators'].includes(entry.accounts.secondFactor)
  return entry.signIn === 'accounts' && !needsFactor ? 'password' : 'token'
}

/** Returns a user's sign-in credentials. Creates an account if the cluster needs one. */
export async function credentialsFor(uid: string, options: SignInOptions): Promise<Credentials> {
  const { config, entries, token, invite } = options
  const proof = proofOf(config)
  if (proof === 'name') return { user: uid }
  if (proof === 'token') return { uid, token: token(uid) }
  const length = Math.max(32, config.entry.accounts.passwordMinLength)
  const password = randomBytes(length).toString('base64url').slice(0, length)
  await new Onboarding(entries).accept(await invite(uid), password, { timeoutMs: 60_000 })
  return { user: uid, password }
}

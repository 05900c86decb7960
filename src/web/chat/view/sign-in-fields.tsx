import type { SignInOffer } from '../model/account.ts'
import { lastUser } from '../model/remembered.ts'

/** What the entry point needs to verify a user. */
export function SignInFields({ method }: { readonly method: SignInOffer['method'] | undefined }) {
  if (method === 'token') {
    return (
      <label>
        Access token
        <input name="credential" type="password" required autofocus autocomplete="off" />
      </label>
    )
  }
  return (
    <>
      <label>
        Name
        <input
          name="user"
          required
          autofocus
          autocomplete="username"
          autocapitalize="none"
          spellcheck={false}
          defaultValue={lastUser() ?? ''}
        />
      </label>
      {method === 'password' && (
        <label>
          Password
          <input name="password" type="password" required autocomplete="current-password" />
        </label>
      )}
    </>
  )
}

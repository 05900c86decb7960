import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { RingsetError } from 'ringset/client'
import type { Account, Proof, SignInOffer } from '../model/account.ts'
import { claimOf } from '../model/claim-of.ts'
import { explanation } from '../model/explanation.ts'
import { lastUser } from '../model/remembered.ts'
import { Rings } from './icons.tsx'

interface SignInProps {
  readonly account: Account
  readonly hasExpired: boolean | undefined
}

const offerRetryMs = 2_000

export function SignIn({ account, hasExpired = false }: SignInProps) {
  const offer = useSignal<SignInOffer | undefined>(undefined)
  const problem = useSignal(hasExpired ? 'You have been signed out. Please sign in again.' : '')
  const isUnreachable = useSignal(false)
  const busy = useSignal(false)
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined
    const findOffer = async (): Promise<void> => {
      try {
        offer.value = await account.offer()
        isUnreachable.value = false
      } catch {
        isUnreachable.value = true
        timer = setTimeout(findOffer, offerRetryMs)
      }
    }
    void findOffer()
    return () => clearTimeout(timer)
  }, [])
  const method = offer.value?.method
  const onSubmit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const form = event.currentTarget as HTMLFormElement
    busy.value = true
    problem.value = ''
    try {
      await account.signIn(proofOf(new FormData(form), offer.value))
    } catch (error) {
      const isRefused = error instanceof RingsetError && error.code === 'SIGN_IN_REFUSED'
      problem.value =
        isRefused && method === 'token'
          ? 'This token is not valid, or it has expired.'
          : explanation(error)
      const field =
        form.querySelector<HTMLInputElement>('[type=password]') ?? form.querySelector('input')
      field?.focus()
      field?.select()
    }
    busy.value = false
  }
  return (
    <main class="sign-in">
      <form onSubmit={onSubmit}>
        <Rings />
        <h1>ringset</h1>
        {method === 'none' ? (
          <p>People sign in to this server with another application.</p>
        ) : (
          <>
            <SignInFields method={method} />
            <button type="submit" class="primary" disabled={busy.value || method === undefined}>
              {busy.value ? 'Signing in…' : 'Sign in'}
            </button>
          </>
        )}
        <p class="problem" role="alert">
          {isUnreachable.value ? 'The server does not respond. Trying again…' : problem}
        </p>
        {method === 'demo' && (
          <p class="hint">
            This is a demo: any name works. Open a second window with another name to chat.
          </p>
        )}
      </form>
    </main>
  )
}

/** Throws BAD_UID for an empty name, and SIGN_IN_REFUSED for a token without a user. */
function proofOf(form: FormData, offer: SignInOffer | undefined): Proof {
  const text = (name: string): string | undefined => form.get(name)?.toString().trim().normalize()
  const credential = text('credential')
  if (credential === undefined) {
    const name = text('user')
    if (!name) throw new RingsetError('BAD_UID')
    return { user: name, password: form.get('password')?.toString() }
  }
  const user = claimOf(credential, offer?.uidClaim ?? 'sub')
  if (user === undefined) throw new RingsetError('SIGN_IN_REFUSED')
  return { user, credential }
}

/** What the entry point needs to verify a user. */
function SignInFields({ method }: { readonly method: SignInOffer['method'] | undefined }) {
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

import { useSignal } from '@preact/signals'
import { RingsetError, withAsciiDomain } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Account, Proof, SignInOffer } from '../../model/account.ts'
import { claimOf } from '../../model/claim-of.ts'
import { PageError } from '../../model/explanation.ts'
import { lazy } from '../lazy.tsx'
import { teamScreens } from '../team/first-steps.tsx'
import { arrival } from './arrival.ts'
import { SignInForm, useFormState } from './sign-in-form.tsx'

interface SignInProps {
  readonly account: Account
  readonly isSignedOut?: boolean
  /** The name to prefill. */
  readonly name?: string
}

const offerRetryMs = 2_000

const InvitationForm = lazy(async () => (await import('./invitation.tsx')).InvitationForm)
const JoinForm = lazy(async () => (await teamScreens()).JoinForm)
const FactorSignIn = lazy(async () => (await import('../factors/factor-screens.tsx')).FactorSignIn)
const ProviderForm = lazy(async () => (await import('./provider.tsx')).ProviderForm)

export function SignIn({ account, isSignedOut = false, name = '' }: SignInProps) {
  const offered = useSignal<SignInOffer | undefined>(undefined)
  const firstProblem = isSignedOut ? t.signIn.signedOut : ''
  const form = useFormState(account, firstProblem)
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined
    const findOffer = async (): Promise<void> => {
      try {
        offered.value = await account.offer()
        form.problem.value = firstProblem
      } catch {
        form.problem.value = t.signIn.unreachable
        timer = setTimeout(findOffer, offerRetryMs)
      }
    }
    void findOffer()
    return () => clearTimeout(timer)
  }, [])
  const offer = offered.value
  const method = offer?.method
  if (offer && form.ticket.value) return <FactorSignIn {...{ account, offer, form }} />
  if (offer && method === 'oidc') return <ProviderForm {...{ account, offer, form }} />
  if (offer?.passwordMinLength && arrival.value?.kind === 'invitation') {
    return <InvitationForm {...{ account, offer, form }} />
  }
  if (offer?.passwordMinLength && arrival.value?.kind === 'team') {
    return <JoinForm {...{ account, offer, form }} />
  }
  if (method === 'none' || (!offer && arrival.value)) {
    return <SignInForm form={form}>{offer && <p>{t.signIn.elsewhere}</p>}</SignInForm>
  }
  const submit = async (values: FormData): Promise<void> => {
    try {
      const proof = proofOf(values, offer)
      await form.signIn(proof.password ? { ...proof, deviceKey: form.deviceKey() } : proof)
    } catch (error) {
      const isRefused = error instanceof RingsetError && error.code === 'SIGN_IN_REFUSED'
      throw isRefused && method === 'token' ? new PageError(t.signIn.tokenRefused) : error
    }
  }
  const forgotten = offer?.passwordMinLength ? t.accounts.forgotten : undefined
  return (
    <SignInForm
      form={form}
      action={t.signIn.submit}
      hint={method === 'demo' ? t.signIn.demo : forgotten}
      onSubmit={offer && submit}
    >
      <SignInFields method={method} name={name} isStored={form.staysSignedIn.value} />
    </SignInForm>
  )
}

/** Throws BAD_UID for an empty name, and SIGN_IN_REFUSED for a token without a user. */
function proofOf(form: FormData, offer: SignInOffer | undefined): Proof {
  const text = (name: string): string | undefined => form.get(name)?.toString().trim().normalize()
  const credential = text('credential')
  if (credential === undefined) {
    const name = text('user')
    if (!name) throw new RingsetError('BAD_UID')
    // Normalize the name, because it selects the store and built-in account names are
    // case-insensitive.
    const user = offer?.passwordMinLength
      ? withAsciiDomain(name.normalize('NFKC').toLowerCase())
      : name
    return { user, password: form.get('password')?.toString() }
  }
  const user = claimOf(credential, offer?.uidClaim ?? 'sub')
  if (user === undefined) throw new RingsetError('SIGN_IN_REFUSED')
  return { user, credential }
}

interface SignInFieldsProps {
  readonly method: SignInOffer['method'] | undefined
  readonly name: string
  /** If false, the browser should not keep what the user enters. */
  readonly isStored: boolean
}

/** The credential fields that the entry point requires. */
function SignInFields({ method, name, isStored }: SignInFieldsProps) {
  if (method === 'token') {
    return (
      <label>
        {t.signIn.token}
        <input name="credential" type="password" required autofocus autocomplete="off" />
      </label>
    )
  }
  return (
    <>
      <label>
        {method === 'password' ? t.accounts.userName : t.common.name}
        <input
          name="user"
          required
          autofocus
          autocomplete={isStored ? 'username' : 'off'}
          dir="auto"
          autocapitalize="none"
          spellcheck={false}
          defaultValue={name}
        />
      </label>
      {method === 'password' && (
        <label>
          {t.signIn.password}
          <input
            name="password"
            type="password"
            required
            autocomplete={isStored ? 'current-password' : 'off'}
          />
        </label>
      )}
    </>
  )
}

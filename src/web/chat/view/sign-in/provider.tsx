import { Onboarding, RingsetError } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { tabValues } from '../../model/browser-storage.ts'
import { PageError } from '../../model/explanation.ts'
import { arrival, endArrival } from './arrival.ts'
import { type MethodProps, SignInForm } from './sign-in-form.tsx'

/** The state that this tab keeps during the redirect to the identity provider. */
interface Departure {
  readonly secret: string
  readonly staysSignedIn: boolean
  /** The address to return to, such as a group invitation. */
  readonly address: string
}

const departureKey = 'ringset oidc'

/** Sign-in with OpenID Connect. */
export function ProviderForm({ account, offer, form }: MethodProps) {
  const onboarding = new Onboarding(account.entry)
  const start = async (): Promise<void> => {
    const { url, secret } = await onboarding.startOidc()
    const departure = { secret, staysSignedIn: form.staysSignedIn.value, address: location.href }
    tabValues.set(departureKey, departure satisfies Departure)
    location.assign(url)
  }
  const finish = async (response: string): Promise<void> => {
    const departure = tabValues.get(departureKey) as Departure | undefined
    tabValues.set(departureKey, undefined)
    endArrival(departure?.address)
    if (departure === undefined) throw new PageError(t.accounts.providerRefused)
    form.staysSignedIn.value = departure.staysSignedIn
    const proof = await onboarding.finishOidc(departure.secret, response).catch(error => {
      const isRefused = error instanceof RingsetError && error.code === 'SIGN_IN_REFUSED'
      throw isRefused ? new PageError(t.accounts.providerRefused) : error
    })
    await form.signIn(proof)
  }
  useEffect(() => {
    const arrived = arrival.peek()
    if (arrived?.kind === 'oidc') void form.attempt(() => finish(arrived.value))
  }, [])
  return (
    <SignInForm
      form={form}
      action={offer.provider ? t.accounts.signInWith(offer.provider) : t.signIn.submit}
      hint={form.staysSignedIn.value ? undefined : t.accounts.providerHint}
      onSubmit={start}
    />
  )
}

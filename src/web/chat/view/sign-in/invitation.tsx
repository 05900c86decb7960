import { useSignal } from '@preact/signals'
import { type InvitedAccount, Onboarding } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { isolated } from '../../text/event-text.ts'
import { arrival, endArrival } from './arrival.ts'
import { leaveIfInvalid, NewPassword, newPasswordOf } from './new-password.tsx'
import { type MethodProps, SignInForm } from './sign-in-form.tsx'

/** The form of a link from `ringset user invite` or `reset`. */
export function InvitationForm({ account, offer, form }: MethodProps) {
  const code = arrival.peek()?.value ?? ''
  const invited = useSignal<InvitedAccount | undefined>(undefined)
  const onboarding = new Onboarding(account.entry)
  const load = async (): Promise<void> => {
    invited.value = await onboarding.invitation(code).catch(leaveIfInvalid)
  }
  useEffect(() => void form.attempt(load), [])
  if (invited.value === undefined) {
    const action = form.problem.value === '' ? undefined : t.common.tryAgain
    return <SignInForm form={form} action={action} onSubmit={load} />
  }
  const { uid, name, isReset } = invited.value
  const accept = async (values: FormData): Promise<void> => {
    const proof = await onboarding
      .accept(code, newPasswordOf(values), { deviceKey: form.deviceKey() })
      .catch(leaveIfInvalid)
    endArrival()
    await form.signIn(proof)
  }
  const texts = t.accounts
  return (
    <SignInForm form={form} action={texts.setPassword} onSubmit={accept}>
      <p>{isReset ? texts.reset : texts.welcome(isolated(name || uid))}</p>
      <label>
        {texts.userName}
        <input name="user" autocomplete="username" value={uid} readOnly />
      </label>
      <NewPassword minLength={offer.passwordMinLength!} autofocus />
    </SignInForm>
  )
}

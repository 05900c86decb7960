import { useSignal } from '@preact/signals'
import { type InvitedAccount, Onboarding, userNameOf } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { teamTexts } from '../../language/team-texts.ts'
import { isolated } from '../../text/event-text.ts'
import { arrival, chosenName } from './arrival.ts'
import { acceptLink, leaveIfInvalid, NewPassword, newPasswordOf } from './new-password.tsx'
import { type MethodProps, SignInForm } from './sign-in-form.tsx'

/** The form for a link from `ringset user invite` or `reset`. */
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
  const {
    uid,
    userName = userNameOf(uid),
    name,
    isReset,
    teamName = location.host,
    inviter = ''
  } = invited.value
  const accept = async (values: FormData): Promise<void> => {
    const typed = `${values.get('name') ?? ''}`.trim()
    chosenName.value = typed === '' || typed === name ? undefined : { uid, name: typed }
    await acceptLink({ account, form }, { uid, code }, newPasswordOf(values))
  }
  const texts = t.accounts
  const asksName = !isReset && name === ''
  return (
    <SignInForm form={form} action={texts.setPassword} onSubmit={accept}>
      {!isReset && (
        <p>
          <b>{teamTexts().invitedTo(isolated(teamName), isolated(inviter))}</b>
        </p>
      )}
      <p>{isReset ? texts.reset : texts.welcome(isolated(name || userName))}</p>
      {!isReset && (
        <label>
          {texts.fullName}
          <input
            name="name"
            autocomplete="name"
            dir="auto"
            maxLength={64}
            defaultValue={name}
            autofocus={asksName}
          />
        </label>
      )}
      <label>
        {texts.userName}
        <input name="user" autocomplete="username" value={userName} readOnly />
      </label>
      <NewPassword minLength={offer.passwordMinLength!} autofocus={!asksName} />
    </SignInForm>
  )
}

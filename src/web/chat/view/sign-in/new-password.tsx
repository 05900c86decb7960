import { Onboarding, RingsetError } from '@ringset/sdk/client'
import { useId } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { PageError } from '../../model/explanation.ts'
import { endArrival } from './arrival.ts'
import type { MethodProps } from './sign-in-form.tsx'

interface NewPasswordProps {
  readonly minLength: number
  readonly autofocus?: boolean
}

/**
 * The fields for a new password. It is entered twice, because only an administrator could fix a
 * typo.
 */
export function NewPassword({ minLength, autofocus = false }: NewPasswordProps) {
  const id = useId()
  const input = { type: 'password', autocomplete: 'new-password', required: true } as const
  return (
    <>
      <div class="field">
        <label for={id}>{t.accounts.newPassword}</label>
        <input
          {...input}
          id={id}
          name="password"
          minLength={minLength}
          autofocus={autofocus}
          aria-describedby={`${id}-hint`}
        />
        <p class="hint" id={`${id}-hint`}>
          {t.accounts.passwordHint(minLength)}
        </p>
      </div>
      <div class="field">
        <label for={`${id}-again`}>{t.accounts.repeatPassword}</label>
        <input {...input} id={`${id}-again`} name="again" />
      </div>
    </>
  )
}

/** Throws a `PageError` if the two fields differ. */
export function newPasswordOf(values: FormData): string {
  if (values.get('password') !== values.get('again')) throw new PageError(t.accounts.different)
  return `${values.get('password')}`
}

/** Explains a wrong password to a signed-in user, who cannot have mistyped the name. */
export function explainWrongPassword(error: unknown): never {
  const isRefused = error instanceof RingsetError && error.code === 'SIGN_IN_REFUSED'
  throw isRefused ? new PageError(t.accounts.wrongPassword) : error
}

/**
 * Leaves the invitation form if the link is used up, since the user may already have a password.
 */
export function leaveIfInvalid(error: unknown): never {
  const usedUp = ['INVITATION_INVALID', 'SECOND_FACTOR_REQUIRED']
  if (error instanceof RingsetError && usedUp.includes(error.code)) endArrival()
  throw error
}

/**
 * Uses a personal link, and signs in. If the link is used up, an earlier attempt whose response was
 * lost may have saved this password.
 */
export async function acceptLink(
  { account, form }: Pick<MethodProps, 'account' | 'form'>,
  { uid, code }: { readonly uid: string; readonly code: string },
  password: string
): Promise<void> {
  const deviceKey = form.deviceKey()
  const accepted = await new Onboarding(account.entry)
    .accept(code, password, { deviceKey })
    .catch(error => (error?.code === 'INVITATION_INVALID' ? undefined : leaveIfInvalid(error)))
  endArrival()
  await form.signIn(accepted ?? { user: uid, password, deviceKey }).catch(error => {
    throw !accepted && error?.code === 'SIGN_IN_REFUSED'
      ? new RingsetError('INVITATION_INVALID')
      : error
  })
}

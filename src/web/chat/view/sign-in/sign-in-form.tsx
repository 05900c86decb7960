import { type Signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { t } from '../../language/language.ts'
import type { Account, Proof, SignInOffer } from '../../model/account.ts'
import { explanation } from '../../model/explanation.ts'
import { Rings } from '../icons.tsx'
import { nextPage } from './arrival.ts'
import { deviceKey } from './device-key.ts'

/** The props for each sign-in method's form. */
export interface MethodProps {
  readonly account: Account
  readonly offer: SignInOffer
  readonly form: FormState
}

export interface FormState {
  readonly problem: Signal<string>
  readonly isBusy: Signal<boolean>
  readonly staysSignedIn: Signal<boolean>
  /** Non-empty while the second factor is pending. */
  readonly ticket: Signal<string>
  /** Undefined if the browser should store nothing. */
  deviceKey(): string | undefined
  /** Runs `action` and shows any error. @returns whether it has succeeded */
  attempt(action: () => Promise<unknown>): Promise<boolean>
  signIn(proof: Proof): Promise<void>
}

export function useFormState(account: Account, firstProblem: string): FormState {
  const problem = useSignal(firstProblem)
  const isBusy = useSignal(false)
  const staysSignedIn = useSignal(true)
  const ticket = useSignal('')
  return {
    problem,
    isBusy,
    staysSignedIn,
    ticket,
    deviceKey: () => (staysSignedIn.value ? deviceKey() : undefined),
    attempt: async action => {
      isBusy.value = true
      problem.value = ''
      await action().catch(error => {
        if (error?.code === 'SECOND_FACTOR_REQUIRED') ticket.value = error.facts.ticket
        else problem.value = explanation(error)
      })
      isBusy.value = false
      return problem.value === ''
    },
    signIn: async proof => {
      const next = nextPage()
      if (next === undefined) return await account.signIn(proof, staysSignedIn.value)
      await account.storeSignIn(proof)
      location.replace(next)
    }
  }
}

interface SignInFormProps {
  readonly form: FormState
  /** The button label. If absent, no button is shown. */
  readonly action?: string | undefined
  readonly hint?: string | undefined
  /** If absent, the button is disabled. */
  readonly onSubmit?: ((values: FormData) => Promise<unknown>) | undefined
  readonly children?: ComponentChildren
}

export function SignInForm({ form, action, hint, onSubmit, children }: SignInFormProps) {
  const { isBusy, problem } = form
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const element = event.currentTarget as HTMLFormElement
    if (!onSubmit || (await form.attempt(() => onSubmit(new FormData(element))))) return
    const field =
      element.querySelector<HTMLInputElement>('[type=password]') ?? element.querySelector('input')
    field?.focus()
    field?.select()
  }
  return (
    <main class="sign-in">
      <form onSubmit={submit}>
        <Rings />
        <h1>ringset</h1>
        {children}
        {action !== undefined && (
          <>
            {nextPage() === undefined && <StayChoice staysSignedIn={form.staysSignedIn} />}
            <button type="submit" class="primary" disabled={isBusy.value || !onSubmit}>
              {isBusy.value ? t.signIn.busy : action}
            </button>
          </>
        )}
        <p class="problem" role="alert">
          {problem}
        </p>
        {hint !== undefined && <p class="hint">{hint}</p>}
      </form>
    </main>
  )
}

function StayChoice({ staysSignedIn }: { readonly staysSignedIn: Signal<boolean> }) {
  return (
    <div class="choice">
      <input
        type="checkbox"
        id="stay"
        aria-describedby="stay-hint"
        checked={staysSignedIn.value}
        onChange={event => {
          staysSignedIn.value = event.currentTarget.checked
        }}
      />
      <label for="stay">{t.signIn.stay}</label>
      <p class="hint" id="stay-hint">
        {staysSignedIn.value ? t.signIn.stayHint : t.signIn.sharedHint}
      </p>
    </div>
  )
}

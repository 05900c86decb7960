import { useSignal } from '@preact/signals'
import type { Account } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { chineseFactorTexts, englishFactorTexts } from '../../language/factor-texts.ts'
import { language } from '../../language/language.ts'
import { explanation } from '../../model/explanation.ts'
import type { Notices } from '../../model/notices.ts'
import { Rings } from '../icons.tsx'
import { explainWrongPassword } from '../sign-in/new-password.tsx'
import type { MethodProps } from '../sign-in/sign-in-form.tsx'
import { FactorSteps } from './factor-steps.tsx'

const textsOf = () => ({ en: englishFactorTexts, zh: chineseFactorTexts })[language.value]

/** The second step of a sign-in. */
export function FactorSignIn({ account, form }: MethodProps) {
  return (
    <main class="sign-in">
      <div>
        <Rings />
        <h1>ringset</h1>
        <FactorSteps
          entry={account.entry}
          ticket={form.ticket.value}
          texts={textsOf()}
          explain={explanation}
          onSignIn={form.signIn}
          onClose={() => {
            form.ticket.value = ''
          }}
        />
      </div>
    </main>
  )
}

interface FactorSettingsProps {
  readonly entry: string
  readonly own: Account
  readonly notices: Notices
  readonly onChange: () => Promise<void>
}

export function FactorSettings({ entry, own, notices, onChange }: FactorSettingsProps) {
  const texts = textsOf()
  const isOn = useSignal<boolean | undefined>(undefined)
  const ticket = useSignal('')
  const load = async (): Promise<void> => {
    isOn.value = (await own.factors()).length > 0
  }
  useEffect(() => void notices.attempt(load), [])
  const begin = (event: SubmitEvent): void => {
    event.preventDefault()
    const password = `${new FormData(event.target as HTMLFormElement).get('password')}`
    void notices.attempt(async () => {
      ticket.value = await own.factorTicket(password).catch(explainWrongPassword)
    })
  }
  const close = (): void => {
    document.activeElement?.closest<HTMLElement>('[tabindex]')?.focus()
    ticket.value = ''
    void notices.attempt(() => Promise.all([load(), onChange()]))
  }
  if (isOn.value === undefined) return null
  return (
    <section>
      <h3>{texts.title}</h3>
      {ticket.value ? (
        <FactorSteps
          {...{ entry, texts }}
          ticket={ticket.value}
          explain={explanation}
          onClose={close}
        />
      ) : (
        <form class="fields" onSubmit={begin}>
          <p class="hint">{isOn.value ? texts.isOn : texts.isOff}</p>
          <div class="field">
            <label for="factor-password">{texts.password}</label>
            <input
              id="factor-password"
              name="password"
              type="password"
              autocomplete="current-password"
              required
            />
          </div>
          <div>
            <button type="submit" class="secondary">
              {isOn.value ? texts.manage : texts.setUp}
            </button>
          </div>
        </form>
      )}
    </section>
  )
}

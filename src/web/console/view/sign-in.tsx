import { useState } from 'preact/hooks'
import { englishFactorTexts } from '../../chat/language/factor-texts.ts'
import { FactorSteps } from '../../chat/view/factors/factor-steps.tsx'
import { greeting, refusal } from '../model/cluster.ts'
import { continueSignIn, entryUrl, setSession, signIn, visitProvider } from '../model/server.ts'
import { FailureNote, Prose } from './parts.tsx'

/** For each `entry.signIn` method, a hint on how a user gets a role. */
const roleHints: Readonly<Record<string, string>> = {
  accounts: 'An administrator gives that role on the People page.',
  oidc: 'The role comes from `entry.oidc.roles`, or from `entry.administrators`.',
  none: 'List the uid in `entry.administrators`. `ringset user token UID` prints a token.'
}

export function SignIn() {
  const { signIn: method, provider } = greeting.value!
  const [isBusy, setBusy] = useState(false)
  const [ticket, setTicket] = useState('')
  if (ticket) return <SecondStep ticket={ticket} onClose={() => setTicket('')} />
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const fields = Object.fromEntries(new FormData(form)) as Record<string, string>
    refusal.value = undefined
    if (method === 'none') return setSession({ token: fields.credential!.trim() })
    setBusy(true)
    await (method === 'oidc' ? visitProvider() : signIn(fields)).catch(failure => {
      if (failure.ticket) setTicket(failure.ticket)
      else refusal.value = failure
    })
    setBusy(false)
  }
  if (method === 'demo') return <SecretHint />
  const hint = roleHints[method] ?? 'List the uid in `entry.administrators`.'
  return (
    <form
      class="card sign-in"
      onSubmit={event => {
        event.preventDefault()
        if (!isBusy) void submit(event.currentTarget)
      }}
    >
      <h1>Sign in to the console</h1>
      <Fields method={method} />
      <FailureNote failure={refusal.value} />
      <button type="submit" class="button primary" aria-busy={isBusy}>
        {method === 'oidc' && provider ? `Sign in with ${provider}` : 'Sign in'}
      </button>
      <p class="note">
        <Prose text={`For administrators. ${hint}`} />
      </p>
    </form>
  )
}

function SecondStep({ ticket, onClose }: { readonly ticket: string; onClose(): void }) {
  return (
    <div class="card sign-in">
      <h1>Sign in to the console</h1>
      <FactorSteps
        {...{ ticket, onClose }}
        entry={entryUrl('.')}
        texts={englishFactorTexts}
        explain={error => (error as Error).message}
        onSignIn={({ renewal }) => continueSignIn(renewal).then(onClose)}
      />
    </div>
  )
}

function SecretHint() {
  return (
    <div class="card sign-in">
      <h1>Open the console with its link</h1>
      <p>
        <Prose text="In demo mode the link contains a secret. `npm start` prints it, and so does `ringset console`." />
      </p>
    </div>
  )
}

function Fields({ method }: { readonly method: string }) {
  if (method === 'oidc') return null
  if (method === 'none' || method === 'jwt') {
    return (
      <label>
        {method === 'jwt' ? 'Identity provider token' : 'Connect token'}
        <input
          name="credential"
          type="password"
          autocomplete="off"
          pattern="\s*[!-~]+\s*"
          required
        />
      </label>
    )
  }
  return (
    <>
      <label>
        Username
        <input name="user" autocomplete="username" autocapitalize="none" required />
      </label>
      <label>
        Password
        <input name="password" type="password" autocomplete="current-password" required />
      </label>
    </>
  )
}

import { useSignal } from '@preact/signals'
import {
  type BegunSignIn,
  type FactorState,
  type RingsetError,
  SecondFactor
} from '@ringset/sdk/client'
import { useEffect, useId, useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import { encode } from 'uqr'
import type { FactorTexts } from '../../language/factor-texts.ts'
import './factors.css'

export interface FactorStepsProps {
  readonly entry: string
  readonly ticket: string
  readonly texts: FactorTexts
  readonly explain: (error: unknown) => string
  /** If absent, the user is already signed in and is managing their factors. */
  readonly onSignIn?: (proof: BegunSignIn) => Promise<void>
  readonly onClose: () => void
}

interface StepProps {
  readonly calls: SecondFactor
  readonly state: FactorState
  readonly texts: FactorTexts
  /** Runs a call, and shows the resulting state or the error. */
  readonly run: (call: () => Promise<FactorState>) => void
}

/** A change that cannot be undone, and waits for the user's confirmation. */
interface Question {
  readonly warning: string
  readonly action: string
  call(): Promise<FactorState>
}

interface ChoiceProps extends StepProps {
  onAddApp(): void
  onAsk(question: Question): void
}

const hasPasskeys = (): boolean => !!globalThis.PublicKeyCredential?.parseRequestOptionsFromJSON

/** The steps after the password, shared by sign-in, settings and the console. */
export function FactorSteps({
  entry,
  ticket,
  texts,
  explain,
  onSignIn,
  onClose
}: FactorStepsProps) {
  const calls = useMemo(() => new SecondFactor(entry, ticket), [ticket])
  const shown = useSignal<FactorState | undefined>(undefined)
  const addsApp = useSignal(false)
  const question = useSignal<Question | undefined>(undefined)
  const problem = useSignal('')
  const isBusy = useSignal(false)
  // After a lost response, the next click resumes from this verified state and its sign-in, without
  // consuming another code.
  const proved = useRef<FactorState | undefined>(undefined)
  const signIn = useRef<BegunSignIn | undefined>(undefined)
  const run = async (call: () => Promise<FactorState>): Promise<void> => {
    if (isBusy.value) return
    isBusy.value = true
    problem.value = ''
    try {
      const next = proved.current ?? (await calls.recover()) ?? (await call())
      const isProved = !next.needsProof && next.factors.length > 0
      if (onSignIn && isProved && next.recoveryCodes.length === 0) {
        proved.current = next
        signIn.current ??= await calls.finish()
        await onSignIn(signIn.current)
      } else shown.value = next
      addsApp.value = false
      question.value = undefined
    } catch (error) {
      const { code, facts } = error as RingsetError
      const known =
        facts?.reason === 'clock'
          ? texts.wrongClock
          : texts.errors[code as keyof FactorTexts['errors']]
      problem.value = error instanceof DOMException ? texts.noPasskey : (known ?? explain(error))
    }
    isBusy.value = false
  }
  useEffect(() => void run(() => calls.state()), [calls])
  const state = shown.value
  const Step = stepOf(state, addsApp.value)
  const root = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    root.current
      ?.querySelector<HTMLElement>(question.value ? '.leave' : 'input, .button')
      ?.focus({ preventScroll: true })
    root.current?.scrollIntoView({ block: 'nearest' })
  }, [Step, state, question.value])
  const toggleApp = (): void => {
    addsApp.value = !addsApp.value
    problem.value = ''
  }
  const onAsk = (next?: Question): void => {
    question.value = next
    problem.value = ''
  }
  const asked = question.value
  const leave = asked ? () => onAsk() : addsApp.value ? toggleApp : onClose
  return (
    <div class="factors" ref={root} aria-busy={isBusy.value}>
      {asked && <Confirmation question={asked} run={run} />}
      {state && !asked && <Step {...{ calls, state, texts, run, onAsk }} onAddApp={toggleApp} />}
      <p class="problem" role="alert">
        {problem.value}
      </p>
      {(Step !== RecoveryCodes || problem.value !== '') && (
        <button type="button" class="leave" onClick={leave}>
          {Step === Choices && !onSignIn && !asked ? texts.done : texts.cancel}
        </button>
      )}
    </div>
  )
}

function stepOf(state: FactorState | undefined, addsApp: boolean): typeof Choices {
  if (state === undefined || state.needsProof) return Proof
  if (state.recoveryCodes.length > 0) return RecoveryCodes
  return addsApp ? NewApp : Choices
}

function Confirmation({ question, run }: Pick<StepProps, 'run'> & { question: Question }) {
  return (
    <>
      <p role="alert">{question.warning}</p>
      <Action text={question.action} onClick={() => run(question.call)} />
    </>
  )
}

function Proof({ calls, state, texts, run }: StepProps) {
  const provePasskey = async (): Promise<FactorState> => {
    const options = state.passkeyRequest as PublicKeyCredentialRequestOptionsJSON
    const publicKey = PublicKeyCredential.parseRequestOptionsFromJSON(options)
    return await calls.prove({ passkey: (await navigator.credentials.get({ publicKey }))! })
  }
  return (
    <>
      <p>{texts.prove}</p>
      {state.passkeyRequest && hasPasskeys() && (
        <Action text={texts.usePasskey} onClick={() => run(provePasskey)} />
      )}
      {!state.passkeyRequest && !!state.passkeyOrigins?.length && (
        <p>{texts.otherAddress(state.passkeyOrigins.join(', '))}</p>
      )}
      <CodeForm
        label={hasApp(state) ? texts.anyCode : texts.recoveryCode}
        action={texts.confirm}
        onCode={code => run(() => calls.prove({ code }))}
      />
      <p class="aside">{texts.lost}</p>
    </>
  )
}

function Choices({ calls, state, texts, run, onAddApp, onAsk }: ChoiceProps) {
  const { factors, isRequired } = state
  const remove = (id: string, kind: string): void => {
    const isLast = factors.length === 1
    const warning = isLast ? texts.lastRemovalWarning : texts.removalWarning(kind)
    onAsk({ warning, action: isLast ? texts.turnOff : texts.remove, call: () => calls.remove(id) })
  }
  const replaceCodes = (): void => {
    const call = (): Promise<FactorState> => calls.replaceRecoveryCodes()
    onAsk({ warning: texts.newCodesWarning, action: texts.replaceCodes, call })
  }
  const addPasskey = async (): Promise<FactorState> => {
    const options = state.passkeyCreation as PublicKeyCredentialCreationOptionsJSON
    const publicKey = PublicKeyCredential.parseCreationOptionsFromJSON(options)
    return await calls.add({ passkey: (await navigator.credentials.create({ publicKey }))! })
  }
  return (
    <>
      {factors.length === 0 && <p>{`${isRequired ? texts.required : ''} ${texts.signsOut}`}</p>}
      {factors.map(({ id, kind, name, createdAtMs }) => (
        <div class="factor" key={id}>
          <div>
            {texts.kinds[kind]}
            <p class="aside">
              {name && `${name} · `}
              {new Date(createdAtMs).toLocaleDateString(document.documentElement.lang)}
            </p>
          </div>
          {(factors.length > 1 || !isRequired) && (
            <button
              type="button"
              class="secondary"
              aria-label={`${texts.remove}: ${texts.kinds[kind]} ${name}`}
              onClick={() => remove(id, texts.kinds[kind])}
            >
              {texts.remove}
            </button>
          )}
        </div>
      ))}
      {state.passkeyCreation && hasPasskeys() && (
        <Action text={texts.addPasskey} onClick={() => run(addPasskey)} />
      )}
      <Action text={hasApp(state) ? texts.replaceApp : texts.addApp} onClick={onAddApp} />
      {factors.length > 0 && (
        <Action text={texts.newCodes(state.recoveryCodesLeft)} onClick={replaceCodes} />
      )}
    </>
  )
}

function NewApp({ calls, state: { totp }, texts, run }: StepProps) {
  const { size, data } = useMemo(() => encode(totp.uri, { border: 4 }), [totp.uri])
  const squares = data.flatMap((row, y) =>
    row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : ''))
  )
  return (
    <>
      <p>{texts.scan}</p>
      <svg role="img" aria-label={texts.qrCode} viewBox={`0 0 ${size} ${size}`}>
        <rect width={size} height={size} fill="white" />
        <path d={squares.join('')} fill="black" />
      </svg>
      <pre>{totp.secret.replace(/.{4}/g, '$& ').replace(/(.{19}) /g, '$1\n')}</pre>
      <CodeForm
        label={texts.appCode}
        action={texts.confirm}
        onCode={code => run(() => calls.add({ code }))}
      />
    </>
  )
}

function RecoveryCodes({ state, texts, run }: StepProps) {
  useLayoutEffect(() => {
    const ask = (event: Event): void => event.preventDefault()
    window.addEventListener('beforeunload', ask)
    return () => window.removeEventListener('beforeunload', ask)
  }, [])
  return (
    <>
      <p>{texts.saveCodes}</p>
      <pre data-unsaved={texts.discardCodes}>{state.recoveryCodes.join('\n')}</pre>
      <Action
        text={texts.saved}
        onClick={() => run(async () => ({ ...state, recoveryCodes: [] }))}
      />
    </>
  )
}

function CodeForm(props: { label: string; action: string; onCode(code: string): void }) {
  const id = useId()
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const input = (event.currentTarget as HTMLFormElement).querySelector('input')!
    input.select()
    props.onCode(input.value)
  }
  return (
    <form onSubmit={submit}>
      <div class="field">
        <label for={id}>{props.label}</label>
        <input
          id={id}
          autocomplete="one-time-code"
          autocapitalize="none"
          spellcheck={false}
          maxLength={64}
          required
        />
      </div>
      <button type="submit" class="button primary">
        {props.action}
      </button>
    </form>
  )
}

function Action({ text, onClick }: { text: string; onClick(): void }) {
  return (
    <button type="button" class="button secondary" onClick={onClick}>
      {text}
    </button>
  )
}

const hasApp = ({ factors }: FactorState): boolean => factors.some(({ kind }) => kind === 'totp')

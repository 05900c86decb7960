import { signal } from '@preact/signals'
import type { Issue } from '@ringset/operations/console/api/actions.ts'
import type { Issued } from '@ringset/operations/console/api/console-api.ts'
import type { ComponentChildren, JSX, VNode } from 'preact'
import { useState } from 'preact/hooks'
import { mayAct, signOut } from '../model/cluster.ts'
import { entryUrl, type Failure, write } from '../model/server.ts'
import { Dialog, FailureNote, ownChanges, useRead } from './parts.tsx'

export const openForm = signal<VNode | undefined>(undefined)

/** A button that opens a form. It is hidden from users with the viewer role. */
export function FormButton(props: {
  readonly form: VNode
  readonly label?: string
  readonly children: ComponentChildren
}) {
  const open = (): void => {
    openForm.value = props.form
  }
  if (!mayAct.value) return null
  return (
    <button type="button" class="button" aria-label={props.label} onClick={open}>
      {props.children}
    </button>
  )
}

export interface Result extends Issued {
  readonly label: string
}

export async function issue(label: string, asked: Issue): Promise<Result> {
  const { secret, note } = await write('issue', asked)
  return { label, note, secret: secret.startsWith('#') ? entryUrl(secret) : secret }
}

interface FormProps {
  readonly title: string
  /** The button label. */
  readonly action: string
  /** Submits the form. The dialog then shows the results, or closes if there are none. */
  readonly onSubmit: (
    values: Record<string, string>,
    all: FormData
  ) => Promise<Result | Result[]> | undefined
  readonly children: ComponentChildren
}

export function FormDialog({ title, action, onSubmit, children }: FormProps) {
  const [state, setState] = useState<{ isBusy?: boolean; failure?: Failure; results?: Result[] }>(
    {}
  )
  const close = (): void => {
    openForm.value = undefined
  }
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (state.isBusy) return
    const all = new FormData(event.currentTarget as HTMLFormElement)
    const results = onSubmit(Object.fromEntries(all) as Record<string, string>, all)
    if (!results) return close()
    setState({ isBusy: true })
    try {
      setState({ results: [await results].flat() })
    } catch (error) {
      const failure = error as Failure
      setState({ failure })
      // The dialog reopens after the sign-in.
      if (failure.code === 'SIGN_IN_TOO_OLD') signOut(failure)
    }
    ownChanges.value++
  }
  return (
    <Dialog title={title} onClose={close}>
      <form
        class="fields"
        onSubmit={event => (state.results ? event.preventDefault() : submit(event))}
      >
        {state.results ? <Results results={state.results} /> : children}
        <FailureNote failure={state.failure} />
        <footer>
          <button type="button" class="button" onClick={close}>
            {state.results ? 'Close' : 'Cancel'}
          </button>
          {!state.results && (
            <button type="submit" class="button primary" aria-busy={state.isBusy}>
              {action}
            </button>
          )}
        </footer>
      </form>
    </Dialog>
  )
}

function Results({ results }: { readonly results: readonly Result[] }) {
  return (
    <>
      {results.some(({ secret }) => secret) && (
        <p role="status">Copy this now. It is not shown again.</p>
      )}
      {results.map(({ label, secret, note }) =>
        secret ? (
          <Field
            key={label}
            label={label}
            hint={note}
            value={secret}
            readOnly
            onFocus={event => event.currentTarget.select()}
          />
        ) : (
          <p key={label} role="status">
            <strong>{label}:</strong> {note}
          </p>
        )
      )}
    </>
  )
}

export function Field({
  label,
  hint,
  ...input
}: { readonly label: string; readonly hint?: string } & JSX.IntrinsicElements['input']) {
  return (
    <div>
      <label>
        {label}
        <input autocomplete="off" autocapitalize="none" spellcheck={false} {...input} />
      </label>
      {hint && <p class="note">{hint}</p>}
    </div>
  )
}

/**
 * A tenant selector, hidden if the cluster has no tenants.
 * @param none the label of the empty option.
 */
export function TenantField({ by, none }: { readonly by: 'id' | 'prefix'; readonly none: string }) {
  const { tenants = [] } = useRead('choices', 60_000).value ?? {}
  if (tenants.length === 0) return null
  return (
    <label>
      Tenant
      <select name="tenant">
        <option value="">{none}</option>
        {tenants.map(tenant => (
          <option key={tenant.id} value={tenant[by]}>
            {tenant.id}
          </option>
        ))}
      </select>
    </label>
  )
}

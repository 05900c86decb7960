import { signal } from '@preact/signals'
import type { Action, Issue, Issued } from '@ringset/operations/console-api'
import type { ComponentChildren, JSX, VNode } from 'preact'
import { useState } from 'preact/hooks'
import { mayAct, signOut } from '../model/cluster.ts'
import { entryUrl, Failure, write } from '../model/server.ts'
import { askAndWait } from './actions.tsx'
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
  const { secret, note } = await write('issue', asked).catch((failure: Failure) => {
    if (failure.code !== 'UNREACHABLE') throw failure
    const remedy =
      'The change may have been made all the same. If the audit log lists it, revoke or repeat it, because its secret cannot be shown later.'
    throw new Failure({ remedy })
  })
  return { label, note, secret: secret.startsWith('#') ? entryUrl(secret) : secret }
}

export function closeForm(): void {
  openForm.value = undefined
}

/** Plans, confirms and runs the open form's action, and then closes the form. */
async function carryOut(action: Action): Promise<void> {
  const form = openForm.value
  const isOpen = (): boolean => openForm.value === form
  const plan = await write('plan', action)
  if (isOpen() && (await askAndWait(plan)) && isOpen()) closeForm()
}

interface FormProps {
  readonly title: string
  /** The button label. */
  readonly action: string
  /** Returns an action to confirm, or makes a change whose results the dialog then shows. */
  readonly onSubmit: (
    values: Record<string, string>,
    all: FormData
  ) => Action | Promise<Result | Result[]>
  /** Further buttons in the footer. */
  readonly tools?: ComponentChildren
  readonly children: ComponentChildren
}

interface FormState {
  /** What the form is waiting for. */
  readonly awaits?: 'action' | 'results'
  readonly failure?: Failure
  readonly results?: Result[]
}

/**
 * A form that stays open until its change has succeeded, so that a refusal keeps what was typed. A
 * secret is shown only once, so the form cannot be cancelled while one is being created, and only
 * the Close button dismisses it.
 */
export function FormDialog({ title, action, onSubmit, tools, children }: FormProps) {
  const [{ awaits, failure, results }, setState] = useState<FormState>({})
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (awaits || results) return
    const all = new FormData(event.currentTarget as HTMLFormElement)
    try {
      const change = onSubmit(Object.fromEntries(all) as Record<string, string>, all)
      setState({ awaits: change instanceof Promise ? 'results' : 'action' })
      if (change instanceof Promise) setState({ results: [await change].flat() })
      else {
        await carryOut(change)
        setState({})
      }
    } catch (error) {
      const failure = error as Failure
      setState({ failure })
      // The dialog reopens after the sign-in.
      if (failure.code === 'SIGN_IN_TOO_OLD') signOut(failure)
    }
    ownChanges.value++
  }
  const staysOpen = awaits === 'results' || results?.some(({ secret }) => secret)
  return (
    <Dialog title={title} staysOpen={staysOpen} onClose={closeForm}>
      <form class="fields" onSubmit={submit}>
        {results ? <Results results={results} /> : children}
        <FailureNote failure={failure} />
        <footer>
          {tools}
          <button type="button" class="button" disabled={awaits === 'results'} onClick={closeForm}>
            {results ? 'Close' : 'Cancel'}
          </button>
          {!results && (
            <button type="submit" class="button primary" aria-busy={awaits !== undefined}>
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
 * A tenant selector, hidden if the cluster has no tenants. With a separator, the id is typed.
 * @param none the label of the empty option.
 */
export function TenantField({ by, none }: { readonly by: 'id' | 'prefix'; readonly none: string }) {
  const { tenants = [], tenantSeparator } = useRead('choices', 60_000).value ?? {}
  const [id, setId] = useState('')
  if (tenantSeparator !== undefined) {
    const prefix = tenants.find(one => one.id === id)?.prefix ?? (id && id + tenantSeparator)
    return (
      <>
        <Field
          label="Tenant"
          placeholder={none}
          onInput={({ currentTarget }) => setId(currentTarget.value.trim())}
        />
        <input type="hidden" name="tenant" value={{ id, prefix }[by]} />
      </>
    )
  }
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

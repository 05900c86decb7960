import { useLayoutEffect, useRef } from 'preact/hooks'
import { t } from '../language/language.ts'
import type { Account } from '../model/account.ts'

/** Asks for confirmation before a sign-out deletes unsent messages. */
export function SignOutQuestion({ account }: { readonly account: Account }) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => dialog.current!.showModal(), [])
  const unsent = account.unsentAtSignOut.value
  return (
    <dialog
      class="question"
      ref={dialog}
      role="alertdialog"
      aria-labelledby="question-title"
      aria-describedby="question-text"
      onClose={() => account.cancelSignOut()}
    >
      <h2 id="question-title">{t.signOut.unsent(unsent)}</h2>
      <p id="question-text">{t.signOut.warning(unsent)}</p>
      <div class="answers">
        <button type="button" class="text-button" onClick={() => account.signOut()}>
          {t.signOut.confirm}
        </button>
        <button type="button" class="primary" autofocus onClick={() => dialog.current!.close()}>
          {t.common.cancel}
        </button>
      </div>
    </dialog>
  )
}

import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Account } from '../model/account.ts'
import { countText } from './format.ts'

/** Asks before a sign-out deletes unsent messages. */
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
      <h2 id="question-title">
        {unsent === 1 ? 'One message is' : `${countText(unsent)} messages are`} not sent yet
      </h2>
      <p id="question-text">If you sign out now, {unsent === 1 ? 'it is' : 'they are'} deleted.</p>
      <div class="answers">
        <button type="button" class="text-button" onClick={() => account.signOut()}>
          Delete and sign out
        </button>
        <button type="button" class="primary" autofocus onClick={() => dialog.current!.close()}>
          Cancel
        </button>
      </div>
    </dialog>
  )
}

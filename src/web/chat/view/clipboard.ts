import { t } from '../language/language.ts'
import { PageError } from '../model/explanation.ts'
import type { Notices } from '../model/notices.ts'

/** Copies text to the clipboard. Must be called from a click or key handler. */
export function copyText(notices: Notices, text: string): void {
  void notices.attempt(
    () => navigator.clipboard?.writeText(text) ?? copyByCommand(text),
    t.common.copied
  )
}

/** The fallback for pages loaded over plain HTTP, which have no `navigator.clipboard`. */
function copyByCommand(text: string): void {
  const onCopy = (event: ClipboardEvent): void => {
    event.preventDefault()
    event.clipboardData!.setData('text/plain', text)
  }
  document.addEventListener('copy', onCopy)
  const isCopied = document.execCommand('copy')
  document.removeEventListener('copy', onCopy)
  if (!isCopied) throw new PageError(t.common.copyRefused)
}

/** The key code of every key that an input method has handled. */
const inputMethodKeyCode = 229

/**
 * In an input method for Chinese, Japanese or Korean, the Enter key confirms a word. That key must
 * not send a message or submit a form, in any field of the page. Safari ends the composition before
 * it reports the key, so `isComposing` is false there.
 */
export function ignoreKeysOfInputMethods(): void {
  const onKeyDown = (event: KeyboardEvent): void => {
    if (!event.isComposing && event.keyCode !== inputMethodKeyCode) return
    event.stopPropagation()
    if (event.key === 'Enter' && !event.isComposing) event.preventDefault()
  }
  window.addEventListener('keydown', onKeyDown, { capture: true })
}

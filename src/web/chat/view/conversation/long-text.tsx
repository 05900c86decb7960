import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'

/** Shows the beginning of a long text, and the rest on request. */
export function LongText({ children }: { readonly children: ComponentChildren }) {
  const isOpen = useSignal(false)
  const text = useRef<HTMLSpanElement>(null)
  const foldedTopPx = useRef(0)
  const topPx = (): number => text.current!.getBoundingClientRect().top
  // The scroll position counts from the newest message, so the text has moved up.
  useLayoutEffect(() => {
    if (!isOpen.value) return
    text.current!.closest('.scroller')!.scrollBy({ top: topPx() - foldedTopPx.current })
    text.current!.focus({ preventScroll: true })
  }, [isOpen.value])
  const open = (): void => {
    foldedTopPx.current = topPx()
    isOpen.value = true
  }
  return (
    <>
      <span class={isOpen.value ? 'opened-text' : 'long-text'} ref={text} tabIndex={-1}>
        {children}
      </span>
      {!isOpen.value && (
        <button type="button" class="text-button" onClick={open}>
          Show all
        </button>
      )}
    </>
  )
}

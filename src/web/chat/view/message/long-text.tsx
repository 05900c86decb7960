import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { t } from '../../language/language.ts'

interface LongTextProps {
  readonly folded: ComponentChildren
  readonly children: ComponentChildren
}

/** Shows the beginning of a long text, and the rest on request. */
export function LongText({ folded, children }: LongTextProps) {
  const isOpen = useSignal(false)
  const text = useRef<HTMLDivElement>(null)
  const foldedTopPx = useRef(0)
  const topPx = (): number => text.current!.getBoundingClientRect().top
  // Scroll back, because the list is anchored at the bottom and expanding moved the text up.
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
      <div class={isOpen.value ? 'opened-text' : 'long-text'} ref={text} tabIndex={-1}>
        {isOpen.value ? children : folded}
      </div>
      {!isOpen.value && (
        <button type="button" class="text-button" onClick={open}>
          {t.message.showAll}
        </button>
      )}
    </>
  )
}

import { useLayoutEffect } from 'preact/hooks'
import { t } from '../language/language.ts'
import type { Chat } from '../model/chat.ts'
import { placeOf } from '../model/destination.ts'
import { catchUp } from './conversation/catch-up-bar.tsx'
import { confirmAction } from './overlays/overlay.tsx'
import { goTo, returnToList } from './page-state.ts'
import type { SectionProps } from './settings/section-props.ts'
import { showSettings } from './settings/settings.tsx'
import { closeView, showView, sideView } from './sidebar/shown-view.ts'

/** The shortcuts of the whole page. settings/shortcut-list.tsx shows them to the user. */
export function useShortcuts(props: SectionProps): void {
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      const action = document.querySelector('dialog[open]') ? undefined : actionOf(event, props)
      if (!action) return
      event.preventDefault()
      event.stopPropagation()
      action()
    }
    // Runs before fields and lists, which also handle the arrow keys.
    document.addEventListener('keydown', onKeyDown, true)
    return () => document.removeEventListener('keydown', onKeyDown, true)
  }, [props.chat])
}

function actionOf(event: KeyboardEvent, props: SectionProps): (() => void) | undefined {
  const { key = '', altKey, shiftKey } = event
  const hasControl = event.ctrlKey || event.metaKey
  const step = { ArrowUp: -1, ArrowDown: 1 }[key]
  if (altKey && !hasControl && step)
    return () => (shiftKey ? catchUp : openNeighbour)(props.chat, step)
  const pages = { PageUp: -1, PageDown: 1 }[key]
  if (pages && !altKey && !hasControl && !shiftKey) return turnPage(event.target as Element, pages)
  if (key === 'Escape' && shiftKey && !altKey && !hasControl) return () => markAllRead(props.chat)
  if (altKey || !hasControl) return undefined
  if (key === ',') return () => showSettings(props)
  if (key === '/') return () => showSettings(props, 'shortcuts')
  if (!shiftKey) return key.toLowerCase() === 'k' ? focusFinder : undefined
  if (key.toLowerCase() !== 'f') return undefined
  return () => showView({ kind: 'search', words: '' })
}

/** Marks everything as read. This cannot be undone, so the user first sees how much it affects. */
export function markAllRead({ client, catchUp, conversations, notices }: Chat): void {
  const stops = catchUp.stops.peek()
  if (stops.length === 0 && conversations.isComplete.peek()) {
    notices.inform(t.catchUp.done)
    return
  }
  const threads = stops.filter(({ place }) => place.thread).length
  const { title, text, action } = t.list.readAllQuestion
  const question = { title, action, text: text(stops.length - threads, threads) }
  confirmAction(question, () => client.markAllRead())
}

/**
 * Scrolls the messages by a page. Focus is usually in the composer, but a focused scrollable
 * element handles these keys itself.
 */
function turnPage(focused: Element, pages: number): (() => void) | undefined {
  const isLongText = focused.matches('textarea') && focused.scrollHeight > focused.clientHeight + 2
  if (isLongText || focused.closest('.scroller, nav, .side-view, [popover]')) return undefined
  const scroller = [
    ...(focused.closest('.conversation') ?? document).querySelectorAll('.scroller')
  ].at(-1)
  // Scroll by less than a full page, so that no message is skipped.
  return scroller && (() => scroller.scrollBy(0, pages * 0.85 * scroller.clientHeight))
}

function focusFinder(): void {
  const field = document.querySelector<HTMLInputElement>('.finder input')!
  const focus = (): void => {
    field.focus()
    field.select()
  }
  if (sideView.peek()?.kind === 'search') {
    closeView()
    field.form!.hidden = false
  }
  if (field.offsetParent) {
    focus()
    return
  }
  // Return to the list first, because a narrow window hides it while a conversation is open.
  addEventListener('hashchange', focus, { once: true })
  returnToList()
}

/** Opens the next or previous conversation in the current folder, wrapping around at the end. */
function openNeighbour(chat: Chat, step: number): void {
  const shown = chat.finder.found.peek().conversations
  const listed = step > 0 ? shown : shown.toReversed()
  const open = chat.open.peek()
  const at = listed.findIndex(
    ({ session }) => open?.kind === 'conversation' && session === open.live.session
  )
  const next = listed[at + 1] ?? listed[0]
  if (next) goTo(placeOf(next))
}

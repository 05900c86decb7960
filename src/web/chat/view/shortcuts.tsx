import { useLayoutEffect } from 'preact/hooks'
import { t } from '../language/language.ts'
import type { Chat } from '../model/chat.ts'
import { placeOf } from '../model/destination.ts'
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
    // Before the fields and lists, which have their own use of the arrow keys.
    document.addEventListener('keydown', onKeyDown, true)
    return () => document.removeEventListener('keydown', onKeyDown, true)
  }, [props.chat])
}

function actionOf(event: KeyboardEvent, props: SectionProps): (() => void) | undefined {
  const { key = '', altKey, shiftKey } = event
  const hasControl = event.ctrlKey || event.metaKey
  const step = { ArrowUp: -1, ArrowDown: 1 }[key]
  if (altKey && !hasControl && step) return () => openNeighbour(props.chat, step, shiftKey)
  if (key === 'Escape' && shiftKey && !altKey && !hasControl) return () => markAllRead(props.chat)
  if (altKey || !hasControl) return undefined
  if (key === ',') return () => showSettings(props)
  if (key === '/') return () => showSettings(props, 'shortcuts')
  if (!shiftKey) return key.toLowerCase() === 'k' ? focusFinder : undefined
  if (key.toLowerCase() !== 'f') return undefined
  return () => showView({ kind: 'search', words: '' })
}

function markAllRead({ client, notices }: Chat): void {
  void notices.attempt(() => client.markAllRead(), t.list.allRead)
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
  // A narrow window shows either the list or the conversation.
  addEventListener('hashchange', focus, { once: true })
  returnToList()
}

/**
 * The next conversation of the shown folder in this direction. After the last, the first. Unread
 * ones that notify come before muted ones.
 */
export function openNeighbour(chat: Chat, step: number, onlyUnread: boolean): void {
  const shown = chat.finder.found.peek().conversations
  const listed = step > 0 ? shown : shown.toReversed()
  const open = chat.open.peek()
  const at = listed.findIndex(
    ({ session }) => open?.kind === 'conversation' && session === open.live.session
  )
  const others = [...listed.slice(at + 1), ...listed.slice(0, Math.max(at, 0))]
  const firstWith = (count: 'notified' | 'unread') =>
    others.find(other => chat.countsOf(other)[count] > 0)
  const next = onlyUnread ? (firstWith('notified') ?? firstWith('unread')) : others[0]
  if (next) goTo(placeOf(next))
}

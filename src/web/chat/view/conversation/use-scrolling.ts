import { type ReadonlySignal, untracked, useSignal, useSignalEffect } from '@preact/signals'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Chat } from '../../model/chat.ts'
import type { Row } from '../../model/rows.ts'
import type { Timeline } from '../../model/timeline.ts'
import { isAttentive } from '../page-state.ts'

/** Older messages are loaded when the top is this near. */
const loadDistancePx = 800
const atEndPx = 40
/** While the user scrolls, visible messages are marked as read at this interval. */
const markIntervalMs = 500

/**
 * Starts with the first unread message, loads older messages, and marks visible ones as read. The
 * scroll position counts from the newest message (`column-reverse` in the style sheet), so it
 * remains when older messages are added above.
 */
export function useScrolling(chat: Chat, timeline: Timeline, rows: ReadonlySignal<Row[]>) {
  const scroller = useRef<HTMLDivElement>(null)
  const atEnd = useSignal(true)
  /** Until then, the view does not show what the user is going to read. */
  const isPlaced = useSignal(false)
  const markTimer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)
  const markSeen = (): void => {
    if (!isPlaced.peek() || !isAttentive.peek()) return
    if (atEnd.peek()) chat.markSeen()
    else chat.markSeen(newestVisible(scroller.current!))
  }
  const onScroll = (): void => {
    const { scrollTop, scrollHeight, clientHeight } = scroller.current!
    atEnd.value = -scrollTop < atEndPx
    if (scrollHeight - clientHeight + scrollTop < loadDistancePx) void timeline.loadOlder()
    markTimer.current ??= setTimeout(() => {
      markTimer.current = undefined
      markSeen()
    }, markIntervalMs)
  }
  useLayoutEffect(() => () => clearTimeout(markTimer.current), [])
  useSignalEffect(() => {
    const count = timeline.messages.value.length
    if (count > 0 && isPlaced.value && isAttentive.value && atEnd.value) untracked(markSeen)
  })
  useLayoutEffect(() => {
    if (!timeline.loaded.value) return
    const { current } = scroller
    const firstUnread = current!.querySelector('.separator.unread')
    const topPx = current!.getBoundingClientRect().top
    if (firstUnread && firstUnread.getBoundingClientRect().top < topPx) firstUnread.scrollIntoView()
    onScroll()
    isPlaced.value = true
  }, [timeline.loaded.value])
  // A short page does not fill the view, and then nothing scrolls.
  useLayoutEffect(onScroll, [rows.value])
  const toEnd = (): void => scroller.current!.scrollTo({ top: 0 })
  return { scroller, atEnd, onScroll, toEnd }
}

/** The msgid of the newest message that is visible to its end, or 0. */
function newestVisible(scroller: HTMLElement): number {
  const { bottom } = scroller.getBoundingClientRect()
  const messages = [...scroller.querySelectorAll<HTMLElement>('[data-msgid]')]
  const newest = messages.findLast(message => message.getBoundingClientRect().bottom <= bottom)
  return Number(newest?.dataset.msgid ?? 0)
}

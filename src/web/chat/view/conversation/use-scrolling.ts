import { type ReadonlySignal, untracked, useSignal, useSignalEffect } from '@preact/signals'
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import type { Chat } from '../../model/chat.ts'
import type { Row } from '../../model/rows.ts'
import type { Timeline } from '../../model/timeline.ts'
import { isAttentive } from '../page-state.ts'

/** More messages are loaded when the top or the bottom is this near. */
const loadDistancePx = 800
const atEndPx = 40
/** While the user scrolls, visible messages are marked as read at this interval. */
const markIntervalMs = 500

/**
 * Starts with the first unread message, loads more messages, and marks visible ones as read. The
 * scroll position counts from the bottom (`column-reverse` in the style sheet), so the view follows
 * new messages while it is at the end, but only as far as the first unread one remains visible.
 */
export function useScrolling(chat: Chat, timeline: Timeline, rows: ReadonlySignal<Row[]>) {
  const scroller = useRef<HTMLDivElement>(null)
  /** The newest message of the conversation is visible. */
  const atEnd = useSignal(true)
  /** Until then, the view does not show what the user is going to read. */
  const isPlaced = useSignal(false)
  /** The user has sent a message, and the view has stayed at unread messages above it. */
  const isReplyBelow = useSignal(false)
  const markTimer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)
  const markSeen = (): void => {
    const { current } = scroller
    if (!current || !isPlaced.peek() || !isAttentive.peek()) return
    // The timeline may already have messages that are not rendered.
    const newest = atEnd.peek() ? messagesOf(current).at(-1) : newestVisible(current)
    if (newest) chat.markSeen(Number(newest.dataset.msgid))
  }
  const onScroll = (): void => {
    const { scrollTop, scrollHeight, clientHeight } = scroller.current!
    atEnd.value = -scrollTop < atEndPx && !timeline.hasNewer.peek()
    if (!timeline.failed.peek()) {
      if (-scrollTop < loadDistancePx) void timeline.loadNewer()
      if (scrollHeight - clientHeight + scrollTop < loadDistancePx) void timeline.loadOlder()
    }
    if (atEnd.peek()) {
      isReplyBelow.value = false
      markSeen()
    }
    markTimer.current ??= setTimeout(() => {
      markTimer.current = undefined
      markSeen()
    }, markIntervalMs)
  }
  useLayoutEffect(() => {
    const resizes = new ResizeObserver(onScroll)
    resizes.observe(scroller.current!)
    return () => {
      resizes.disconnect()
      clearTimeout(markTimer.current)
    }
  }, [])
  useSignalEffect(() => {
    if (isPlaced.value && isAttentive.value) untracked(markSeen)
  })
  // Measured before the new rows are in the document. Safari has no scroll anchoring.
  const anchor = useMemo(
    () => (atEnd.peek() || !scroller.current ? undefined : anchorOf(scroller.current)),
    [rows.value]
  )
  useLayoutEffect(() => {
    if (!timeline.loaded.value) return
    const { current } = scroller
    if (anchor?.element.isConnected) current!.scrollBy(0, topPx(anchor.element) - anchor.topPx)
    if (!isPlaced.peek()) revealAbove(current!, current!.querySelector('.separator.unread'))
    else if (atEnd.peek()) revealAbove(current!, messageOf(current!, chat.firstToKeepVisible()))
    onScroll()
    isPlaced.value = true
  }, [rows.value, timeline.loaded.value])
  // A short page does not fill the view, and then nothing scrolls.
  useLayoutEffect(onScroll, [timeline.isReading.value, timeline.hasNewer.value])
  const toEnd = async (): Promise<void> => {
    if (timeline.hasNewer.peek()) await timeline.loadNewest()
    if (!scroller.current || timeline.failed.peek()) return
    timeline.forgetRecent()
    scroller.current.scrollTo({ top: 0 })
    onScroll()
  }
  /** Shows a new own message, unless that would skip unread ones and thereby mark them as read. */
  const showReply = (): void => {
    const { current } = scroller
    const unread = messageOf(current!, chat.firstUnread())
    const isSkipped = unread !== null && topPx(unread) + current!.scrollTop < topPx(current!)
    if (!atEnd.peek() && (isSkipped || chat.hasUnloadedUnread())) isReplyBelow.value = true
    else void toEnd()
  }
  return { scroller, atEnd, isReplyBelow, onScroll, toEnd, showReply }
}

const topPx = (element: Element): number => element.getBoundingClientRect().top

function messagesOf(scroller: Element): HTMLElement[] {
  return [...scroller.querySelectorAll<HTMLElement>('[data-msgid]')]
}

function messageOf(scroller: Element, msgid: number | undefined): Element | null {
  return msgid === undefined ? null : scroller.querySelector(`[data-msgid="${msgid}"]`)
}

/** Scrolls back to an element that is above the view. */
function revealAbove(scroller: Element, element: Element | null): void {
  if (element && topPx(element) < topPx(scroller)) element.scrollIntoView()
}

/** A visible message, which keeps its place when the rows change. */
function anchorOf(scroller: HTMLElement) {
  const element = newestVisible(scroller)
  return element && { element, topPx: topPx(element) }
}

/** The newest message that is visible to its end. */
function newestVisible(scroller: HTMLElement): HTMLElement | undefined {
  const { bottom } = scroller.getBoundingClientRect()
  return messagesOf(scroller).findLast(message => message.getBoundingClientRect().bottom <= bottom)
}

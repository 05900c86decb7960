import { type Signal, untracked, useSignal, useSignalEffect } from '@preact/signals'
import type { RefObject } from 'preact'
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import type { OpenConversation } from '../../model/open-conversation.ts'
import type { Row } from '../../model/rows.ts'
import { isAttentive } from '../page-state.ts'
import type { ConversationProps } from './conversation-props.ts'

/** More messages are loaded when the top or the bottom is this close. */
const loadDistancePx = 800
const atEndPx = 40
/** The sticky date is hidden when a date separator is this close to the top. */
const stickyDatePx = 48
/** While the user scrolls, visible messages are marked as read at this interval. */
const markIntervalMs = 500

/**
 * Starts where the user left off, or at the first unread message. Loads more messages, and marks
 * visible ones as read. The scroll position counts from the bottom (`column-reverse` in the style
 * sheet), so the view follows new messages while it is at the end, but only as far as the first
 * unread one remains visible.
 */
export function useScrolling({ chat, open }: ConversationProps, rows: readonly Row[]) {
  const { live } = open
  const { loaded, loading, hasNewer, isStored } = open.snapshot.value
  const scroller = useRef<HTMLElement>(null)
  /** Whether the conversation's newest message is visible. */
  const atEnd = useSignal(true)
  /** False until the view has scrolled to its initial position. */
  const isPlaced = useSignal(false)
  /** Whether the user sent a message while the view stayed at earlier unread messages. */
  const isReplyBelow = useSignal(false)
  const { noteVisible, markSoon } = useMarks(open, scroller, isPlaced, atEnd)
  const onScroll = (): void => {
    // The browser delivers the event with the next frame, when the view may have unmounted.
    if (!scroller.current) return
    const { scrollTop, scrollHeight, clientHeight } = scroller.current
    const { hasNewer, error } = open.snapshot.peek()
    atEnd.value = -scrollTop < atEndPx && !hasNewer
    noteVisible()
    showStickyDate(scroller.current)
    if (!error) {
      if (-scrollTop < loadDistancePx) void live.loadNewer()
      if (scrollHeight - clientHeight + scrollTop < loadDistancePx) void live.loadOlder()
    }
    if (atEnd.peek()) isReplyBelow.value = false
    markSoon()
  }
  useLayoutEffect(() => {
    const resizes = new ResizeObserver(onScroll)
    resizes.observe(scroller.current!)
    return () => resizes.disconnect()
  }, [])
  useLayoutEffect(() => handleKeys(scroller.current!, () => void toEnd()), [])
  useKeptPosition({ chat, open }, scroller, () => isPlaced.peek() && !open.isSeeking, atEnd)
  const wasStored = useRef(false)
  /** The newest message that was visible at the initial scroll position. */
  const placedAt = useRef<HTMLElement | undefined>(undefined)
  // Measure before the new rows are rendered, because Safari has no scroll anchoring.
  const anchor = useMemo(
    () => (atEnd.peek() || !scroller.current ? undefined : anchorOf(scroller.current)),
    [rows]
  )
  useLayoutEffect(() => {
    if (!loaded) return
    const { current } = scroller
    if (anchor?.element.isConnected) current!.scrollBy(0, topPx(anchor.element) - anchor.topPx)
    else if (wasStored.current && !isStored) current!.scrollTop = 0
    if (!isPlaced.peek()) revealAbove(current!, current!.querySelector('.separator.unread'))
    else if ((wasStored.current && !isStored) || (atEnd.peek() && !open.hasSkipped.peek()))
      revealAbove(current!, messageOf(current!, open.firstToKeepVisible()))
    if (!isPlaced.peek()) placedAt.current = newestVisible(current!)
    else if (wasStored.current && !isStored) skipRead(current!, open, placedAt.current)
    wasStored.current = isStored
    onScroll()
    isPlaced.value = true
  }, [rows, loaded, isStored])
  // Call the handler directly: a page too short to fill the view fires no scroll event.
  useLayoutEffect(onScroll, [loading, hasNewer])
  useLayoutEffect(() => {
    if (showTarget(scroller.current!, open)) onScroll()
  }, [open.target.value])
  const toEnd = async (): Promise<void> => {
    if (live.snapshot.hasNewer) await live.loadNewest()
    if (!scroller.current || live.snapshot.error) return
    open.forgetRecent()
    scroller.current.scrollTo({ top: 0 })
    onScroll()
  }
  /** Scrolls to the user's new message, unless that would skip unread ones. */
  const showReply = (): void => {
    const { current } = scroller
    const unread = messageOf(current!, open.firstUnread())
    const isSkipped = unread !== null && topPx(unread) + current!.scrollTop < topPx(current!)
    const hasUnloadedUnread = live.snapshot.hasNewer && live.snapshot.unread > 0
    if (!atEnd.peek() && (isSkipped || hasUnloadedUnread)) isReplyBelow.value = true
    else void toEnd()
  }
  return { scroller, atEnd, isReplyBelow, onScroll, toEnd, showReply }
}

/** Tells the conversation which messages are visible, and when to mark them as read. */
function useMarks(
  open: OpenConversation,
  scroller: RefObject<HTMLElement | null>,
  isPlaced: Signal<boolean>,
  atEnd: Signal<boolean>
) {
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined)
  const noteVisible = (): void => {
    const { current } = scroller
    if (!current || !isPlaced.peek()) return
    // The conversation may already have messages that are not rendered.
    const newest = atEnd.peek() ? messagesOf(current).at(-1) : newestVisible(current)
    const oldest = oldestVisible(current)
    if (oldest) open.noteVisible(msgidOf(oldest), newest ? msgidOf(newest) : 0, isAttentive.peek())
  }
  const mark = (): void => {
    noteVisible()
    open.markSeen()
  }
  const markSoon = (): void => {
    if (atEnd.peek()) open.markSeen()
    timer.current ??= setTimeout(() => {
      timer.current = undefined
      mark()
    }, markIntervalMs)
  }
  useLayoutEffect(() => () => clearTimeout(timer.current), [])
  useSignalEffect(() => {
    if (isPlaced.value && isAttentive.value) untracked(mark)
  })
  return { noteVisible, markSoon }
}

/**
 * Handles Tab and End. Tab focuses a visible message instead of the list's first or last control,
 * to which the browser would scroll. End jumps without animation, so that the skipped messages do
 * not count as seen. Returns a cleanup function.
 */
function handleKeys(scroller: HTMLElement, toEnd: () => void): () => void {
  const ended = new AbortController()
  const options = { signal: ended.signal, capture: true }
  const onKeyDown = (event: KeyboardEvent): void => {
    const { key, target } = event
    const isInside = scroller.contains(target as Node)
    if (key === 'End' && isInside && !(target as Element).matches('input, audio, video')) {
      event.preventDefault()
      toEnd()
    }
    if (key !== 'Tab' || (isInside && target !== scroller)) return
    const { scrollTop } = scroller
    const visible = newestVisible(scroller, '.message[data-msgid]')
    const redirect = ({ target: focused }: FocusEvent): void => {
      const message = (focused as Element).closest('li')
      if (!visible || !message || message === visible) return
      visible.querySelector<HTMLElement>('.message-actions')?.focus({ preventScroll: true })
      scroller.scrollTop = scrollTop
    }
    scroller.addEventListener('focusin', redirect, { once: true })
    setTimeout(() => scroller.removeEventListener('focusin', redirect))
  }
  document.addEventListener('keydown', onKeyDown, options)
  return () => ended.abort()
}

/** Saves the scroll position on unmount, and restores it on the next mount. */
function useKeptPosition(
  { chat: { positions }, open }: ConversationProps,
  scroller: RefObject<HTMLElement | null>,
  isSettled: () => boolean,
  atEnd: Signal<boolean>
): void {
  useLayoutEffect(() => {
    const { key } = open
    const element = scroller.current!
    const kept = positions.get(key)
    if (kept && !open.isSeeking) void open.scrollTo(kept.msgid, kept.offsetPx)
    return () => {
      if (!isSettled()) return
      const anchor = atEnd.peek() ? undefined : anchorOf(element)
      if (!anchor) positions.delete(key)
      else {
        const offsetPx = element.getBoundingClientRect().bottom - anchor.topPx
        positions.set(key, { msgid: msgidOf(anchor.element), offsetPx })
      }
    }
  }, [])
}

/**
 * Scrolls to the message that a reply, a link or a position refers to. Returns false if there is
 * none.
 */
function showTarget(scroller: Element, { target }: OpenConversation): boolean {
  const { msgid, offsetPx } = target.peek() ?? {}
  target.value = undefined
  const message = messageOf(scroller, msgid)
  if (!message) return msgid !== undefined
  if (offsetPx !== undefined) {
    scroller.scrollBy(0, topPx(message) + offsetPx - scroller.getBoundingClientRect().bottom)
    return true
  }
  message.scrollIntoView({ block: 'center' })
  message.querySelector<HTMLElement>('.message-actions')?.focus({ preventScroll: true })
  const highlight = { boxShadow: '0 0 0 3px var(--gold)' }
  message.querySelector('.bubble')?.animate([highlight, highlight, {}], 2_000)
  return true
}

const topPx = (element: Element): number => element.getBoundingClientRect().top

const msgidOf = ({ dataset }: HTMLElement): number => Number(dataset.msgid)

function messagesOf(scroller: Element, selector = '[data-msgid]'): HTMLElement[] {
  return [...scroller.querySelectorAll<HTMLElement>(selector)]
}

function messageOf(scroller: Element, msgid: number | undefined): Element | null {
  return msgid === undefined ? null : scroller.querySelector(`[data-msgid="${msgid}"]`)
}

/** Exposes the topmost messages' date to CSS once its separator has scrolled out of view. */
function showStickyDate(scroller: HTMLElement): void {
  const top = topPx(scroller)
  const nearest = messagesOf(scroller, '.separator.date').findLast(
    date => topPx(date) < top + stickyDatePx
  )
  scroller.parentElement!.dataset.date = nearest && topPx(nearest) < top ? nearest.textContent : ''
}

/** Scrolls back to an element that is above the view, with its "New messages" line. */
function revealAbove(scroller: Element, element: Element | null): void {
  if (!element || topPx(element) >= topPx(scroller)) return
  const before = element.previousElementSibling
  const first = before?.matches('.separator.unread') ? before : element
  first.scrollIntoView()
}

/**
 * A stored copy opens at the read cursor that the device has stored. If the cluster has a later
 * cursor, this moves on to the first unread message, unless the user has scrolled meanwhile.
 */
function skipRead(scroller: HTMLElement, open: OpenConversation, placedAt?: HTMLElement): void {
  const visible = newestVisible(scroller)
  if (!visible || !placedAt || open.isSeeking || msgidOf(visible) !== msgidOf(placedAt)) return
  if (open.snapshot.peek().readTo <= msgidOf(visible)) return
  const target = messageOf(scroller, open.firstUnread()) ?? messagesOf(scroller).at(-1)
  target?.scrollIntoView()
}

/** Picks a visible message as the scroll anchor, to hold in place when the rows change. */
function anchorOf(scroller: HTMLElement) {
  const element = newestVisible(scroller)
  return element && { element, topPx: topPx(element) }
}

/** The newest message whose bottom edge is visible. */
function newestVisible(scroller: HTMLElement, selector?: string): HTMLElement | undefined {
  const { bottom } = scroller.getBoundingClientRect()
  return messagesOf(scroller, selector).findLast(
    message => message.getBoundingClientRect().bottom <= bottom
  )
}

/** The oldest message that is at least partly visible. */
function oldestVisible(scroller: HTMLElement): HTMLElement | undefined {
  const top = topPx(scroller)
  const messages = messagesOf(scroller)
  const above = messages.findLastIndex(message => message.getBoundingClientRect().bottom <= top)
  return messages[above + 1]
}

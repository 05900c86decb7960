import { type Signal, untracked, useSignal, useSignalEffect } from '@preact/signals'
import type { RefObject } from 'preact'
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks'
import type { OpenConversation } from '../../model/open-conversation.ts'
import type { Row } from '../../model/rows.ts'
import { isAttentive } from '../page-state.ts'
import type { ConversationProps } from './conversation-props.ts'

/** More messages are loaded when the top or the bottom is this near. */
const loadDistancePx = 800
const atEndPx = 40
/** While the user scrolls, visible messages are marked as read at this interval. */
const markIntervalMs = 500

/**
 * Starts where the user has left, or with the first unread message. Loads more messages, and marks
 * visible ones as read. The scroll position counts from the bottom (`column-reverse` in the style
 * sheet), so the view follows new messages while it is at the end, but only as far as the first
 * unread one remains visible.
 */
export function useScrolling({ chat, open }: ConversationProps, rows: readonly Row[]) {
  const { live } = open
  const { loaded, loading, hasNewer } = open.snapshot.value
  const scroller = useRef<HTMLElement>(null)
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
    // The conversation may already have messages that are not rendered.
    const newest = atEnd.peek() ? messagesOf(current).at(-1) : newestVisible(current)
    if (newest) open.markSeen(Number(newest.dataset.msgid))
  }
  const onScroll = (): void => {
    // The browser delivers the event with the next frame, when the view may have ended.
    if (!scroller.current) return
    const { scrollTop, scrollHeight, clientHeight } = scroller.current
    const { hasNewer, error } = open.snapshot.peek()
    atEnd.value = -scrollTop < atEndPx && !hasNewer
    if (!error) {
      if (-scrollTop < loadDistancePx) void live.loadNewer()
      if (scrollHeight - clientHeight + scrollTop < loadDistancePx) void live.loadOlder()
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
  useKeptPosition({ chat, open }, scroller, () => isPlaced.peek() && !open.isSeeking, atEnd)
  useSignalEffect(() => {
    if (isPlaced.value && isAttentive.value) untracked(markSeen)
  })
  // Measured before the new rows are in the document. Safari has no scroll anchoring.
  const anchor = useMemo(
    () => (atEnd.peek() || !scroller.current ? undefined : anchorOf(scroller.current)),
    [rows]
  )
  useLayoutEffect(() => {
    if (!loaded) return
    const { current } = scroller
    if (anchor?.element.isConnected) current!.scrollBy(0, topPx(anchor.element) - anchor.topPx)
    if (!isPlaced.peek()) revealAbove(current!, current!.querySelector('.separator.unread'))
    else if (atEnd.peek()) revealAbove(current!, messageOf(current!, open.firstToKeepVisible()))
    onScroll()
    isPlaced.value = true
  }, [rows, loaded])
  // A short page does not fill the view, and then nothing scrolls.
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
  /** Shows a new own message, unless that would skip unread ones and thereby mark them as read. */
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

/** Stores the position when the view ends, and returns to it in the next one. */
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
        positions.set(key, { msgid: Number(anchor.element.dataset.msgid), offsetPx })
      }
    }
  }, [])
}

/** Scrolls to the message that a reply, a link or a position names. False if there is none. */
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

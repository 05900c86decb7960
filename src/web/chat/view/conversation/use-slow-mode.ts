import { slowModeSeconds } from '@ringset/sdk/client'
import { useEffect, useState } from 'preact/hooks'
import type { ConversationProps } from './conversation-props.ts'

/**
 * The time until slow mode allows the user's next message, in ms. Undefined if it does not limit
 * the user. While it is above 0, the component renders each second.
 */
export function useSlowMode({ chat, open }: ConversationProps): number | undefined {
  const { group, items } = open.snapshot.value
  const isLimited = group?.role === 'member' && open.subject.value?.action !== 'edit'
  const pauseMs = isLimited ? 1_000 * slowModeSeconds[group.slowMode] : 0
  const nowMs = Date.now()
  // Messages from other devices and earlier visits carry the cluster's timestamp. If that is in the
  // future, this device's clock is wrong, and the cluster decides.
  const stored = items.findLast(item => item.kind === 'message' && item.own && item.msgid)
  const storedAtMs = stored && stored.atMs <= nowMs ? stored.atMs : 0
  const wroteAtMs = chat.wroteAtMs.value.get(open.live.session)
  const lastAtMs =
    wroteAtMs !== undefined && nowMs - wroteAtMs < 2 * pauseMs ? wroteAtMs : storedAtMs
  const waitMs = Math.max(lastAtMs + pauseMs - nowMs, 0)
  const [, setRenderedAtMs] = useState(0)
  useEffect(() => {
    if (waitMs === 0) return
    const timer = setTimeout(() => setRenderedAtMs(Date.now()), waitMs % 1_000 || 1_000)
    return () => clearTimeout(timer)
  })
  return pauseMs === 0 ? undefined : waitMs
}

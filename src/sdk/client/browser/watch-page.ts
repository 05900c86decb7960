import type { NetworkEvents } from '../platform.ts'

/** Undefined in a Web Worker. */
const page = globalThis.document as Document | undefined

/**
 * Reports when a page was hidden, frozen or offline: its timers are throttled then, and its
 * connection may have been dropped silently. Returns a function that stops watching.
 */
export function watchPage({ wake, ticksRarely, setVisible }: NetworkEvents): () => void {
  const stop = new AbortController()
  const { signal } = stop
  const changed = (): void => {
    const hidden = document.visibilityState === 'hidden'
    setVisible(!hidden)
    ticksRarely(hidden)
    if (!hidden) wake()
  }
  setVisible(page?.visibilityState === 'visible')
  page?.addEventListener('visibilitychange', changed, { signal })
  // This event fires when the browser unfreezes the page.
  page?.addEventListener('resume', wake, { signal })
  self.addEventListener('pageshow', ({ persisted }) => persisted && wake(), { signal })
  addEventListener('online', wake, { signal })
  // Loopback and local networks may still work, so the connection is checked and not closed.
  addEventListener('offline', wake, { signal })
  return () => stop.abort()
}

/** Reports when the browser freezes a hidden page, and when it resumes it. */
export function watchFreeze(freeze: () => void, resume: () => void): () => void {
  const stop = new AbortController()
  const { signal } = stop
  page?.addEventListener('freeze', freeze, { signal })
  page?.addEventListener('resume', resume, { signal })
  return () => stop.abort()
}

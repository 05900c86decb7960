import type { Account } from '../model/account.ts'

const reloadIntervalMs = 60_000

/** Guards against losing or exposing a session that the browser does not store. */
export function guardLeaving(account: Account): void {
  window.addEventListener('beforeunload', event => {
    if (account.wouldLoseWork) event.preventDefault()
  })
  // End the session, or the back button would show the cached page, still signed in, to the next
  // person.
  window.addEventListener('pagehide', () => account.leave())
}

/**
 * The Content-Security-Policy of the page names the gateways that were known when it was loaded. If
 * the client must connect to a newer one, the page is loaded again, at most once per minute. The
 * limit uses the age of the page, so it also holds without storage.
 */
export function reloadWhenBlocked(): void {
  const [navigation] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[]
  document.addEventListener('securitypolicyviolation', ({ effectiveDirective }) => {
    const isTooEarly = navigation?.type === 'reload' && performance.now() < reloadIntervalMs
    if (effectiveDirective === 'connect-src' && !isTooEarly) location.reload()
  })
}

const storageKey = 'ringset reloaded'
const intervalMs = 60_000

/**
 * The Content-Security-Policy of the page names the gateways that were known when it was loaded. If
 * the client must connect to a newer one, the page is loaded again, at most once per minute.
 */
export function reloadWhenBlocked(): void {
  document.addEventListener('securitypolicyviolation', ({ effectiveDirective }) => {
    const lastMs = Number(sessionStorage.getItem(storageKey))
    if (effectiveDirective !== 'connect-src' || Date.now() - lastMs < intervalMs) return
    sessionStorage.setItem(storageKey, `${Date.now()}`)
    location.reload()
  })
}

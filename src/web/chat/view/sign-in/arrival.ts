import { signal } from '@preact/signals'

/**
 * The value that a link or the identity provider passed in `#invitation=`, `#team=` or `#oidc=`.
 */
export interface Arrival {
  readonly kind: 'invitation' | 'team' | 'oidc'
  readonly value: string
}

/** Set until the sign-in form has used it. */
export const arrival = signal(readArrival())

/** The name that a new user has entered. It is saved to the profile after sign-in. */
export const chosenName = signal<{ readonly uid: string; readonly name: string } | undefined>(
  undefined
)

// Reload, because opening a link in a tab that already shows this page changes only the fragment.
addEventListener('hashchange', () => readArrival() && location.reload())

/** Removes the code from the URL. */
export function endArrival(address = location.pathname): void {
  history.replaceState(null, '', address)
  arrival.value = undefined
  dispatchEvent(new Event('popstate'))
}

/** Returns the path in `?next=PATH`, set by another page of this site that needs a sign-in. */
export function nextPage(): string | undefined {
  const path = new URLSearchParams(location.search).get('next') ?? ''
  // Reject schemes and hosts, because the URL is untrusted.
  return /^\w[\w-]*\//.test(path) ? path : undefined
}

function readArrival(): Arrival | undefined {
  const [entry] = new URLSearchParams(location.hash.slice(1))
  const [kind, value = ''] = entry ?? []
  return kind === 'invitation' || kind === 'team' || kind === 'oidc' ? { kind, value } : undefined
}

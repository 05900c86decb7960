import { signal } from '@preact/signals'

/** What a link or the identity provider has put after `#invitation=`, `#team=` or `#oidc=`. */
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

// A link that is opened in a tab with this page changes only the fragment.
addEventListener('hashchange', () => readArrival() && location.reload())

/** Removes the code from the address. */
export function endArrival(address = location.pathname): void {
  history.replaceState(null, '', address)
  arrival.value = undefined
  dispatchEvent(new Event('popstate'))
}

/** With `?next=PATH`, another page of this site has sent the visitor here to sign in. */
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

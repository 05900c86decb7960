import { signal } from '@preact/signals'

const readAttention = (): boolean => document.visibilityState === 'visible' && document.hasFocus()

/** True while the user looks at this page. Only then messages count as read. */
export const isAttentive = signal(readAttention())

for (const event of ['focus', 'blur', 'visibilitychange', 'pageshow']) {
  const target = event === 'visibilitychange' ? document : window
  target.addEventListener(event, () => {
    isAttentive.value = readAttention()
  })
}

/** False for phones and tablets. */
export const hasKeyboard = matchMedia('(hover: hover) and (pointer: fine)')

/**
 * Set while the address must not contain names, because the browser stores its history. The address
 * `#2` then stands for the name with that number.
 */
let hiddenNames: Map<string, number> | undefined

/** The name in the address `#/NAME` is the user whose conversation is open. */
export const peerInAddress = signal(readPeer())

/** True if the previous entry of the browser's history is the list of conversations. */
let followsList = false

window.addEventListener('hashchange', () => {
  // Only a new entry has no state; see `claimAddress`.
  followsList = peerInAddress.peek() === undefined && history.state === null
  peerInAddress.value = readPeer()
})

/** Shows the list of conversations without a new entry in the browser's history. */
export function returnToList(): void {
  if (followsList) history.back()
  else location.replace('#/')
  followsList = false
}

/** With this query, a tab shows the sign-in form although a user is signed in. */
export const signInQuery = '?sign-in'

export function asksForSignIn(): boolean {
  return location.search === signInQuery
}

/** Called when a user's chat appears. */
export function beginAddresses(hidesNames: boolean): void {
  hiddenNames = hidesNames ? (hiddenNames ?? new Map()) : undefined
  if (asksForSignIn()) history.replaceState(history.state, '', location.pathname + location.hash)
}

/**
 * Shows a name in the address, also after the browser's back button, only to the user who has
 * opened that conversation.
 */
export function claimAddress(uid: string): void {
  // The browser stores the state too.
  const owner = hiddenNames ? '' : uid
  const isOfOther = (history.state?.owner ?? owner) !== owner
  history.replaceState({ owner }, '', isOfOther ? '#/' : undefined)
  if (isOfOther) peerInAddress.value = undefined
}

/** Removes the name from the address. */
export function leaveConversation(): void {
  hiddenNames = undefined
  peerInAddress.value = undefined
  history.replaceState(history.state, '', '#/')
}

export function addressOf(peer: string): string {
  if (!hiddenNames) return `#/${encodeURIComponent(peer)}`
  if (!hiddenNames.has(peer)) hiddenNames.set(peer, hiddenNames.size)
  return `#${hiddenNames.get(peer)}`
}

function readPeer(): string | undefined {
  const { hash } = location
  if (!hash.startsWith('#/')) {
    return [...(hiddenNames ?? [])].find(([, number]) => hash === `#${number}`)?.[0]
  }
  try {
    return decodeURIComponent(hash.slice(2)) || undefined
  } catch {
    return undefined
  }
}

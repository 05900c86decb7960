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

/** The name in the address `#/NAME` is the user whose conversation is open. */
export const peerInAddress = signal(readPeer())

window.addEventListener('hashchange', () => {
  peerInAddress.value = readPeer()
})

/**
 * Shows a name in the address, also after the browser's back button, only to the user who has
 * opened that conversation.
 */
export function claimAddress(uid: string): void {
  const isOfOther = (history.state?.uid ?? uid) !== uid
  history.replaceState({ uid }, '', isOfOther ? '#/' : undefined)
  if (isOfOther) peerInAddress.value = undefined
}

/** Removes the name from the address. */
export function leaveConversation(): void {
  location.replace('#/')
}

export function addressOf(peer: string): string {
  return `#/${encodeURIComponent(peer)}`
}

function readPeer(): string | undefined {
  try {
    return decodeURIComponent(location.hash.slice(2)) || undefined
  } catch {
    return undefined
  }
}

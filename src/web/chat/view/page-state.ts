import { computed, signal } from '@preact/signals'
import { localValues, preferenceKeys } from '../model/browser-storage.ts'
import { type Destination, parsePath, pathOf } from '../model/destination.ts'
import { people } from '../model/people/names.ts'

const readAttention = (): boolean => document.visibilityState === 'visible' && document.hasFocus()

/** True while the user is looking at this page. Messages are marked as read only then. */
export const isAttentive = signal(readAttention())

for (const event of ['focus', 'blur', 'visibilitychange', 'pageshow']) {
  const target = event === 'visibilitychange' ? document : window
  target.addEventListener(event, () => {
    isAttentive.value = readAttention()
  })
}

/** False for phones and tablets. */
export const hasKeyboard = matchMedia('(hover: hover) and (pointer: fine)')

function matching(query: string) {
  const media = matchMedia(query)
  const matches = signal(media.matches)
  media.addEventListener('change', () => {
    matches.value = media.matches
  })
  return matches
}

/** Whether there is room for a thread beside its conversation. */
export const isWide = matching('(min-width: 70rem)')

/** Whether the window is too narrow to show both the sidebar and a conversation. */
export const isNarrow = matching('(max-width: 44rem)')

const layouts = ['standard', 'compact', 'bubbles'] as const

/** The layout of messages that the user has chosen, if any. */
export const layoutChoice = signal(
  layouts.find(name => name === localValues.get(preferenceKeys.layout))
)

/** By default, a team in a wide window gets the denser standard layout. */
export const layout = computed(
  () =>
    layoutChoice.value ?? (people.value?.isTeam.value && !isNarrow.value ? 'standard' : 'bubbles')
)

const storedList = localValues.get(preferenceKeys.list)

/** The style of the conversation list. `auto`: sections for a team in a wide window. */
export const listChoice = signal<'auto' | 'sections' | 'recent'>(
  storedList === 'sections' || storedList === 'recent' ? storedList : 'auto'
)

/**
 * Set while URLs must not contain names, because the browser history would record them. A fragment
 * such as `#2` then stands for the path with that number.
 */
let hiddenPaths: Map<string, number> | undefined

/** The open destination, parsed from the URL fragment `#/PATH`. */
export const placeInAddress = signal(readPlace())

/** True if the previous entry of the browser's history is the conversation list. */
let followsList = false

/** The number of navigations within the page. `replaceAddress` does not count. */
export const navigations = signal(0)

/**
 * An open dialog or menu adds a history entry with the same URL, so that the back button closes it
 * and nothing else. The entry has the state `layer`, and the one below has the same number as
 * `under`. The entry stays after the dialog has closed, because removing it would race with a
 * navigation. The back button then passes over it.
 */
let currentLayer: number | undefined = history.state?.layer

/** Closes the topmost dialog or menu. Returns false if there is none. */
let closeLayer = (): boolean => false

/** Lets the back button call `close`, which must call this again if more layers are open. */
export function closeOnBack(close: () => boolean): void {
  closeLayer = close
  if (currentLayer !== undefined) return
  currentLayer = Math.random()
  const { state } = history
  history.replaceState({ ...state, under: currentLayer }, '')
  history.pushState({ ...state, under: undefined, layer: currentLayer }, '')
}

/** Handles the step from a layer's entry to the one below. Returns false for any other step. */
function leaveLayer(): boolean {
  const left = currentLayer
  currentLayer = history.state?.layer
  if (left === undefined || history.state?.under !== left) return false
  const place = placeInAddress.peek()
  if (place) replaceAddress(place)
  if (!closeLayer()) history.back()
  return true
}

// Use `popstate`, because `hashchange` fires in a later task, and keystrokes before it would go to
// the previous conversation.
window.addEventListener('popstate', () => {
  if (leaveLayer()) return
  navigations.value++
  // Only a new history entry has no state; see `claimAddress`.
  followsList = placeInAddress.peek() === undefined && history.state === null
  placeInAddress.value = readPlace()
})

/** Shows the conversation list without a new entry in the browser's history. */
export function returnToList(): void {
  if (followsList) history.go(currentLayer === undefined ? -1 : -2)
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
  hiddenPaths = hidesNames ? (hiddenPaths ?? new Map()) : undefined
  if (asksForSignIn()) history.replaceState(history.state, '', location.pathname + location.hash)
}

/**
 * Ties the history entry to this user, so that the back button does not reveal a conversation's
 * name to another user.
 */
export function claimAddress(uid: string): void {
  // Omit the uid when names are hidden, because the browser also stores the history state.
  const owner = hiddenPaths ? '' : uid
  const isOfOther = (history.state?.owner ?? owner) !== owner
  history.replaceState({ ...history.state, owner }, '', isOfOther ? '#/' : undefined)
  if (isOfOther) placeInAddress.value = undefined
}

/** Removes the conversation's name from the URL. */
export function leaveConversation(): void {
  hiddenPaths = undefined
  placeInAddress.value = undefined
  history.replaceState(history.state, '', '#/')
}

export function addressOf(place: Destination): string {
  const path = pathOf(place)
  if (!hiddenPaths) return `#/${path}`
  if (!hiddenPaths.has(path)) hiddenPaths.set(path, hiddenPaths.size)
  return `#${hiddenPaths.get(path)}`
}

export function goTo(place: Destination): void {
  location.hash = addressOf(place)
}

/** Changes the URL without adding a history entry. */
export function replaceAddress(place: Destination): void {
  history.replaceState(history.state, '', addressOf(place))
  placeInAddress.value = place
}

/** The absolute URL of a place, for sharing. */
export function linkTo(place: Destination): string {
  return `${location.origin}${location.pathname}#/${pathOf(place)}`
}

/** Returns a link's destination within this page, or undefined for other links. */
export function placeOfLink(href: string): Destination | undefined {
  const { origin, pathname, search, hash } = new URL(href)
  const isOwn = origin === location.origin && pathname === location.pathname && search === ''
  return isOwn && hash.startsWith('#/') ? parsePath(hash.slice(2)) : undefined
}

function readPlace(): Destination | undefined {
  const { hash } = location
  if (hash.startsWith('#/')) return parsePath(hash.slice(2))
  return parsePath([...(hiddenPaths ?? [])].find(([, number]) => hash === `#${number}`)?.[0] ?? '')
}

/**
 * What the browser keeps besides the client's own store. Each tab has its own user, so that two
 * people can chat in two windows of one browser. A new tab proposes the last user.
 */
export interface RememberedUser {
  /** The name of the sign-in. */
  readonly user: string
  /** The user's id in the cluster. */
  readonly uid: string
  /** The user has to sign in again, also after a reload. */
  readonly hasExpired?: boolean
}

const userKey = 'ringset user'
const draftKey = (session: string): string => `ringset draft ${session}`

export function rememberedUser(): RememberedUser | undefined {
  const stored = sessionStorage.getItem(userKey)
  return stored === null ? undefined : JSON.parse(stored)
}

/** The name of the last sign-in in this browser. */
export function lastUser(): string | undefined {
  return localStorage.getItem(userKey) ?? undefined
}

export function rememberUser(remembered: RememberedUser): void {
  // Drafts remain only for the same user.
  if (rememberedUser()?.uid !== remembered.uid) sessionStorage.clear()
  sessionStorage.setItem(userKey, JSON.stringify(remembered))
  localStorage.setItem(userKey, remembered.user)
}

/** Keeps the drafts until another user signs in. */
export function expireUser(): void {
  const expired = { ...rememberedUser(), hasExpired: true }
  sessionStorage.setItem(userKey, JSON.stringify(expired))
}

/** Also removes the drafts. */
export function forgetUser(): void {
  sessionStorage.clear()
  localStorage.removeItem(userKey)
}

/** The text that the user has written but not sent. It survives a reload. */
export function draftOf(session: string): string {
  return sessionStorage.getItem(draftKey(session)) ?? ''
}

export function saveDraft(session: string, text: string): void {
  if (text === '') sessionStorage.removeItem(draftKey(session))
  else sessionStorage.setItem(draftKey(session), text)
}

import { RingsetError } from '@ringset/base'
import { isGroup, parseSession, peerOf } from '@ringset/protocol'
import { fields, flag, integer, oneOf, optional } from '@ringset/protocol/arguments'
import { type NotifyLevel, notifyLevels } from '@ringset/protocol/features'
import type { ConversationPatch, ReadState, UserLevel } from '@ringset/protocol/packets'
import type { Call, CallAnswer } from '../calls.ts'
import type { CallOptions, Privacy } from '../message-api.ts'

interface PreferencesOptions {
  readonly uid: () => string
  readonly call: Call
  /** The version of a session's settings known to this device. */
  readonly versionOf: (session: string) => number
  readonly onState: (state: ReadState) => void
  readonly onBlockedChange: () => void
  readonly onUserLevel: () => void
}

const givenSettings = fields({
  notify: optional(oneOf([...notifyLevels, 'default'] as const)),
  muted: optional(flag),
  pinned: optional(flag),
  archived: optional(flag),
  markedUnread: optional(flag),
  clearedTo: optional(integer(0))
})

export function settingsPatch(given: unknown, name: string): ConversationPatch {
  const { notify, ...patch } = givenSettings(given, name)
  if (notify === undefined) return patch
  const muted = notify === 'mentions' || notify === 'nothing'
  // These two levels can be expressed with `muted` alone.
  return notify === 'default' || notify === 'mentions'
    ? { ...patch, muted }
    : { ...patch, muted, notify }
}

const firstLevel: UserLevel = { version: 0, notify: 'all' }
const privacyPatch = fields({
  firstMessage: optional(oneOf(['allow', 'request'] as const)),
  groupAdds: optional(oneOf(['everyone', 'contacts', 'none'] as const))
})
/** The maximum attempts per change. A change is retried if its base version is outdated. */
const attemptsMax = 8

/**
 * Retries a settings change until the stored settings reflect it. Rejects with OVERLOADED, and the
 * errors of `attempt`.
 * @param attempt sends SETTINGS with the newest version that it knows.
 */
export async function storeSettings(
  { clearedTo = 0, notify, ...flags }: ConversationPatch,
  attempt: () => Promise<ReadState>
): Promise<void> {
  for (let count = 0; count < attemptsMax; count++) {
    const state = await attempt()
    const isCleared = (state.settings?.clearedTo ?? 0) >= Math.min(clearedTo, state.latest)
    const hasLevel = flags.muted === undefined || state.settings?.notify === notify
    if (isCleared && hasLevel && hasValues(state.settings, flags)) return
  }
  throw new RingsetError('OVERLOADED')
}

/** Changes the settings of conversations and the privacy settings, and tracks the blocked users. */
export class Preferences {
  /** The blocked users, complete once `loadBlocked` resolves. Each change creates a new set. */
  blocked: ReadonlySet<string> = new Set()
  /** The user's default notification level, which every conversation state includes. */
  userLevel = firstLevel
  readonly #options: PreferencesOptions
  #blockedRead: Promise<unknown> | undefined
  #privacyVersion = 0

  constructor(options: PreferencesOptions) {
    this.#options = options
  }

  changeSettings(session: string, patch: ConversationPatch, options: CallOptions): Promise<void> {
    const { uid, call, versionOf, onState } = this.#options
    return storeSettings(patch, async () => {
      const request = { uid: uid(), session, version: versionOf(session), patch }
      const state = await call('SETTINGS', request, options)
      onState(state)
      return state
    })
  }

  /** Updates the privacy settings. An empty patch just reads them. */
  async changePrivacy(given: unknown, options: CallOptions): Promise<Privacy> {
    const patch = privacyPatch(given, 'updatePrivacy.settings')
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const request = { uid: this.#options.uid(), version: this.#privacyVersion, ...patch }
      const stored = this.#learn(await this.#options.call('PRIVACY', request, options))
      const { firstMessage, groupAdds } = stored
      if (hasValues(stored, patch)) return { firstMessage, groupAdds }
    }
    throw new RingsetError('OVERLOADED')
  }

  async setUserLevel(notify: NotifyLevel, options: CallOptions): Promise<void> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const request = { uid: this.#options.uid(), version: this.#privacyVersion, notify }
      const stored = await this.#options.call('PRIVACY', request, options)
      this.#learn(stored)
      if (stored.userLevel?.notify === notify) return
    }
    throw new RingsetError('OVERLOADED')
  }

  /** Keeps the newest level, because responses and notices may arrive in any order. */
  learnLevel(level: UserLevel | undefined): void {
    if (level === undefined || level.version <= this.userLevel.version) return
    this.userLevel = level
    this.#options.onUserLevel()
  }

  /** Discards the level. Call when it belongs to a different cluster. */
  forget(): void {
    this.userLevel = firstLevel
  }

  /** Reads the blocked users unless they are known. */
  async loadBlocked(options: CallOptions): Promise<void> {
    this.#blockedRead ??= this.changePrivacy({}, options).catch(error => {
      this.#blockedRead = undefined
      throw error
    })
    await this.#blockedRead
  }

  /** Marks the blocked users for reloading, because changes may have been missed. */
  invalidate(): void {
    this.#blockedRead = undefined
  }

  /** Handles the newest state of a session whose settings have changed. */
  received({ session, settings }: ReadState): void {
    const peer = isGroup(session) ? undefined : peerOf(parseSession(session), this.#options.uid())
    if (peer === undefined || this.blocked.has(peer) === (settings?.blocked ?? false)) return
    const blocked = new Set(this.blocked)
    if (!blocked.delete(peer)) blocked.add(peer)
    this.blocked = blocked
    this.#options.onBlockedChange()
  }

  #learn(stored: CallAnswer<'PRIVACY'>): Privacy {
    this.#privacyVersion = stored.version
    this.learnLevel(stored.userLevel)
    this.blocked = new Set(stored.blocked)
    this.#options.onBlockedChange()
    return stored
  }
}

/** Whether a patch has been applied. A flag that was never stored is false. */
export function hasValues<T extends object>(stored: T | undefined, patch: object): boolean {
  return Object.entries(patch).every(
    ([name, value]) => value === undefined || (stored?.[name as keyof T] ?? false) === value
  )
}

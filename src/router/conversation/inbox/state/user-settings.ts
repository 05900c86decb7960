import { bool, list, record, struct, uint } from '@ringset/base/encoding'
import { eraMessages, parseSession, peerOf } from '@ringset/protocol'
import type { NotifyLevel } from '@ringset/protocol/features'
import {
  type ConversationPatch,
  type ConversationSettings,
  conversationLimits,
  defaultConversationSettings,
  firstMessage,
  groupAdds,
  notifyLevel,
  type PayloadOf,
  type Privacy,
  storedSettingsFields,
  uid,
  userLevel
} from '@ringset/protocol/packets'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { RestrictionTasks } from './restriction-tasks.ts'

/** One row per user. For most users, its counts make lookups of the other rows unnecessary. */
export interface PrivacyRow extends Row, Omit<Privacy, 'version'> {
  version: number
  /** When `firstMessage` became `request`. */
  requestsSinceMs: number
  /** The number of conversations for which the user has settings. */
  settingsCount: number
  /** The number of users who have blocked this user. */
  blockerCount: number
}

interface SettingsRow extends Row {
  settings: ConversationSettings
}

/** The part of a user's settings that the other member's slot, or a group's home, needs. */
export type Restriction = Pick<ConversationSettings, 'version' | 'blocked' | 'clearedTo'>
interface RestrictionRow extends Row, Restriction {}

const privacyFields = struct({
  version: uint(),
  firstMessage,
  groupAdds,
  blocked: list(uid),
  requestsSinceMs: uint(),
  settingsCount: uint(),
  blockerCount: uint()
})
const storedSettings = record(storedSettingsFields)
const noUsers: string[] = []

/**
 * Returns the next settings version. It skips ahead in a new era, because devices and restrictions
 * may hold versions that were lost with an earlier era.
 */
export function nextVersion(version: number, era: number): number {
  return Math.max(version, era * eraMessages) + 1
}

/** Per-user conversation and privacy settings. */
export class UserSettings {
  readonly tasks: RestrictionTasks
  readonly #privacy: SlotTable<PrivacyRow>
  readonly #settings: SlotTable<SettingsRow>
  readonly #restrictions: SlotTable<RestrictionRow>

  constructor(catalog: RowCatalog) {
    this.tasks = new RestrictionTasks(catalog)
    this.#privacy = new SlotTable<PrivacyRow>(catalog, {
      name: 'privacy',
      version: 1,
      holds: 'content',
      grantsAccess: true,
      move: 'copied',
      of: rowOwners.name,
      extraBytes: row => 80 * row.blocked.length,
      blank: key => ({
        key,
        dirty: false,
        version: 0,
        firstMessage: 'allow',
        groupAdds: 'everyone',
        blocked: noUsers,
        requestsSinceMs: 0,
        settingsCount: 0,
        blockerCount: 0,
        userLevel: undefined
      }),
      read: (row, reader) => {
        Object.assign(row, privacyFields.read(reader))
        if (reader.remaining > 0) row.userLevel = userLevel.read(reader)
      },
      write: (row, writer) => {
        privacyFields.write(writer, row)
        if (row.userLevel) userLevel.write(writer, row.userLevel)
      }
    })
    this.#settings = new SlotTable<SettingsRow>(catalog, {
      name: 'settings',
      version: 1,
      holds: 'content',
      grantsAccess: true,
      move: 'copied',
      of: rowOwners.member,
      extraBytes: () => 100,
      blank: key => ({ key, dirty: false, settings: defaultConversationSettings }),
      read: (row, reader) => {
        row.settings = storedSettings.read(reader)
        if (reader.remaining > 0) row.settings.notify = notifyLevel.read(reader)
      },
      write: ({ settings }, writer) => {
        storedSettings.write(writer, settings)
        if (settings.notify) notifyLevel.write(writer, settings.notify)
      }
    })
    this.#restrictions = new SlotTable<RestrictionRow>(catalog, {
      name: 'restriction',
      version: 1,
      holds: 'content',
      grantsAccess: true,
      move: 'copied',
      of: rowOwners.restricted,
      blank: key => ({ key, dirty: false, version: 0, blocked: false, clearedTo: 0 }),
      ...storedAs(struct({ version: uint(), blocked: bool(), clearedTo: uint() }))
    })
  }

  privacy(rows: RowReader, { slot, uid }: UserRef): Readonly<PrivacyRow> {
    return this.#privacy.ofSlot(rows, slot, uid)
  }

  /** Returns a user's settings for a conversation, or undefined if they were never changed. */
  of(rows: RowReader, user: UserRef, session: string): ConversationSettings | undefined {
    if (this.privacy(rows, user).settingsCount === 0) return undefined
    const { settings } = this.#settings.peek(rows, user.slot, `${session}/${user.uid}`)
    return settings.version === 0 ? undefined : settings
  }

  /**
   * Returns the copy of a user's restriction that is stored in another slot.
   * @param slot the other member's slot, or the group's home slot.
   */
  restriction(rows: RowReader, slot: number, session: string, by: string): Restriction {
    return this.#restrictions.peek(rows, slot, `${session}/${by}`)
  }

  /** Whether the user has blocked `peer`. */
  blocks(rows: RowReader, user: UserRef, peer: string): boolean {
    return this.privacy(rows, user).blocked.includes(peer)
  }

  /** Whether `peer`, the other member of the session, has blocked the user. */
  isBlocked(rows: RowReader, user: UserRef, session: string, peer: string): boolean {
    if (this.privacy(rows, user).blockerCount === 0) return false
    return this.#restrictions.ofSlot(rows, user.slot, `${session}/${peer}`).blocked
  }

  /** Changes a user's privacy settings. A delayed request is ignored, as its version is stale. */
  changePrivacy(rows: RowReader, slot: number, change: PayloadOf<'PRIVACY'>, wallMs: number): void {
    const row = this.#privacy.ofSlot(rows, slot, change.uid)
    if (change.version !== row.version) return
    const { firstMessage = row.firstMessage, groupAdds = row.groupAdds } = change
    if (firstMessage !== row.firstMessage) row.requestsSinceMs = wallMs
    this.#privacy.touch(Object.assign(row, { version: row.version + 1, firstMessage, groupAdds }))
  }

  setUserLevel(rows: RowReader, { slot, uid }: UserRef, notify: NotifyLevel, era: number): void {
    const row = this.#privacy.ofSlot(rows, slot, uid)
    row.userLevel = { version: nextVersion(row.userLevel?.version ?? 0, era), notify }
    this.#privacy.touch(row)
  }

  /**
   * Changes a user's settings for a conversation. Even a no-op change increments the version,
   * because an earlier request may still arrive.
   * @returns `stale` if `version` is out of date, or `full` if a limit is reached.
   */
  change(
    rows: RowReader,
    { slot, uid }: UserRef,
    session: string,
    { version, patch }: { readonly version: number; readonly patch: ConversationPatch },
    era: number
  ): 'changed' | 'stale' | 'full' {
    const privacy = this.#privacy.ofSlot(rows, slot, uid)
    const row = this.#settings.ofSlot(rows, slot, `${session}/${uid}`)
    const before = row.settings
    if (version !== before.version) return 'stale'
    const given = Object.entries(patch).filter(([, value]) => value !== undefined)
    const clearedTo = Math.max(before.clearedTo, patch.clearedTo ?? 0)
    const next = nextVersion(version, era)
    const after = { ...before, ...Object.fromEntries(given), clearedTo, version: next }
    if (patch.muted !== undefined && patch.notify === undefined) delete after.notify
    const isFirst = version === 0
    if (isFirst && privacy.settingsCount >= conversationLimits.settings) return 'full'
    if (after.blocked !== before.blocked) {
      const peer = peerOf(parseSession(session), uid)!
      const others = privacy.blocked.filter(one => one !== peer)
      if (after.blocked && others.length >= conversationLimits.blockedUsers) return 'full'
      this.#privacy.touch(
        Object.assign(privacy, { blocked: after.blocked ? [...others, peer] : others })
      )
    }
    if (isFirst) {
      privacy.settingsCount++
      this.#privacy.touch(privacy)
    }
    row.settings = after
    this.#settings.touch(row)
    return 'changed'
  }

  /**
   * Keeps the restriction with the highest version.
   * @param slot the other member's slot, or the group's home slot.
   */
  restrict(rows: RowReader, slot: number, change: PayloadOf<'RESTRICT'>): void {
    const { uid, session, version, blocked, clearedTo } = change
    const row = this.#restrictions.ofSlot(rows, slot, `${session}/${uid}`)
    if (version <= row.version) return
    if (blocked !== row.blocked) {
      const privacy = this.#privacy.ofSlot(rows, slot, peerOf(parseSession(session), uid)!)
      privacy.blockerCount += blocked ? 1 : -1
      this.#privacy.touch(privacy)
    }
    this.#restrictions.touch(Object.assign(row, { version, blocked, clearedTo }))
  }
}

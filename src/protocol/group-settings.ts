/*
 * A group's settings. Packets, commands, rows, SDK validation and CLI options are derived from this
 * file: see "Add a group setting" in docs/internals/extending.md.
 */

export interface GroupSettings {
  /** The title, at most 128 bytes. If empty (the default), display the group name instead. */
  readonly title: string
  /** The group's description, at most 1,024 bytes. */
  readonly description: string
  /** Who may join without an invitation: nobody (default), anyone after approval, or anyone. */
  readonly joining: 'closed' | 'approval' | 'open'
  /**
   * What a new member may read: messages sent since joining, or the full history. The default is
   * `all` for a group that is created as `open`, and otherwise `joined`.
   */
  readonly history: 'joined' | 'all'
  /**
   * Who may read without joining. `anyone` has an effect only while joining would reveal the same
   * messages: see `readersOf`. Default: `members`.
   */
  readonly reading: 'members' | 'anyone'
  /** Who may send messages. Default: `members`. */
  readonly posting: 'members' | 'admins'
  /**
   * Who may add users and see the invitation. The default is `members` for a group that is created
   * as `open`, and otherwise `admins`.
   */
  readonly adding: 'members' | 'admins'
  /** Who may mention all members at once. Default: `admins`. */
  readonly alerting: 'members' | 'admins'
  /** Minimum interval between a member's messages; admins and bots are exempt. Default: `off`. */
  readonly slowMode: 'off' | '10s' | '30s' | '1m' | '5m' | '15m' | '1h'
  /** An archived group can be read, but accepts no new messages or members. Default: `active`. */
  readonly status: 'active' | 'archived'
  /**
   * What a user may read after leaving or being removed: what was readable before, or nothing. With
   * `auto` (the default), the group's namespace decides, and guests keep nothing.
   */
  readonly formerMembers: 'auto' | 'keep' | 'nothing'
  /**
   * The application's data, such as the state of an order: a JSON object of at most 1,024 bytes.
   * Only a back end can set it, and a new value replaces the whole object. Erasing a user does not
   * change it, so keep personal data out of it.
   */
  readonly data?: GroupData | undefined
}

/** A JSON object: see `GroupSettings.data`. */
export type GroupData = Readonly<Record<string, unknown>>

/** An enum-valued setting. */
export type GroupChoice = Exclude<keyof GroupSettings, 'title' | 'description' | 'data'>

/** The allowed values of each choice, with the default first. Released values never change. */
export const groupChoices: { readonly [K in GroupChoice]: readonly GroupSettings[K][] } = {
  joining: ['closed', 'approval', 'open'],
  history: ['joined', 'all'],
  reading: ['members', 'anyone'],
  posting: ['members', 'admins'],
  adding: ['admins', 'members'],
  alerting: ['admins', 'members'],
  slowMode: ['off', '10s', '30s', '1m', '5m', '15m', '1h'],
  status: ['active', 'archived'],
  formerMembers: ['auto', 'keep', 'nothing']
}

/** The interval for each `slowMode` value. */
export const slowModeSeconds: Readonly<Record<GroupSettings['slowMode'], number>> = {
  off: 0,
  '10s': 10,
  '30s': 30,
  '1m': 60,
  '5m': 300,
  '15m': 900,
  '1h': 3_600
}

/** Metadata the SDK does not need: `--help` text. */
export const groupChoiceFacts: Record<GroupChoice, { help: string }> = {
  joining: { help: 'how users join without an invitation' },
  history: { help: 'what new members may read' },
  reading: { help: 'who may read an open group without joining' },
  posting: { help: 'who may write' },
  adding: { help: 'who may add users' },
  alerting: { help: 'who may mention all' },
  slowMode: { help: "minimum interval between a member's messages" },
  status: { help: 'archived: read-only' },
  formerMembers: { help: 'what users may still read after they have left' }
}

/** An object with one property for each choice. */
export function mapChoices<T>(
  make: (values: readonly string[], name: GroupChoice) => T
): Record<GroupChoice, T> {
  return Object.fromEntries(
    Object.entries(groupChoices).map(([name, values]) => [name, make(values, name as GroupChoice)])
  ) as Record<GroupChoice, T>
}

export const defaultGroupSettings = {
  title: '',
  description: '',
  ...mapChoices(values => values[0])
} as GroupSettings

/**
 * Returns who can read a group: only admitted members, anyone who joins, or anyone. With
 * `cluster.isolateTenants`, this is further limited to users in the group's tenant.
 */
export function readersOf(
  { joining, history, reading, status }: GroupSettings,
  isDissolved: boolean
): 'members' | 'anyone who joins' | 'anyone' {
  if (joining !== 'open' || status !== 'active' || isDissolved) return 'members'
  return history === 'all' && reading === 'anyone' ? 'anyone' : 'anyone who joins'
}

/**
 * The settings of a deleted group, and of the `dissolve` event that deletes it. No request can set
 * this status, and no response shows it.
 */
export const deletedSettings = {
  title: '',
  description: '',
  status: 'deleted' as GroupSettings['status']
} as const

/** Whether these are the settings of a deleted group, or of the event that deletes one. */
export function isDeleted({ status }: { readonly status?: string | undefined }): boolean {
  return status === deletedSettings.status
}

export function isKnownSetting(name: string, value: string): boolean {
  if (name === 'title' || name === 'description') return true
  const choice = name as GroupChoice
  return Object.hasOwn(groupChoices, name) && groupChoices[choice].some(one => one === value)
}

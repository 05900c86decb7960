/** How a user appears to others. */
export interface Profile {
  readonly uid: string
  /** The display name. It is not unique, so show it together with the handle. */
  readonly name: string
  /**
   * A unique lower-case name, without the leading `@`. A handle from another tenant ends with
   * `@TENANT`.
   */
  readonly handle: string
  readonly status: string
  /** Changes whenever the picture changes. Empty if there is no picture. */
  readonly pictureId: string
  /** Absent for an active user. `invited` means that the user has not signed in yet. */
  readonly state?: 'invited' | 'deactivated' | undefined
  /** True for a bot or an incoming webhook. Applications should show a label. */
  readonly isBot?: boolean | undefined
  /** True for a guest, who sees only their own groups. Applications should show a label. */
  readonly isGuest?: boolean | undefined
}

/** A feature that may be disabled, by configuration or until an upgrade is finalized. */
export type Feature =
  'calls' | 'directorySearch' | 'disappearingMessages' | 'files' | 'linkPreviews' | 'push'

/** The user's own profile, and how the directory works for this user. */
export interface OwnProfile extends Profile {
  /** Whether `search` finds this user. */
  readonly isListed: boolean
  /**
   * Whether the user may search the directory. It is false if the operator has switched `search`
   * off, and for a guest.
   */
  readonly canSearch: boolean
  /** Whether a message to a uid without a profile fails with USER_UNKNOWN. */
  readonly refusesUnknownUsers: boolean
  /** The required prefix for the user's group and room names. Empty without tenant isolation. */
  readonly namePrefix: string
  /** Whether the user may download their data with `POST /v1/export-user`. */
  readonly mayExport?: boolean
  /** Whether the user may invite people with `Team`. */
  readonly mayInvite?: boolean
  /**
   * Whether the user may invite and change guests, with built-in accounts or an identity provider.
   */
  readonly mayManageGuests?: boolean
  /** `directory.teamName`, if it is set. */
  readonly teamName?: string
  /** The features that are enabled. Later versions may add names. */
  readonly features?: Feature[]
}

/** A partial profile update. Omitted fields are left unchanged. */
export interface ProfileChange {
  /** 1 to 64 characters. */
  readonly name?: string | undefined
  /** 1 to 32 letters and digits, with single `.`, `_` or `-` between them. */
  readonly handle?: string | undefined
  /** At most 140 characters. */
  readonly status?: string | undefined
  readonly isListed?: boolean | undefined
  /** PNG, JPEG or WebP of at most 32 KiB and 1,024 × 1,024 pixels. An empty value removes it. */
  readonly picture?: Uint8Array | undefined
}

/** A group that any user may join. */
export interface OpenGroup {
  readonly name: string
  readonly title: string
  readonly description: string
  readonly memberCount: number
  readonly isMember: boolean
}

import { pagesOf } from '@ringset/base/async'
import type { OpenGroup } from '@ringset/protocol/features'
import type { CallOptions, EntryClient } from '../api.ts'

/** A link with which up to `limit` people create their own accounts. */
export interface TeamLink {
  readonly id: string
  readonly limit: number
  readonly used: number
  readonly expiresAtMs: number
  /** True while the link does not work, because its creator may no longer invite. */
  readonly isSuspended?: boolean
}

/** A personal invitation. To build the link, append `/#invitation=` and `code` to the chat URL. */
export interface PersonalLink {
  readonly uid: string
  /** Empty with an identity provider: the guest just signs in with the invited address. */
  readonly code: string
  readonly expiresAtMs: number
  /** Whether the invitation was mailed. Absent if no attempt was made. */
  readonly mailed?: boolean
}

/** A user who sees only their own groups and their members. */
export interface Guest {
  readonly uid: string
  /** The address with which the user signs in, if the uid is opaque. */
  readonly userName?: string | undefined
  readonly name: string
  /**
   * The guest's state. `invited`: the guest has not signed in yet. `expired`: the access has ended.
   */
  readonly state: 'active' | 'invited' | 'expired' | 'deactivated'
  /** The time of the invitation; ms since 1970. */
  readonly sinceMs: number
  /** When access expires, in ms since 1970; 0 for never. */
  readonly untilMs: number
  readonly invitedBy: string
  readonly groups: readonly string[]
  /** True if the invitation link has expired, or its creator may no longer invite. */
  readonly isLinkExpired?: boolean
}

/** The invitation of a member who has never signed in. */
export interface PendingInvitation {
  readonly uid: string
  /** The address with which the user signs in, if the uid is opaque. */
  readonly userName?: string | undefined
  readonly name: string
  /** A link is also `expired` while its creator may no longer invite. */
  readonly state: 'invited' | 'expired'
}

/** The scope and duration of a guest's access. */
export interface GuestAccess {
  /** Up to 50 groups, in which the caller is a member who may add users. */
  readonly groups: readonly string[]
  /** When access expires, in ms since 1970; 0 for never. */
  readonly untilMs?: number | undefined
}

type GuestPage = { guests: Guest[]; isPartial: boolean; nextPageToken?: string }
type InvitationPage = { accounts: PendingInvitation[]; isPartial: boolean; nextPageToken?: string }
type LinkPage = { links: TeamLink[]; isPartial: boolean; nextPageToken?: string }

const groupPagesMax = 10

/** Sets a longer default timeout. A slow mail server may take 8 s for each of several steps. */
function patiently(options?: CallOptions): CallOptions {
  return { ...options, timeoutMs: options?.timeoutMs ?? 60_000 }
}

/**
 * Open groups, invitations and guests: see docs/build/features.md. Calls reject like `request`. All
 * except `groups`, `otherGroups` and `groupsWithGuests` need `OwnProfile.mayInvite` or, for guests,
 * `mayManageGuests`, and otherwise reject with FORBIDDEN.
 */
export class Team {
  readonly #client: Pick<EntryClient, 'request'>

  constructor(client: Pick<EntryClient, 'request'>) {
    this.#client = client
  }

  /**
   * Lists up to 50 open groups. Each word of `text` must be a prefix of a word of the name, title
   * or description.
   * @param after the `next` cursor from the previous page, even if that page was empty.
   */
  groups(
    text?: string,
    after?: string,
    options?: CallOptions
  ): Promise<{ groups: OpenGroup[]; next?: string; isPartial: boolean }> {
    return this.#post('find-groups', { text, after }, options)
  }

  /** The open groups that the user has not joined, among the first 500. */
  async otherGroups(options?: CallOptions): Promise<{ groups: OpenGroup[]; isPartial: boolean }> {
    const all = { groups: [] as OpenGroup[], isPartial: false }
    let after: string | undefined
    for (let pages = 0; pages < groupPagesMax; pages++) {
      const page = await this.groups(undefined, after, options)
      all.groups.push(...page.groups.filter(({ isMember }) => !isMember))
      all.isPartial ||= page.isPartial
      after = page.next
      if (after === undefined) return all
    }
    return { ...all, isPartial: true }
  }

  /**
   * Sets `OwnProfile.teamName` for all users. Resolves with false if nothing was changed.
   * @param options with `ifNew`, the call takes effect only for a cluster's first user. The team
   *   then also gets the default group `general`.
   */
  async setName(
    name: string,
    { ifNew = false, ...options }: CallOptions & { readonly ifNew?: boolean | undefined } = {}
  ): Promise<boolean> {
    const body = { name, ifNew }
    return (await this.#post<{ isChanged: boolean }>('admin/team', body, options)).isChanged
  }

  /**
   * Creates an account, or replaces its unused link. Rejects with ACCOUNT_EXISTS.
   * @param user a user name, or an e-mail address. The link is mailed there if the cluster can send
   * mail.
   */
  invite(user: string, name?: string, options?: CallOptions): Promise<PersonalLink> {
    return this.#postOnce('admin/invite-account', { uid: user, name }, patiently(options))
  }

  /**
   * Lists up to 100 invitations of members, ordered by uid.
   * @param after the `next` cursor from the previous page, even if that page was empty.
   */
  async invitations(
    after?: string,
    options?: CallOptions
  ): Promise<{ invitations: PendingInvitation[]; next?: string; isPartial: boolean }> {
    const body = { pageToken: after }
    const page = await this.#post<InvitationPage>('admin/list-invitations', body, options)
    const { accounts: invitations, isPartial, nextPageToken: next } = page
    return { invitations, isPartial, ...(next && { next }) }
  }

  /**
   * Revokes the invitation of a member or a guest. Rejects with ACCOUNT_EXISTS if it was accepted.
   */
  revokeInvitation(uid: string, options?: CallOptions): Promise<unknown> {
    return this.#postOnce('admin/revoke-invitation', { uid }, options)
  }

  /**
   * Like `invite`, for a guest. Without `untilMs`, a guest who is invited again keeps the expiry.
   * Rejects with ACCOUNT_EXISTS, NOT_MEMBER and NOT_ADMIN.
   */
  inviteGuest(
    user: string,
    access: GuestAccess,
    name?: string,
    options?: CallOptions
  ): Promise<PersonalLink> {
    return this.#postOnce('admin/invite-guest', { uid: user, name, ...access }, patiently(options))
  }

  /**
   * Lists up to 50 guests, ordered by uid.
   * @param after the `next` cursor from the previous page, even if that page was empty.
   */
  async guests(
    after?: string,
    options?: CallOptions
  ): Promise<{ guests: Guest[]; next?: string; isPartial: boolean }> {
    const answer = this.#post<GuestPage>('admin/list-guests', { pageToken: after }, options)
    const { nextPageToken: next, ...page } = await answer
    return { ...page, ...(next && { next }) }
  }

  /**
   * Replaces the expiry, even after it has passed, or adds the guest to further groups, or
   * removes the guest from some. Rejects with ACCOUNT_NOT_FOUND, NOT_MEMBER and NOT_ADMIN.
   */
  updateGuest(
    uid: string,
    change: Partial<GuestAccess> & { readonly removedGroups?: readonly string[] },
    options?: CallOptions
  ): Promise<unknown> {
    return this.#post('admin/update-guest', { uid, ...change }, options)
  }

  /**
   * Makes a member a guest of these groups. The user leaves all others, and permanently loses
   * access to their past messages. Rejects with ACCOUNT_NOT_FOUND, NOT_MEMBER and NOT_ADMIN.
   */
  demoteMember(uid: string, access: GuestAccess, options?: CallOptions): Promise<unknown> {
    return this.#post('admin/demote-member', { uid, ...access }, patiently(options))
  }

  /** Makes a guest an ordinary user. Rejects with ACCOUNT_NOT_FOUND. */
  promoteGuest(uid: string, options?: CallOptions): Promise<unknown> {
    return this.#postOnce('admin/promote-guest', { uid }, options)
  }

  /**
   * Given up to 100 of the user's groups, returns those that have a guest with unexpired access.
   */
  groupsWithGuests(
    groups: readonly string[],
    options?: CallOptions
  ): Promise<{ groups: string[]; isPartial: boolean }> {
    return this.#post('find-groups-with-guests', { groups }, options)
  }

  /**
   * Creates a team link. To build its URL, append `/#team=` and `code` to the chat page's URL. The
   * code cannot be retrieved later.
   */
  createLink(
    body: { limit: number; ttlSeconds: number },
    options?: CallOptions
  ): Promise<TeamLink & { code: string }> {
    return this.#postOnce('admin/create-team-link', body, options)
  }

  /** Lists the team links that have not expired. */
  async links(options?: CallOptions): Promise<{ links: TeamLink[]; isPartial: boolean }> {
    const all = { links: [] as TeamLink[], isPartial: false }
    const pages = pagesOf(page => this.#post<LinkPage>('admin/list-team-links', page, options))
    for await (const page of pages) {
      all.links.push(...page.links)
      all.isPartial ||= page.isPartial
    }
    return all
  }

  /** Revokes a team link. Accounts created with it are kept. */
  revokeLink(id: string, options?: CallOptions): Promise<unknown> {
    return this.#postOnce('admin/revoke-team-link', { id }, options)
  }

  #postOnce<T>(path: string, body: object, options?: CallOptions): Promise<T> {
    return this.#client.request('POST', path, { ...options, body })
  }

  /** Sends a request that is safe to retry. */
  #post<T>(path: string, body: object, options?: CallOptions): Promise<T> {
    return this.#client.request('POST', path, { ...options, body, idempotent: true })
  }
}

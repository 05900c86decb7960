import { randomBytes } from 'node:crypto'
import { type Clock, type Log, RingsetError } from '@ringset/base'
import { accountUid } from '@ringset/base/input'
import type { ClusterConfig } from '@ringset/control/config'
import { isUid, readUid, userNameOf } from '@ringset/protocol'
import {
  type Account,
  accountRecords,
  type Passkey,
  revokedLink,
  teamRecords,
  type UserRole
} from '@ringset/protocol/records'
import { featureLevels, hasLevel, type TableView } from '@ringset/routing-table'
import { isLeaked } from '@ringset/routing-table/access'
import { Addresses } from '../records/addresses.ts'
import type { Collection } from '../records/collection.ts'
import { type Records, taskRetryMs } from '../records/records.ts'
import { readAvailable } from '../records/sets.ts'
import { SharedIndex } from '../records/shared-index.ts'
import { hashOf } from '../sign-in/guesses/known-sources.ts'
import { hasLostKey, type LinkCreator } from './link-creator.ts'

export interface BuiltInOptions {
  readonly settings: ClusterConfig['entry']
  /** Name of the cluster, which authenticator apps show. */
  readonly cluster: string
  /** The current name of the team, which invitations show. */
  readonly teamName?: () => string | undefined
  readonly clock: Clock
  readonly log: Log
  table(): TableView
  /** Returns the uid that currently owns a user name. */
  currentUid(userName: string): Promise<string>
  /** Whether the creator of an account's link is still authorized. */
  hasLinkSource(uid: string, account: Account): Promise<boolean>
}

/** An account as operators see it. */
export interface AccountView {
  readonly uid: string
  /** Set if the uid is opaque. */
  readonly userName: string | undefined
  readonly name: string
  readonly role: UserRole
  readonly state: 'active' | 'invited' | 'reset' | 'expired' | 'provider'
  readonly createdAtMs: number
  /** The kinds of the account's second factors. */
  readonly factors: string[]
}

export interface Invitation {
  readonly name?: string | undefined
  readonly role?: UserRole | undefined
  /** See `Account.isOfNarrowKey`. */
  readonly isOfNarrowKey?: boolean | undefined
  /** See `Account.isOfNewUser`. It applies only to a new account. */
  readonly isOfNewUser?: boolean | undefined
  /** See `Account.inviter`. */
  readonly inviter?: string | undefined
  readonly creator?: LinkCreator & Pick<NonNullable<Account['link']>, 'teamLink'>
  /** Replaces the random part of the link: see `linkCode`. */
  readonly secret?: Buffer
}

/**
 * A check for callers that may not grant roles. It sees the role of an account in the same write
 * that changes it, and throws to reject the change.
 */
export type AccountGuard = (role: UserRole | undefined, isReset?: boolean) => void

/** The secret part of a link. */
export interface Link {
  readonly code: string
  readonly expiresAtMs: number
}

/** The record owner of the account list. */
const listOwner = 'accounts'
/** The page size of `list`. */
const pageAccounts = 100

/**
 * Like `accountUid`, but also accepts the uid of a later user with the same name, such as
 * `ann~417`.
 */
export function accountNameOrUid(given: string): string | undefined {
  const userName = userNameOf(given)
  if (userName === given) return accountUid(given)
  return accountUid(userName) === userName && isUid(given) ? given : undefined
}

/** Returns the handle that an account gets, unless that handle is taken. */
export const preferredHandle = (userName: string): string => userNameOf(userName).split('@')[0]!

export const newAccountId = (): string => randomBytes(9).toString('base64url')

/** The code that appears after `#invitation=` in an account's link. */
export function linkCode(uid: string, secret: Buffer): string {
  return [Buffer.from(uid), secret].map(part => part.toString('base64url')).join('.')
}

export const isRevoked = (account?: Account): boolean => account?.link?.hash === revokedLink.hash

/** Whether the user has never signed in, and has an invitation, which may have expired. */
export function isInvited(account: Account): boolean {
  return account.link?.isReset === false && !isRevoked(account)
}

/** User accounts, stored as records. All methods also reject with router errors. */
export class Accounts {
  /** Keyed by factor id. A passkey is valid only while the account lists it. */
  readonly passkeys: Collection<Passkey>
  readonly addresses: Addresses
  readonly #accounts: Collection<Account>
  readonly #listed: SharedIndex<unknown>
  readonly #reviews: Collection<object>
  readonly #wallMs: () => number
  readonly #table: () => TableView

  constructor(records: Records, wallMs: () => number, table: () => TableView) {
    this.#table = table
    this.#wallMs = wallMs
    this.#accounts = records.collection(accountRecords.account)
    this.passkeys = records.collection(accountRecords.passkey)
    this.#reviews = records.collection(teamRecords.creationReview)
    this.addresses = new Addresses(records)
    this.#listed = new SharedIndex(records, accountRecords.list)
  }

  async get(uid: string): Promise<Account | undefined> {
    return (await this.#accounts.get(uid))?.value
  }

  /** Creates an account, or replaces its unused link. Rejects with ACCOUNT_EXISTS. */
  async invite(
    uid: string,
    { name, role, isOfNarrowKey, isOfNewUser, inviter, creator, secret: given }: Invitation,
    lifetimeMs: number,
    guard?: AccountGuard
  ): Promise<Link> {
    const { link, secret } = this.#newLink(uid, lifetimeMs, given)
    const userName = await this.addresses.keep(uid)
    await this.#listed.write(uid, { owner: listOwner, key: uid, value: {} })
    await this.#update(uid, before => {
      guard?.(before?.role, before?.link?.isReset)
      if (before?.passwordHash ?? before?.provider) throw new RingsetError('ACCOUNT_EXISTS')
      const known = before ?? {
        name: '',
        role: 'none' as const,
        createdAtMs: this.#wallMs(),
        isOfNewUser
      }
      const isReset = before?.link?.isReset ?? false
      return {
        ...known,
        ...(name && { name }),
        ...(role && { role }),
        userName,
        link: { ...link, ...creator, isReset },
        isOfNarrowKey,
        inviter
      }
    })
    return secret
  }

  /** Disables the link of an invitation. Rejects with ACCOUNT_NOT_FOUND and ACCOUNT_EXISTS. */
  async revokeInvitation(uid: string, guard?: AccountGuard): Promise<Account> {
    return await this.change(uid, before => {
      guard?.(before.role)
      if (before.link?.isReset !== false)
        throw new RingsetError('ACCOUNT_EXISTS', `${uid} has already accepted the invitation`)
      // Its creator may invite the user again: see `refuseTakeover`.
      const { creatorUid, teamLink } = before.link
      return { ...before, link: { ...revokedLink, creatorUid, teamLink } }
    })
  }

  /** Deletes the password. The caller then signs the user out. Rejects with ACCOUNT_NOT_FOUND. */
  async reset(
    uid: string,
    lifetimeMs: number,
    withFactors = false,
    guard?: AccountGuard,
    creator?: LinkCreator
  ): Promise<Link> {
    const { link, secret } = this.#newLink(uid, lifetimeMs)
    await this.change(uid, ({ passwordHash, ...rest }) => {
      guard?.(rest.role)
      const isReset = passwordHash !== undefined || rest.link?.isReset === true
      const deleted = withFactors && { factors: [], factorSecrets: undefined }
      return {
        ...rest,
        ...deleted,
        link: { ...link, ...creator, isReset },
        isOfNarrowKey: guard && true
      }
    })
    if (withFactors) {
      for await (const { key } of this.passkeys.all(uid)) await this.passkeys.delete(uid, key)
    }
    return secret
  }

  /** Rejects with ACCOUNT_NOT_FOUND, and with FORBIDDEN if a narrow key could gain the role. */
  async setRole(uid: string, role: UserRole): Promise<void> {
    await this.change(uid, before => {
      if (role === 'none' || !before.isOfNarrowKey) return { ...before, role }
      const remedy = 'first reset its password and its second factors'
      throw new RingsetError(
        'FORBIDDEN',
        `this account's latest sign-in link was disclosed to an API key: ${remedy}`
      )
    })
  }

  /** Looks up the account that a link belongs to. Rejects with INVITATION_INVALID. */
  async open(code: string): Promise<{ uid: string; account: Account }> {
    const uid = readUid(code.split('.')[0]!)
    const found = uid === undefined ? undefined : await this.get(uid)
    return { uid: uid!, account: this.#requireLink(found, code) }
  }

  /**
   * Sets the password, and invalidates the link in the same write. Rejects with INVITATION_INVALID.
   */
  async accept(uid: string, code: string, passwordHash: string): Promise<Account> {
    return await this.#update(uid, before => {
      const { link, inviter: _, ...rest } = this.#requireLink(before, code)
      return withNewPassword({ ...(rest as Account), keyStamp: link!.keyStamp }, passwordHash)
    })
  }

  /** Rejects with SIGN_IN_REFUSED if the password has changed since `oldHash` was read. */
  async changePassword(uid: string, oldHash: string, passwordHash: string): Promise<void> {
    await this.#update(uid, before => {
      if (before?.passwordHash !== oldHash) throw new RingsetError('SIGN_IN_REFUSED')
      return withNewPassword(before, passwordHash)
    })
  }

  /** Records a user of an identity provider, so that operators can find the uid. */
  async note(uid: string, facts: Pick<Account, 'name' | 'role' | 'provider'>): Promise<Account> {
    return await this.#update(uid, async before => {
      if (before === undefined)
        await this.#listed.write(uid, { owner: listOwner, key: uid, value: {} })
      return { createdAtMs: this.#wallMs(), ...before, ...facts }
    })
  }

  /**
   * Removes the user from the account list, and frees the address. The account itself is deleted
   * with the user's other records.
   */
  async erase(uid: string): Promise<void> {
    await this.addresses.erase(uid)
    await this.#listed.write(uid, { owner: listOwner, key: uid })
  }

  /**
   * Lists accounts, sorted by uid. `isPartial` means that the users of an unavailable set are
   * missing.
   * @param after the `next` value of the previous page.
   * @param prefix restricts the list to the tenant with this prefix.
   */
  async list(
    after?: string,
    prefix = '',
    isSelected: (account: Account) => boolean = () => true
  ): Promise<{ accounts: AccountView[]; next: string | undefined; isPartial: boolean }> {
    const { items, next, isPartial } = await this.#listed.listAll(listOwner, {
      prefix,
      tenant: prefix || undefined,
      after,
      limit: pageAccounts
    })
    const { found, hasGaps } = await readAvailable(items, ({ key }) => this.#accounts.get(key))
    const selected = found.filter(({ value }) => isSelected(value))
    const accounts = selected.map(item => {
      const { name, userName, role, createdAtMs } = item.value
      const factors = [...new Set(item.value.factors?.map(({ kind }) => kind))]
      return {
        uid: item.owner,
        userName,
        name,
        role,
        factors,
        createdAtMs,
        state: this.#stateOf(item.value)
      }
    })
    return { accounts, next, isPartial: isPartial || hasGaps }
  }

  #stateOf({ provider, link, role, keyStamp }: Account): AccountView['state'] {
    if (provider !== undefined) return 'provider'
    if (link === undefined) return isLeaked(this.#table().table, keyStamp) ? 'expired' : 'active'
    if (this.#hasEnded(link, role)) return 'expired'
    return link.isReset ? 'reset' : 'invited'
  }

  /** Rejects with ACCOUNT_NOT_FOUND. */
  change(uid: string, change: (before: Account) => Account): Promise<Account> {
    return this.#update(uid, before => {
      if (before === undefined || before.provider) throw new RingsetError('ACCOUNT_NOT_FOUND')
      return change(before)
    })
  }

  /**
   * Writes an account, and assigns it an id if it is new. If the user becomes or stops being an
   * administrator, a task reviews what the user has created: see `Creations`.
   */
  async #update(
    uid: string,
    change: (before?: Account) => Account | Promise<Account>
  ): Promise<Account> {
    let needsReview = false
    const review = (delayMs: number) =>
      this.#reviews.put(uid, 'role', {}, { dueAtMs: this.#wallMs() + delayMs })
    const account = await this.#accounts.update(uid, '', async before => {
      const after = await change(before)
      if (before === undefined) return { ...after, id: newAccountId() }
      needsReview =
        (before.role === 'administrator') !== (after.role === 'administrator') &&
        hasLevel(this.#table().table, featureLevels.creations)
      // This task is for a crash after the write.
      if (needsReview) await review(taskRetryMs)
      return after
    })
    if (needsReview) await review(0)
    return account
  }

  /** Creates a link. Only its hash is stored, so a backup contains no usable link. */
  #newLink(uid: string, lifetimeMs: number, secret: Buffer = randomBytes(24)) {
    const code = linkCode(uid, secret)
    const expiresAtMs = this.#wallMs() + lifetimeMs
    return {
      link: { hash: hashOf(code), createdAtMs: this.#wallMs(), expiresAtMs },
      secret: { code, expiresAtMs }
    }
  }

  #hasEnded(link: NonNullable<Account['link']>, role: UserRole): boolean {
    const wallMs = this.#wallMs()
    return (
      link.expiresAtMs <= wallMs || hasLostKey(link, this.#table().table, wallMs, role !== 'none')
    )
  }

  #requireLink(found: Account | undefined, code: string): Account {
    if (found?.link?.hash === hashOf(code) && !this.#hasEnded(found.link, found.role)) return found
    throw new RingsetError('INVITATION_INVALID')
  }
}

/**
 * Sets the password, and clears any lockout that a password thief caused by entering wrong codes.
 */
function withNewPassword(before: Account, passwordHash: string): Account {
  const secrets = before.factorSecrets
  return {
    ...before,
    passwordHash,
    factorSecrets: secrets && { ...secrets, wrongCodes: 0, pausedUntilMs: 0 }
  }
}

import { randomBytes } from 'node:crypto'
import { ignoring, RingsetError } from '@ringset/base'
import { requireAction } from '@ringset/control/config'
import { Limiter, limiterEnv } from '@ringset/limits'
import { hashOfApiKey } from '@ringset/net'
import { botSuffix, groupSession, isBotUid, isUid } from '@ringset/protocol'
import { teamRecords } from '@ringset/protocol/records'
import { type KeyStamp, requireOpen } from '@ringset/routing-table/access'
import { checkedName } from '@ringset/services/accounts'
import type { ServiceContext } from '@ringset/services/foundation'
import { type Collection, type Item, placedId } from '@ringset/services/records'
import type { PostParser } from './parsers.ts'
import { rateLimits } from './rate-limits.ts'
import { botRecords, type StoredWebhook, webhooksPerGroup } from './records.ts'
import { isDisabled } from './suspensions.ts'

/** The rates apply at each entry point. */
export const webhookLimits = {
  creationsPerMinute: 10,
  /**
   * @limit Bots and link previews: posts per webhook per minute, at each entry point →
   * `RATE_LIMITED`
   */
  postsPerMinute: 60,
  /**
   * The combined rate limit for all webhooks created by one user.
   * @limit Bots and link previews: posts per minute across all webhooks of one creator →
   * `RATE_LIMITED`
   */
  postsPerMinutePerUser: 300,
  /**
   * @limit Bots and link previews: size of a request to an incoming webhook (bytes) → status 413
   */
  requestBytes: 256 * 1024
} as const

const idOf = (secretHash: string): string => secretHash.slice(0, 12)

/**
 * Secret URLs that post to one group. Each webhook posts as a dedicated group member, which is a
 * bot without a key.
 */
export class IncomingWebhooks {
  readonly #context: ServiceContext
  readonly #webhooks: Collection<StoredWebhook>
  readonly #creations: Limiter
  readonly #posts: Limiter
  readonly #postsOfUser: Limiter

  constructor(context: ServiceContext) {
    this.#context = context
    this.#webhooks = context.records.collection(botRecords.incoming)
    this.#creations = new Limiter(
      rateLimits.webhookCreations,
      limiterEnv(context),
      webhookLimits.creationsPerMinute
    )
    this.#posts = new Limiter(
      rateLimits.webhookPosts,
      limiterEnv(context),
      webhookLimits.postsPerMinute
    )
    this.#postsOfUser = new Limiter(
      rateLimits.creatorPosts,
      limiterEnv(context),
      webhookLimits.postsPerMinutePerUser
    )
  }

  /**
   * Lists the incoming webhooks of a group. Like the other admin calls, it rejects with FORBIDDEN
   * and OUTSIDE_TENANT.
   */
  async list(admin: string, group: string) {
    await this.#requireAdmin(admin, group)
    const { items } = await this.#webhooks.list(group)
    items.sort((a, b) => a.value.createdAtMs - b.value.createdAtMs)
    return await Promise.all(
      items.map(async item => {
        const manager = await this.#managerOf(item)
        const { key: id, value } = item
        const managedBy = manager ?? value.managedBy ?? value.createdBy
        return { ...value, id, managedBy, isActive: manager !== undefined }
      })
    )
  }

  /**
   * Creates a webhook. The record is written first, so that an admin can clean up after a failure.
   */
  async create(
    admin: string,
    group: string,
    given: string,
    keyStamp?: KeyStamp
  ): Promise<{ id: string; path: string }> {
    const { asBackend, asUser, clock, directory } = this.#context
    await this.#requireAdmin(admin, group)
    await asUser(admin).check(groupSession(group))
    this.#creations.of(admin).take()
    if ((await this.#webhooks.list(group)).items.length >= webhooksPerGroup) {
      throw new RingsetError('FORBIDDEN', `a group can have at most ${webhooksPerGroup} webhooks`)
    }
    const shown = {
      field: 'profile.name',
      place: groupSession(group),
      text: checkedName(given)
    } as const
    const name = checkedName(await asUser(admin).examine(shown))
    const secret = randomBytes(24).toString('base64url')
    const secretHash = hashOfApiKey(secret)
    const id = idOf(secretHash)
    const uid = this.#newUid(admin, group)
    await this.#webhooks.put(group, id, {
      uid,
      name,
      secretHash,
      createdBy: admin,
      keyStamp,
      createdAtMs: Math.floor(clock.wallMs())
    })
    await directory.ensureBot({ uid, name, userName: `hook-${id.slice(0, 4)}` }, false)
    await asBackend().group(group, { uid: admin }).add([uid])
    if ((await asBackend().group(group).info()).posting === 'admins')
      await asBackend().group(group).setRole([uid], 'admin')
    return { id, path: `/v1/hooks/${Buffer.from(group).toString('base64url')}/${secret}` }
  }

  async remove(admin: string, group: string, id: string): Promise<void> {
    await this.#requireAdmin(admin, group)
    const webhook = await this.#webhooks.get(group, id)
    if (webhook === undefined) return
    await this.#context.asBackend().group(group, { uid: webhook.value.uid }).leave()
    await this.#webhooks.delete(group, id)
  }

  /**
   * @param request the request body. It is parsed only if the webhook URL is valid.
   * @param options `key` is the post's idempotency key.
   * @returns the mentions that notify no one. The message is stored without them.
   */
  async post(
    parser: PostParser,
    { group: encodedGroup, secret }: { group: string; secret: string },
    request: Buffer,
    { contentType = '', key }: { contentType?: string | undefined; key?: string | undefined } = {}
  ): Promise<string[]> {
    const { asUser, config } = this.#context
    const group = Buffer.from(encodedGroup, 'base64url').toString()
    const secretHash = hashOfApiKey(secret)
    requireOpen(this.#context.table().table, group)
    const webhook = isUid(group) ? await this.#webhooks.get(group, idOf(secretHash)) : undefined
    if (webhook?.value.secretHash !== secretHash)
      throw new RingsetError('FORBIDDEN', 'no webhook has this address')
    const { uid, createdBy } = webhook.value
    requireOpen(this.#context.table().table, uid)
    this.#posts.of(uid).take()
    this.#postsOfUser.of(createdBy).take()
    const manager = await this.#managerOf(webhook)
    if (manager === undefined) {
      throw new RingsetError(
        'FORBIDDEN',
        'this webhook is suspended: the webhook or its creator was banned, deactivated, erased or made a guest, or has left the group or tenant, or no admin can take ownership of the webhook, or it was created with a leaked or suspended API key'
      )
    }
    const session = groupSession(group)
    const { text, ...wanted } = await parser.parse(
      createdBy,
      'slackPostText',
      request,
      config.limits.bodyBytes,
      contentType
    )
    const found = await Promise.all(wanted.mentions.map(name => this.#member(group, name, manager)))
    const mentions = found.filter(member => member !== undefined)
    const unreached = wanted.mentions.filter((_, i) => found[i] === undefined)
    const append = (mentionsAll: true | undefined) =>
      asUser(uid)
        .append(
          { session, body: { text, mentions, mentionsAll }, ...(key !== undefined && { key }) },
          { onBehalfOf: manager }
        )
        .catch(error => {
          throw error.code === 'MESSAGE_ID_REUSED'
            ? new RingsetError('IDEMPOTENCY_KEY_REUSED')
            : error
        })
    if (wanted.mentionsAll) {
      if (await append(true).catch(ignoring('NOT_ADMIN'))) return unreached
      unreached.push('channel')
    }
    await append(undefined)
    return unreached
  }

  /** Finds a member by handle, or else by uid. A bad mention must not cause the post to fail. */
  async #member(group: string, name: string, viewer: string): Promise<string | undefined> {
    const { asUser, directory } = this.#context
    const uid = (await directory.resolve(name, viewer).catch(() => undefined))?.uid ?? name
    const role =
      isUid(uid) &&
      (await asUser(uid)
        .roleIn(group)
        .catch(() => undefined))
    return role ? uid : undefined
  }

  /** Generates a uid in the group's slot, so that the two stay in one set. */
  #newUid(admin: string, group: string): string {
    const { directory } = this.#context
    const view = this.#context.table()
    const prefix = directory.prefixOf(admin)
    // The two colons avoid collisions, because ordinary bots cannot have such a uid.
    const uidOf = (id: string): string => `${prefix}hook:${id}${botSuffix}`
    const wanted = view.slotOf(directory.prefixOf(group) === prefix ? group : admin)
    return uidOf(placedId(view.table!.slotCount, id => view.slotOf(uidOf(id)) === wanted))
  }

  /**
   * The member with whose permissions the webhook posts: its creator, or the admin who has taken it
   * over. Returns undefined while the webhook is suspended. Any changes are saved to the record.
   */
  async #managerOf({ owner: group, key, value, version }: Item<StoredWebhook>) {
    const { clock, table } = this.#context
    const hasEnded = (value.suspendsAtMs ?? Number.POSITIVE_INFINITY) <= clock.wallMs()
    if (hasEnded || isDisabled(table().table, value, value.keyStamp)) return undefined
    const { uid, createdBy, managedBy = createdBy, isBanned: wasBanned = false } = value
    const [role, ...states] = await Promise.all([
      this.#context.asUser(uid).roleIn(group),
      this.#stateOf(uid),
      this.#stateOf(managedBy, value.createdAtMs)
    ])
    const [ofWebhook, ofManager] = states
    const hasBan =
      (ofWebhook !== 'active' && ofWebhook !== 'unknown') ||
      (ofManager === 'revoked' && managedBy === createdBy && !value.takenOver) ||
      (wasBanned && states.includes('unknown'))
    let manager: string | undefined
    if (role && !hasBan) {
      const isActive = ofManager === 'active' || ofManager === 'unknown'
      const mayPost = isActive && !this.#isSeparated(managedBy, group)
      if (mayPost && (await this.#context.asUser(managedBy).roleIn(group))) manager = managedBy
      // The creator knows the URL, so it must stop working after a ban or when the creator leaves.
      else if (!isActive || managedBy !== createdBy || value.takenOver)
        manager = await this.#activeAdmin(group)
    }
    if (hasBan !== wasBanned || (manager ?? managedBy) !== managedBy) {
      const changed = { ...value, isBanned: hasBan, managedBy: manager ?? managedBy }
      await this.#webhooks.put(group, key, changed, { version })
    }
    return manager
  }

  /** Finds an active admin, preferring the group's owner. */
  async #activeAdmin(group: string): Promise<string | undefined> {
    const { asBackend } = this.#context
    for (const { uid } of await asBackend().group(group).members({ only: 'admins' })) {
      if (isBotUid(uid) || this.#isSeparated(uid, group)) continue
      if (['active', 'unknown'].includes(await this.#stateOf(uid))) return uid
    }
    return undefined
  }

  /**
   * Returns a user's state. `revoked` means that the user is banned, is a guest now, or was erased.
   * A deactivation also bans the user, but not for abuse.
   * @param sinceMs an erasure since this time counts even if version 3.0 has reused the uid.
   */
  async #stateOf(
    uid: string,
    sinceMs?: number
  ): Promise<'active' | 'revoked' | 'deactivated' | 'unknown'> {
    const { asBackend, records } = this.#context
    const wasErased = async (): Promise<boolean> =>
      sinceMs !== undefined && ((await asBackend().erasure(uid)).finishedAtMs ?? 0) > sinceMs
    try {
      const [{ users }, isOtherPerson] = await Promise.all([
        asBackend().request(uid, 'LOOKUP', { uids: [uid] }),
        wasErased()
      ])
      const { guest, bannedSinceMs } = users[0]!
      if (isOtherPerson || guest !== undefined) return 'revoked'
      if (bannedSinceMs === 0) return 'active'
      const deactivation = await records.collection(teamRecords.deactivation).get(uid, uid)
      return deactivation?.value.staysBanned === false ? 'deactivated' : 'revoked'
    } catch (error) {
      return ignoring('SET_UNAVAILABLE')(error as RingsetError) ?? 'unknown'
    }
  }

  /**
   * A member can belong to another tenant, if the membership predates that tenant or its isolation.
   */
  #isSeparated(uid: string, group: string): boolean {
    const { config, directory } = this.#context
    return config.cluster.isolateTenants && directory.prefixOf(uid) !== directory.prefixOf(group)
  }

  async #requireAdmin(uid: string, group: string): Promise<void> {
    if (this.#isSeparated(uid, group)) throw new RingsetError('OUTSIDE_TENANT')
    requireAction(this.#context.config, 'manage', group, this.#context.table)
    const role = (await this.#context.asUser(uid).roleIn(group)) ?? 'member'
    if (role === 'member')
      throw new RingsetError('FORBIDDEN', 'only a group admin can manage webhooks')
  }
}

import { randomBytes } from 'node:crypto'
import { RingsetError } from '../../../base/errors.ts'
import { RateLimit } from '../../../base/rate-limit.ts'
import { hashOfApiKey } from '../../../net/clients/token.ts'
import { botRecords, type StoredWebhook } from '../../../protocol/records/bot-records.ts'
import { teamRecords } from '../../../protocol/records/team-records.ts'
import { botSuffix, groupSession, isBotUid, isUid } from '../../../protocol/session.ts'
import type { ExamineField } from '../../entry/service/examine-field.ts'
import { checkedName } from '../../foundation/directory/names.ts'
import type { ParserThread } from '../../foundation/parsing/parser-thread.ts'
import type { Collection, Item } from '../../foundation/records/collection.ts'
import { placedId } from '../../foundation/records/placed-id.ts'
import { ignoring, isBanned, requireSets } from '../team/team-ports.ts'
import type { BotPorts } from './bots.ts'
import { checkAsUser, checkQuotas, roleIn } from './user-rights.ts'

/** See docs/reference/limits.md. The rates apply at each entry point. */
export const webhookLimits = {
  perGroup: 20,
  creationsPerMinute: 10,
  postsPerMinute: 60,
  /** For all webhooks that one user has created. */
  postsPerMinutePerUser: 300,
  requestBytes: 256 * 1024
} as const

/** Asks the hook of the cluster. Each resolves with the text to store. */
export interface Moderation {
  readonly examine: ExamineField
  examineMessage(uid: string, session: string, text: string): Promise<string>
}

const idOf = (secretHash: string): string => secretHash.slice(0, 12)

/**
 * Secret addresses that post to one group. Each has its own member, a bot without a key (ADR 198).
 */
export class IncomingWebhooks {
  readonly #ports: BotPorts
  readonly #parser: ParserThread
  readonly #moderation: Moderation | undefined
  readonly #webhooks: Collection<StoredWebhook>
  readonly #creations: RateLimit
  readonly #posts: RateLimit
  readonly #postsOfUser: RateLimit

  constructor(ports: BotPorts, parser: ParserThread, moderation: Moderation | undefined) {
    const { nowMs } = ports.clock
    this.#ports = ports
    this.#parser = parser
    this.#moderation = moderation
    this.#webhooks = ports.records.collection(botRecords.incoming)
    this.#creations = new RateLimit(webhookLimits.creationsPerMinute, nowMs)
    this.#posts = new RateLimit(webhookLimits.postsPerMinute, nowMs)
    this.#postsOfUser = new RateLimit(webhookLimits.postsPerMinutePerUser, nowMs)
  }

  /** Like the other calls of admins, it rejects with FORBIDDEN. */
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

  /** The record comes first, so that an admin can remove what a failure leaves. */
  async create(admin: string, group: string, given: string): Promise<{ id: string; path: string }> {
    const { backend, clock, directory } = this.#ports
    requireSets(this.#ports)
    await this.#requireAdmin(admin, group)
    await checkAsUser(this.#ports, admin, groupSession(group))
    this.#creations.take(admin)
    if ((await this.#webhooks.list(group)).items.length >= webhookLimits.perGroup) {
      throw new RingsetError('FORBIDDEN', `a group has at most ${webhookLimits.perGroup} webhooks`)
    }
    const field = {
      field: 'profile.name',
      uid: admin,
      place: groupSession(group),
      text: checkedName(given)
    } as const
    const name = checkedName((await this.#moderation?.examine(field)) ?? given)
    const secret = randomBytes(24).toString('base64url')
    const secretHash = hashOfApiKey(secret)
    const id = idOf(secretHash)
    const uid = this.#newUid(admin, group)
    await this.#webhooks.put(group, id, {
      uid,
      name,
      secretHash,
      createdBy: admin,
      createdAtMs: Math.floor(clock.wallMs())
    })
    await directory.ensureBot({ uid, name, userName: `hook-${id.slice(0, 4)}` }, false)
    await backend.group(group, { uid: admin }).add([uid])
    if ((await backend.group(group).info()).posting === 'admins')
      await backend.group(group).setRole([uid], 'admin')
    return { id, path: `/v1/hooks/${Buffer.from(group).toString('base64url')}/${secret}` }
  }

  async remove(admin: string, group: string, id: string): Promise<void> {
    await this.#requireAdmin(admin, group)
    const webhook = await this.#webhooks.get(group, id)
    if (webhook === undefined) return
    await this.#ports.backend.group(group, { uid: webhook.value.uid }).leave()
    await this.#webhooks.delete(group, id)
  }

  /** @param request is parsed only for a valid address. */
  async post(encodedGroup: string, secret: string, request: Buffer): Promise<void> {
    const { backend, config } = this.#ports
    const group = Buffer.from(encodedGroup, 'base64url').toString()
    const secretHash = hashOfApiKey(secret)
    const webhook = isUid(group) ? await this.#webhooks.get(group, idOf(secretHash)) : undefined
    if (webhook?.value.secretHash !== secretHash)
      throw new RingsetError('FORBIDDEN', 'no webhook has this address')
    const { uid, createdBy } = webhook.value
    this.#posts.take(uid)
    this.#postsOfUser.take(createdBy)
    const manager = await this.#managerOf(webhook)
    if (manager === undefined) {
      throw new RingsetError(
        'FORBIDDEN',
        'this webhook is suspended: it or its creator is banned, it is not a member, or the group has no active admin'
      )
    }
    const session = groupSession(group)
    const text = await this.#parser.parse(
      createdBy,
      'slackPostText',
      request,
      config.limits.bodyBytes
    )
    await checkAsUser(this.#ports, manager, session)
    await checkQuotas(this.#ports, uid, session).catch(ignoring('SET_UNAVAILABLE'))
    const body = (await this.#moderation?.examineMessage(uid, session, text)) ?? text
    await backend.append({ uid, session, body })
  }

  /** In the slot of the group, so that the two stay in one set (ADR 207). */
  #newUid(admin: string, group: string): string {
    const { directory } = this.#ports
    const view = this.#ports.table()
    const prefix = directory.prefixOf(admin)
    // No bot with a key can have a uid with two colons.
    const uidOf = (id: string): string => `${prefix}hook:${id}${botSuffix}`
    const wanted = view.slotOf(directory.prefixOf(group) === prefix ? group : admin)
    return uidOf(placedId(view.table!.slotCount, id => view.slotOf(uidOf(id)) === wanted))
  }

  /**
   * The member with whose rights the webhook posts: its creator, or the admin who has taken it
   * over. Undefined while it is suspended. It stores what has changed (ADR 207).
   */
  async #managerOf({ owner: group, key, value, version }: Item<StoredWebhook>) {
    const { uid, createdBy, managedBy = createdBy, isBanned: wasBanned = false } = value
    const [role, ...states] = await Promise.all([
      roleIn(this.#ports, group, uid),
      this.#stateOf(uid),
      this.#stateOf(createdBy)
    ])
    const [ofWebhook, ofCreator] = states
    const hasBan =
      (ofWebhook !== 'active' && ofWebhook !== 'unknown') ||
      ofCreator === 'banned' ||
      (wasBanned && states.includes('unknown'))
    const manager = role && !hasBan ? await this.#activeManager(group, managedBy) : undefined
    if (hasBan !== wasBanned || (manager ?? managedBy) !== managedBy) {
      const changed = { ...value, isBanned: hasBan, managedBy: manager ?? managedBy }
      await this.#webhooks.put(group, key, changed, { version })
    }
    return manager
  }

  /** `present` if that user is still an active member; otherwise an admin, the owner first. */
  async #activeManager(group: string, present: string): Promise<string | undefined> {
    const { backend } = this.#ports
    const isActive = async (uid: string): Promise<boolean> =>
      !(await isBanned(this.#ports, uid).catch(ignoring('SET_UNAVAILABLE')))
    if ((await roleIn(this.#ports, group, present)) && (await isActive(present))) return present
    const admins = (await backend.group(group).members())
      .filter(({ uid, role }) => role !== 'member' && !isBotUid(uid))
      .sort((a, b) => Number(b.role === 'owner') - Number(a.role === 'owner'))
    for (const { uid } of admins) if (await isActive(uid)) return uid
    return undefined
  }

  /** A deactivation and an erasure also ban the user, but not for abuse. */
  async #stateOf(uid: string): Promise<'active' | 'banned' | 'departed' | 'unknown'> {
    const { backend, records } = this.#ports
    try {
      const { bannedSinceMs } = (await backend.lookup([uid]))[0]!
      if (bannedSinceMs === 0) return 'active'
      const deactivation = await records.collection(teamRecords.deactivation).get(uid, uid)
      if (deactivation?.value.staysBanned === false) return 'departed'
      const { state, finishedAtMs = 0 } = await backend.erasure(uid)
      return state === 'running' || finishedAtMs >= bannedSinceMs ? 'departed' : 'banned'
    } catch (error) {
      return ignoring('SET_UNAVAILABLE')(error as RingsetError) ?? 'unknown'
    }
  }

  async #requireAdmin(uid: string, group: string): Promise<void> {
    const role = (await roleIn(this.#ports, group, uid)) ?? 'member'
    if (role === 'member')
      throw new RingsetError('FORBIDDEN', 'only an admin of the group manages its webhooks')
  }
}

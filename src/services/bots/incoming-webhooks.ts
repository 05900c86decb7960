import { randomBytes } from 'node:crypto'
import { RingsetError } from '../../base/errors.ts'
import { RateLimit } from '../../base/rate-limit.ts'
import { hashOfApiKey } from '../../net/clients/token.ts'
import { botRecords, type StoredWebhook } from '../../protocol/records/bot-records.ts'
import { botSuffix, groupSession, isUid } from '../../protocol/session.ts'
import { checkedName } from '../directory/names.ts'
import type { ExamineField } from '../entry/service/examine-field.ts'
import type { ParserThread } from '../parsing/parser-thread.ts'
import type { Collection } from '../records/collection.ts'
import { isBanned, requireSets } from '../team/team-ports.ts'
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
      items.map(async ({ key, value }) => ({
        ...value,
        id: key,
        isActive: await this.#isActive(group, value)
      }))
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
    // No bot with a key can have a uid with two colons.
    const uid = `${directory.prefixOf(admin)}hook:${id}${botSuffix}`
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
    const webhook = isUid(group)
      ? (await this.#webhooks.get(group, idOf(secretHash)))?.value
      : undefined
    if (webhook?.secretHash !== secretHash)
      throw new RingsetError('FORBIDDEN', 'no webhook has this address')
    const { uid, createdBy } = webhook
    this.#posts.take(uid)
    this.#postsOfUser.take(createdBy)
    if (!(await this.#isActive(group, webhook))) {
      throw new RingsetError(
        'FORBIDDEN',
        'this webhook or its creator is no longer an active member of the group'
      )
    }
    const session = groupSession(group)
    const text = await this.#parser.parse(
      createdBy,
      'slackPostText',
      request,
      config.limits.bodyBytes
    )
    // The address must not outlast its creator's right to write.
    await checkAsUser(this.#ports, webhook.createdBy, session)
    await checkQuotas(this.#ports, uid, session)
    const body = (await this.#moderation?.examineMessage(uid, session, text)) ?? text
    await backend.append({ uid, session, body })
  }

  /** The creator knows the address, which must not outlast a ban or a removal. */
  async #isActive(group: string, { uid, createdBy }: StoredWebhook): Promise<boolean> {
    const isMember = async (one: string) =>
      (await roleIn(this.#ports, group, one)) && !(await isBanned(this.#ports, one))
    return (await Promise.all([uid, createdBy].map(isMember))).every(Boolean)
  }

  async #requireAdmin(uid: string, group: string): Promise<void> {
    const role = (await roleIn(this.#ports, group, uid)) ?? 'member'
    if (role === 'member')
      throw new RingsetError('FORBIDDEN', 'only an admin of the group manages its webhooks')
  }
}

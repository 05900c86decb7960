import { randomBytes } from 'node:crypto'
import { ignoring, RingsetError } from '@ringset/base'
import { hashOfApiKey } from '@ringset/net'
import { PublicHttpClient } from '@ringset/net/http'
import { botSuffix, isBotUid, isUid, p2pSession, parseSession } from '@ringset/protocol'
import type { RecordChange } from '@ringset/protocol/packets'
import { isLeaked, type KeyStamp, requireOpen } from '@ringset/routing-table/access'
import { checkedName, checkedStatus } from '@ringset/services/accounts'
import {
  conversationsOf,
  refuseRetired,
  retire,
  type ServiceContext,
  type UserCalls
} from '@ringset/services/foundation'
import { type Collection, compareAndSet, conflict, type Item } from '@ringset/services/records'
import type { UserKeys } from '@ringset/services/routes'
import { type BotCommand, type BotDelivery, botRecords, type StoredBot } from './records.ts'
import { isDisabled, sourceOf } from './suspensions.ts'

export const botLimits = {
  /** @limit Bots and link previews: commands per bot → `BAD_REQUEST` */
  commands: 25,
  descriptionBytes: 100,
  urlBytes: 1_000
} as const

const botKeyPrefix = 'rsb_'

export interface BotChange {
  readonly newKey: boolean
  /** An empty string removes the webhook. */
  readonly webhookUrl?: string | undefined
  readonly isTrusted: boolean
  /** The stamp for the new key and the new webhook. */
  readonly keyStamp?: KeyStamp | undefined
}

/** Bot accounts: see docs/build/bots.md. Methods also reject with router errors. */
export class Bots {
  readonly #context: ServiceContext
  readonly #bots: Collection<StoredBot>
  readonly #commands: Collection<readonly BotCommand[]>
  readonly #deliveries: Collection<BotDelivery>

  constructor(context: ServiceContext) {
    this.#context = context
    this.#bots = context.records.collection(botRecords.bot)
    this.#commands = context.records.collection(botRecords.commands)
    this.#deliveries = context.records.collection(botRecords.delivery)
  }

  /**
   * Returns the bot, or undefined if it does not exist, is banned or is deactivated. A key or a
   * webhook that a leaked or suspended API key has set is omitted, and so is a key from before a
   * ban.
   */
  async active(uid: string): Promise<StoredBot | undefined> {
    requireOpen(this.#context.table().table, uid)
    const bot = await this.#bots.get(uid, uid)
    if (bot === undefined) return undefined
    const { bannedSinceMs, notBeforeMs } = await this.#accessOf(uid)
    if (bannedSinceMs > 0) return undefined
    const { table } = this.#context.table()
    // A key from before cluster version 4.1 records no age, so it counts as old as its bot.
    const { keyHash, keyStamp, keyNotBeforeMs = bot.value.createdAtMs, webhook } = bot.value
    return {
      ...bot.value,
      keyHash:
        isDisabled(table, bot.value, keyStamp) || keyNotBeforeMs < notBeforeMs ? '' : keyHash,
      webhook: isDisabled(table, bot.value, webhook?.keyStamp) ? undefined : webhook
    }
  }

  /**
   * Creates a bot and returns its secrets. Rejects with ACCOUNT_EXISTS, UID_RETIRED, BANNED and
   * BAD_PROFILE.
   */
  async create(uid: string, name: string | undefined, change: Omit<BotChange, 'newKey'>) {
    const { directory } = this.#context
    this.#checkUrl(change)
    const remedy = 'Choose another name, or update the existing bot, which can give it a new key.'
    const exists = new RingsetError('ACCOUNT_EXISTS', `${uid} already exists`, { remedy })
    if (await this.#bots.get(uid, uid)) throw exists
    // A bot deleted by version 3.0 leaves only its unlisted profile.
    const profile = await directory.fullProfile(uid)
    if (profile?.isBot && !profile.isListed) await retire(this.#context, uid)
    await refuseRetired(this.#context, uid)
    if (await this.#context.asBackend().isBanned(uid)) throw new RingsetError('BANNED')
    const userName = uid.slice(directory.prefixOf(uid).length, -botSuffix.length)
    await directory.ensureBot({ uid, userName, name: name && checkedName(name) }, true)
    const secrets = await this.#write(uid, undefined, { ...change, newKey: true })
    if (secrets === conflict) throw exists
    return secrets
  }

  /** Updates a bot and returns any new secrets. Rejects with ACCOUNT_NOT_FOUND. */
  update(uid: string, change: BotChange) {
    this.#checkUrl(change)
    return compareAndSet(async () => this.#write(uid, await this.#existing(uid), change))
  }

  /**
   * Revokes the key, which serves as the bot's sign-in. Rejects with BAD_REQUEST for an incoming
   * webhook's bot, because a webhook URL is invalidated only by removal or a ban.
   */
  async signOut(uid: string): Promise<void> {
    if (/hook:[^:]+:bot$/.test(uid)) {
      throw new RingsetError(
        'BAD_REQUEST',
        'an incoming webhook cannot be signed out: remove or ban it instead'
      )
    }
    // Revoke the key by generating a new one and discarding it.
    const change = { newKey: true, isTrusted: false }
    await this.update(uid, change).catch(ignoring('ACCOUNT_NOT_FOUND'))
  }

  /** Retires the uid. The record is deleted last, so that a failed call can be retried. */
  async delete(uid: string): Promise<void> {
    const { asBackend, records } = this.#context
    await this.update(uid, { newKey: true, webhookUrl: '', isTrusted: false })
    for await (const { session, role } of conversationsOf(this.#context, uid, true)) {
      if (role) await asBackend().group(parseSession(session).routingKey, { uid }).leave()
    }
    await retire(this.#context, uid)
    await records.write(uid, [this.#bots.deleting(uid), this.#commands.deleting('')])
  }

  /**
   * Lists bots, sorted by uid.
   * @param prefix restricts the list to the tenant with this prefix.
   */
  async list(after: string | undefined, prefix = '') {
    const { items, ...page } = await this.#bots.find({
      after,
      prefix,
      tenant: prefix || undefined,
      limit: 50
    })
    const { table } = this.#context.table()
    const bots = items.map(async ({ owner: uid, value }) => ({
      uid,
      createdBy:
        sourceOf(table, value, value.keyStamp)?.creator || value.takenOver?.by || undefined,
      isSuspended: [value.keyStamp, value.webhook?.keyStamp].some(
        stamp => sourceOf(table, value, stamp)?.state === 'suspended'
      ),
      createdAtMs: value.createdAtMs,
      // Show only the origin, because the rest of the URL may be secret.
      webhookOrigin: value.webhook && new URL(value.webhook.url).origin,
      webhookError: isLeaked(table, value.webhook?.keyStamp)
        ? 'disabled, because it was set with a leaked API key'
        : (await this.#deliveries.get(uid))?.value.error,
      commands: await this.commands(uid)
    }))
    return { ...page, bots: await Promise.all(bots) }
  }

  async commands(uid: string): Promise<readonly BotCommand[]> {
    return (await this.#commands.get(uid))?.value ?? []
  }

  /**
   * Rejects with BAD_REQUEST and ACCOUNT_NOT_FOUND. @param author makes calls as the bot. Omitted
   * if the caller is a back end.
   */
  async setCommands(
    uid: string,
    commands: readonly BotCommand[],
    author?: UserCalls
  ): Promise<void> {
    const { commands: count, descriptionBytes } = botLimits
    const isValid = ({ name, description }: BotCommand): boolean =>
      /^[a-z][a-z0-9_-]{0,31}$/.test(name) && Buffer.byteLength(description) <= descriptionBytes
    const isUnique = new Set(commands.map(({ name }) => name)).size === commands.length
    if (commands.length > count || !isUnique || !commands.every(isValid)) {
      const text = `a bot can have up to ${count} commands, each with a unique name of up to 32 characters from a-z, 0-9, _ and -, and a description of up to ${descriptionBytes} bytes`
      throw new RingsetError('BAD_REQUEST', text)
    }
    await this.#existing(uid)
    const cleaned = commands.map(({ name, description }) => ({
      name,
      description: checkedStatus(description)
    }))
    const text = cleaned.map(({ name, description }) => `/${name} ${description}`).join('\n')
    const allowed = await author?.examine({
      field: 'bot.commands',
      place: p2pSession(uid, uid),
      text
    })
    // Refuse if the hook rewrote the text, because it cannot be split back into commands.
    if ((allowed ?? text) !== text) throw new RingsetError('MESSAGE_REFUSED')
    await this.#commands.put(uid, '', cleaned)
  }

  async #accessOf(uid: string) {
    return (await this.#context.asBackend().request(uid, 'LOOKUP', { uids: [uid] })).users[0]!
  }

  async #existing(uid: string): Promise<Item<StoredBot>> {
    const bot = await this.#bots.get(uid, uid)
    if (bot === undefined) throw new RingsetError('ACCOUNT_NOT_FOUND', `there is no bot ${uid}`)
    return bot
  }

  #checkUrl({ webhookUrl: url, isTrusted }: Omit<BotChange, 'newKey'>): void {
    if (!url) return
    if (!/^https?:\/\/[!-~]+$/.test(url) || !URL.canParse(url) || url.length > botLimits.urlBytes) {
      throw new RingsetError('BAD_REQUEST', 'the address of a webhook must be an HTTP or HTTPS URL')
    }
    if (!isTrusted) new PublicHttpClient(this.#context.config.outbound).check(url)
  }

  async #write(uid: string, before: Item<StoredBot> | undefined, change: BotChange) {
    const { newKey, webhookUrl: url, isTrusted, keyStamp } = change
    const nowMs = Math.floor(this.#context.clock.wallMs())
    const bot: StoredBot = { keyHash: '', createdAtMs: nowMs, ...before?.value }
    const keyParts = [Buffer.from(uid), randomBytes(32)].map(part => part.toString('base64url'))
    const key = newKey ? botKeyPrefix + keyParts.join('.') : undefined
    if (key !== undefined) {
      const keyNotBeforeMs = (await this.#accessOf(uid)).notBeforeMs
      Object.assign(bot, { keyHash: hashOfApiKey(key), keyStamp, keyNotBeforeMs })
    }
    const secret = `whsec_${randomBytes(32).toString('base64')}`
    const changes: RecordChange[] = []
    if (url) {
      bot.webhook = { url, secret, isTrusted, keyStamp, sinceMs: bot.webhook?.sinceMs ?? nowMs }
      changes.push(this.#deliveries.putting('', { holder: '' }, { dueAtMs: nowMs }))
    } else if (url === '') {
      bot.webhook = undefined
      changes.push(this.#deliveries.deleting(''))
    }
    changes.push(this.#bots.putting(uid, bot, { version: before?.version ?? 0 }))
    if (!(await this.#context.records.write(uid, changes))) return conflict
    return { uid, key, webhookSecret: url ? secret : undefined }
  }
}

/** Extracts the bot's uid from a key, without verifying the key. */
function uidOfBotKey(key: string): string | undefined {
  const uid = Buffer.from(key.slice(botKeyPrefix.length).split('.')[0]!, 'base64url').toString()
  return isUid(uid) && isBotUid(uid) ? uid : undefined
}

/** The keys with which bots call the server API. */
export function botKeys(context: ServiceContext): UserKeys {
  const bots = new Bots(context)
  return {
    prefix: botKeyPrefix,
    uidOf: uidOfBotKey,
    hashOf: async uid => (await bots.active(uid))?.keyHash,
    revoke: uid => bots.signOut(uid)
  }
}

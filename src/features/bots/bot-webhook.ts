import { createHash, randomUUID } from 'node:crypto'
import { backoffMs, RingsetError, reasonOf } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { parseWebhookSecrets, webhookHeaders } from '@ringset/control/config'
import { HttpClient, PublicHttpClient } from '@ringset/net/http'
import type { Message } from '@ringset/protocol/packets'
import { isProduction } from '@ringset/routing-table'
import { isSuspended } from '@ringset/routing-table/access'
import {
  type Batch,
  conversationsOf,
  encodeEvent,
  messageEvent,
  type PublicEvent,
  type ReadReceived,
  readMissed,
  type ServiceContext,
  withoutOutdated
} from '@ringset/services/foundation'
import type { Collection, Item } from '@ringset/services/records'
import { Bots } from './bots.ts'
import { type BotCommand, type BotDelivery, botRecords, type StoredBot } from './records.ts'

const pollMs = 250
const renewMs = 2_000
const leaseMs = 10_000
const timeoutMs = 10_000
const retryMs = { min: 500, max: 10_000 } as const
/** The number of conversations per bot whose events are sent concurrently. */
const concurrency = 8
const eventBytes = 96 * 1024
const commandCharacters = 4_000
/** Statuses with which the receiver permanently rejects an event. */
const skippingStatuses = [400, 413, 422]

const blankSync = { share: 0, cursors: [], fromNewest: false, position: undefined, skip: 0 }

interface Backlog {
  /** Whether the conversation has changed since its last read began. */
  isChanged: boolean
  isActive: boolean
  failures: number
  dueAtMs: number
}

/**
 * Calls the webhook of one bot while this process holds the lease. It reads messages as a device of
 * the bot does, so the routers decide what the bot may see.
 */
export class BotWebhook {
  readonly #context: ServiceContext
  readonly #uid: string
  readonly #bots: Bots
  readonly #leases: Collection<BotDelivery>
  readonly #cursors: Collection<number>
  readonly #holder = randomUUID()
  readonly #backlogs = new Map<string, Backlog>()
  readonly #closing: AbortSignal
  #http: HttpClient | undefined
  /** Undefined while nothing may be sent. */
  #webhook: StoredBot['webhook']
  #position: BotDelivery['position']
  #error: string | undefined
  #leasedUntilMs = 0
  #activeCount = 0
  /**
   * Whether this node was already drained when it took the lease. A drained node acquires a lease
   * only if no other node has taken it, but then keeps the lease.
   */
  readonly #isLastResort: boolean

  constructor(context: ServiceContext, uid: string, closing: AbortSignal) {
    this.#context = context
    this.#uid = uid
    this.#closing = closing
    this.#isLastResort = context.isDrained()
    this.#bots = new Bots(context)
    this.#leases = context.records.collection(botRecords.delivery)
    this.#cursors = context.records.collection(botRecords.cursor)
  }

  /** Acquires a lease that is due, and starts delivering in the background. */
  async start({ value, version }: Item<BotDelivery>): Promise<void> {
    const { clock } = this.#context
    this.#position = value.position
    this.#leasedUntilMs = clock.nowMs() + leaseMs
    const lease = { ...value, holder: this.#holder }
    if (
      !(await this.#leases.put(this.#uid, '', lease, {
        version,
        dueAtMs: clock.wallMs() + leaseMs
      }))
    )
      return
    void this.#repeat(renewMs, () => this.#renew()).then(() => this.#http?.close())
    void this.#repeat(pollMs, () => this.#poll())
  }

  get #hasLease(): boolean {
    return !this.#closing.aborted && this.#context.clock.nowMs() < this.#leasedUntilMs
  }

  async #repeat(pauseMs: number, step: () => Promise<void>): Promise<void> {
    while (this.#hasLease) {
      // Ignore errors, because the health checks already report unresponsive sets.
      await step().catch(() => {})
      await pause(pauseMs, this.#closing)
    }
  }

  async #renew(): Promise<void> {
    const { clock, config, table } = this.#context
    const startMs = clock.nowMs()
    // Read this before the lease, because changing the address releases the lease in the same
    // write.
    const webhook = (await this.#bots.active(this.#uid))?.webhook
    const stored = await this.#leases.get(this.#uid)
    if (stored?.value.holder !== this.#holder) {
      this.#leasedUntilMs = 0
      return
    }
    const position = this.#backlogs.size === 0 ? this.#position : stored.value.position
    const lease = { holder: this.#holder, position, error: this.#error }
    const isGivenUp = this.#context.isDrained() && !this.#isLastResort
    if (isGivenUp) this.#leasedUntilMs = 0
    const isRenewed = await this.#leases.put(this.#uid, '', lease, {
      version: stored.version,
      // In-flight calls get one renewal interval to finish.
      dueAtMs: clock.wallMs() + (isGivenUp ? renewMs : leaseMs)
    })
    this.#leasedUntilMs = isRenewed && this.#hasLease ? startMs + leaseMs : 0
    this.#webhook = isProduction(table().table) ? webhook : undefined
    if (webhook)
      this.#http ??= webhook.isTrusted ? new HttpClient() : new PublicHttpClient(config.outbound)
  }

  async #poll(): Promise<void> {
    const uid = this.#uid
    if (this.#webhook === undefined || isSuspended(this.#context.table().table, uid)) return
    const position = this.#position ?? { slotEpoch: 0, index: 0 }
    const changes = await this.#context
      .asBackend()
      .request(uid, 'SYNC', { ...blankSync, uid, position })
    for (const { session } of changes.heads) this.#note(session)
    for (const groups of changes.compare || !this.#position ? [true, false] : []) {
      for await (const { session } of conversationsOf(this.#context, uid, groups))
        this.#note(session)
    }
    this.#position = changes.position
    this.#serveDue()
  }

  #note(session: string): void {
    const known = this.#backlogs.get(session)
    if (known) known.isChanged = true
    else this.#backlogs.set(session, { isChanged: true, isActive: false, failures: 0, dueAtMs: 0 })
  }

  #serveDue(): void {
    const nowMs = this.#context.clock.nowMs()
    for (const [session, backlog] of this.#backlogs) {
      if (this.#activeCount === concurrency || !this.#hasLease || !this.#webhook) return
      if (!backlog.isActive && backlog.dueAtMs <= nowMs) void this.#serve(session, backlog)
    }
  }

  /** Serves one page. The conversation then moves to the end of the queue. */
  async #serve(session: string, backlog: Backlog): Promise<void> {
    Object.assign(backlog, { isActive: true, isChanged: false })
    this.#activeCount++
    try {
      if (await this.#sendPage(session)) backlog.isChanged = true
      backlog.failures = 0
    } catch (error) {
      this.#error = reasonOf(error).slice(0, 200)
      backlog.isChanged = true
      backlog.dueAtMs =
        this.#context.clock.nowMs() + backoffMs(backlog.failures++, retryMs.min, retryMs.max)
    }
    backlog.isActive = false
    this.#activeCount--
    this.#backlogs.delete(session)
    if (backlog.isChanged) this.#backlogs.set(session, backlog)
    if (backlog.failures === 0) this.#serveDue()
  }

  /** Sends the next page. Returns false if there was nothing to read. */
  async #sendPage(session: string): Promise<boolean> {
    const uid = this.#uid
    const { sinceMs } = this.#webhook!
    const stored = (await this.#cursors.get(uid, session))?.value ?? 0
    const batch = await this.#read(session, stored, sinceMs)
    if (batch === undefined) return false
    const commands = await this.#bots.commands(uid)
    const wanted = batch.messages.filter(
      ({ from, atMs, header }) => from !== uid && atMs >= sinceMs && !header?.importedAtMs
    )
    let msgid = stored
    try {
      for (const message of withoutOutdated(wanted, this.#context.clock.wallMs())) {
        const event = eventFor(session, message, commands)
        if (event) await this.#post(event)
        msgid = message.msgid
      }
      msgid = batch.to
    } finally {
      if (msgid > stored && this.#hasLease) await this.#cursors.put(uid, session, msgid)
    }
    return msgid > stored
  }

  async #read(session: string, cursor: number, sinceMs: number): Promise<Batch | undefined> {
    const { clock, asBackend } = this.#context
    const uid = this.#uid
    const sync = { ...blankSync, uid, cursors: [{ session, msgid: cursor }], startMs: sinceMs - 1 }
    const [page] = (await asBackend().request(uid, 'SYNC', sync)).pages
    if (page === undefined) return undefined
    const { first, messages } = page
    if (first <= cursor + 1) return { messages, to: messages.at(-1)?.msgid ?? first - 1 }
    const read: ReadReceived = (from, limit) =>
      asBackend().request(uid, 'HISTORY_READ', {
        uid,
        session,
        from,
        limit,
        copy: true,
        received: true
      })
    return await readMissed(read, cursor, first, sinceMs, clock.wallMs())
  }

  async #post(event: PublicEvent): Promise<void> {
    if (this.#webhook === undefined || !this.#hasLease) throw new RingsetError('CANCELLED')
    const { url, secret } = this.#webhook
    const body = Buffer.from(
      `{"type":"events","timestamp":"${event.timestamp}","data":[${encodeEvent(event, eventBytes)}]}`
    )
    const headers = webhookHeaders(parseWebhookSecrets(secret, this.#uid), event.id, body)
    const { status } = await this.#http!.request(url, {
      method: 'POST',
      headers,
      body,
      timeoutMs,
      answerBytes: 'ignored'
    })
    this.#error = status < 300 ? undefined : `status ${status}`
    if (this.#error && !skippingStatuses.includes(status))
      throw new RingsetError('HTTP_FAILED', this.#error)
  }
}

function eventFor(
  session: string,
  shown: Message,
  commands: readonly BotCommand[]
): PublicEvent | undefined {
  const { header, msgid, atMs } = shown
  // In the stored form, only a recalled message has a status.
  const isAmended = header?.status?.recalledAtMs === 0
  const event = messageEvent(
    session,
    isAmended ? { ...shown, header: { ...header, status: undefined } } : shown
  )
  if (event === undefined) return undefined
  const { type, data } = event
  const [, name, text = ''] = /^\/(\S+)(.*)$/s.exec(`${data.text}`) ?? []
  const isCommand = type === 'message.created' && commands.some(command => command.name === name)
  return {
    id: `${createHash('sha256').update(session).digest('hex').slice(0, 24)}-${msgid}`,
    type,
    timestamp: new Date(atMs).toISOString(),
    data: isCommand ? { ...data, command: { name, ...commandText(text.trim()) } } : data
  }
}

/**
 * Truncates the command text, because a second copy of a long text would make the event too large.
 */
function commandText(text: string): { text: string; truncated?: true } {
  if (text.length <= commandCharacters) return { text }
  return { text: text.slice(0, commandCharacters).replace(/\p{Cs}$/u, ''), truncated: true }
}

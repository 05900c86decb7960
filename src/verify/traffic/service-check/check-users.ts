import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type RingsetError, silentLog } from '@ringset/base'
import { Patience, waitUntil, within } from '@ringset/base/async'
import { eraMessages, p2pSession } from '@ringset/protocol'
import { createClient } from '@ringset/sdk/client'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import {
  type BasicClient,
  type ClientOptions,
  type ClientSettings,
  MemoryStore,
  type Message
} from '@ringset/sdk/internal/client'
import { createWebClient, MeteredClient } from '@ringset/sdk/internal/node'
import { closeAll, longLivedToken, runMs } from '../driver.ts'
import { SentMessages } from './sent-messages.ts'

/** A device of a user in the check. */
export interface CheckUser {
  readonly client: BasicClient
  readonly got: Message[]
  /** Messages for which the application would show a notification. */
  readonly notified: Message[]
  /** The reasons why the device's connections closed. */
  readonly lost: string[]
}

/** Two devices of one user, and another user. */
export interface Pair {
  readonly phone: CheckUser
  readonly laptop: CheckUser
  readonly friend: CheckUser
}

interface CheckUsersOptions {
  /** Addresses of gateways. */
  readonly addresses: readonly string[]
  /** Addresses of gateways for WebSocket; may be empty. */
  readonly webAddresses: readonly string[]
  /** The origin of a web page that may use the gateways. Defaults to the gateway's own origin. */
  readonly origin: string | undefined
  readonly secret: Buffer
  readonly onUser?: (uid: string) => void
  readonly signal: AbortSignal
}

/**
 * The timeout for a step. It is shorter than the retry timeout of clients and the heartbeat
 * interval, so that a lost response or push is detected.
 */
export const promptMs = 6_000
/** After this time without any result, the cluster is considered hung rather than slow. */
export const stalledMs = 40_000
const pollMs = 20
const stallPollMs = 500

/** The devices of a check, and what its steps have found. */
export class CheckUsers {
  /** Wrong results, as text. */
  readonly wrong: string[] = []
  /** Wrong results that no delay can explain, as text. */
  readonly violations: string[] = []
  /** Results that did not appear in time, as text. */
  readonly late: string[] = []
  readonly all: CheckUser[] = []
  readonly #options: CheckUsersOptions
  readonly #lasting: BasicClient[] = []
  readonly #metered: MeteredClient[] = []
  readonly #folders: string[] = []
  readonly #sent = new SentMessages()
  readonly #patience = new Patience(stalledMs)

  constructor(options: CheckUsersOptions) {
    this.#options = options
  }

  /** Records that the cluster will store data for this user. Returns the uid. */
  noted(uid: string): string {
    this.#options.onUser?.(uid)
    return uid
  }

  /** Adds a device. `web` devices connect over WebSocket if the gateways accept it. */
  add(
    uid: string,
    deviceClass: 'mobile' | 'desktop' | 'web',
    settings: Pick<ClientSettings, 'deviceId' | 'startAt' | 'addresses'> = {}
  ): CheckUser {
    const { addresses, webAddresses, secret } = this.#options
    const isWeb = deviceClass === 'web' && webAddresses.length > 0
    const options: ClientOptions = {
      uid: this.noted(uid),
      token: () => longLivedToken(secret, uid),
      addresses: isWeb ? webAddresses : addresses,
      deviceId: deviceClass,
      class: deviceClass,
      store: new MemoryStore(),
      ...settings
    }
    const client = isWeb ? this.#browser(options) : createClient(options)
    const user: CheckUser = { client, got: [], notified: [], lost: [] }
    let connected = false
    this.#sent.record(client)
    onMessage(client, message => user.got.push(message))
    client.on('notify', message => user.notified.push(message))
    client.on('state', ({ state, error }) => {
      if (connected && state === 'connecting') user.lost.push(error?.code ?? 'no reason')
      connected = state === 'connected'
    })
    void client.connect().catch(() => {})
    this.all.push(user)
    return user
  }

  /** Creates a client whose token lasts the whole drill. Its connections are not checked. */
  lasting(
    uid: string,
    settings: ClientSettings & { token?: string | (() => string) } = {}
  ): BasicClient {
    const client = createClient({ ...this.#lastingOptions(uid), ...settings })
    this.#lasting.push(client)
    return client
  }

  /** Like `lasting`, over WebSocket if the gateways accept it. */
  lastingBrowser(uid: string): BasicClient {
    const { webAddresses: addresses } = this.#options
    if (addresses.length === 0) return this.lasting(uid, { class: 'web' })
    const client = this.#browser({ ...this.#lastingOptions(uid), addresses, class: 'web' })
    this.#lasting.push(client)
    return client
  }

  /** Like `lasting`, but with metered traffic. */
  metered(uid: string, settings: ClientSettings = {}): MeteredClient {
    const metered = new MeteredClient({ ...this.#lastingOptions(uid), ...settings })
    this.#lasting.push(metered.client)
    this.#metered.push(metered)
    return metered
  }

  /** Sends a text message through a back end. */
  async append(
    backend: LogicClient,
    message: { readonly uid: string; readonly to: string; readonly body: string }
  ): Promise<void> {
    const { uid: from, body: text } = message
    this.#sent.add(await backend.append(message), { from, type: 'text', text })
  }

  /** Checks that the messages shown in `where` match what their senders sent. */
  compare(where: string, shown: readonly Message[]): void {
    const difference = this.#sent.difference(shown)
    if (difference !== undefined) this.wrong.push(`${where}: ${difference}`)
  }

  /**
   * Waits until `holds` returns true. After `promptMs`, records the result as late, or as wrong if
   * `instead` describes what happened instead.
   */
  async soon(
    what: string,
    holds: () => boolean | Promise<boolean>,
    instead: () => string | undefined = () => undefined
  ): Promise<void> {
    // Poll the signal, because too many steps wait concurrently for each to add a listener.
    const look = async (): Promise<boolean> => {
      if (await holds()) return true
      this.#options.signal.throwIfAborted()
      return false
    }
    if (await waitUntil(look, { timeoutMs: promptMs, intervalMs: pollMs })) return this.advanced()
    const other = instead()
    if (other === undefined) this.late.push(`did not happen within ${promptMs / 1_000} s: ${what}`)
    else this.wrong.push(other)
  }

  /** The result of `work`; undefined if it failed or is late. */
  async result<T>(what: string, work: Promise<T>): Promise<T | undefined> {
    const results: T[] = []
    work.then(
      result => {
        results.push(result)
        this.advanced()
      },
      () => {}
    )
    await this.soon(what, () => results.length > 0)
    return results[0]
  }

  /** Waits until the client is connected, and has found its position in all sessions. */
  async connect(client: BasicClient): Promise<void> {
    const connected = client.connect().then(() => true)
    await this.result(`a device of ${client.uid} is connected`, connected)
  }

  /** Records that a result has arrived, in time or not. */
  advanced(): void {
    this.#patience.renew()
  }

  /**
   * Waits for `work` as long as results arrive. Resolves with false if no step of the check has had
   * one for `stalledMs`, and rejects if `work` does or the drill is stopped.
   */
  async untilStalled(work: Promise<unknown>): Promise<boolean> {
    const ended = work.then(() => true)
    this.#patience.renew()
    while (!(await within(stallPollMs, ended))) {
      this.#options.signal.throwIfAborted()
      if (this.#patience.isOver) return false
    }
    return true
  }

  /** Whether each of these users can connect and store a message, however slowly. */
  async areServed(uids: readonly string[]): Promise<boolean> {
    const clients = uids.map(uid => this.lasting(uid))
    const probes = clients.map(async client => {
      await client.connect({ timeoutMs: runMs })
      this.advanced()
      await client.send({ to: client.uid }, 'probe')
      this.advanced()
    })
    const areServed = await this.untilStalled(Promise.all(probes)).catch(() => false)
    await closeAll(clients)
    return areServed
  }

  /** Creates a temporary folder, which `close` deletes. */
  async folder(): Promise<string> {
    const folder = await mkdtemp(join(tmpdir(), 'ringset-check-'))
    this.#folders.push(folder)
    return folder
  }

  async close(): Promise<void> {
    for (const metered of this.#metered) metered.release()
    const clients = [...this.#lasting, ...this.all.map(({ client }) => client)]
    await closeAll(clients)
    const removed = this.#folders
      .splice(0)
      .map(folder => rm(folder, { recursive: true, force: true }))
    await Promise.all(removed)
  }

  #browser(options: ClientOptions): BasicClient {
    const { origin } = this.#options
    return createWebClient(options, ({ host }) => origin ?? `http://${host}`)
  }

  #lastingOptions(uid: string): ClientOptions {
    const { addresses, secret } = this.#options
    const token = longLivedToken(secret, uid)
    // Silence the log, because steps close these clients on purpose.
    return { uid: this.noted(uid), token, addresses, class: 'mobile', log: silentLog }
  }
}

/**
 * The number of a message in a new conversation, from 1. On a restored cluster, a conversation
 * begins in a later era, with a break that has the number 0.
 */
export const numberOf = (msgid: number): number => msgid % eraMessages

/** False for the break with which a conversation begins on a restored cluster. */
export const isWritten = ({ msgid }: Message): boolean => numberOf(msgid) > 0

/** Listens to the messages for which `isWritten` holds. */
export function onMessage(client: BasicClient, listener: (message: Message) => unknown): void {
  client.on('message', message => (isWritten(message) ? listener(message) : undefined))
}

/** Converts a message number in the pair's conversation to its msgid. */
export function msgidOf(pair: Pair, number: number): number {
  const seen = pair.friend.got.find(({ session }) => session === sessionOf(pair))?.msgid ?? 0
  return seen - numberOf(seen) + number
}

/** The code of the error that stopped the client. */
export const endOf = ({ status }: BasicClient): string | undefined =>
  status.state === 'closed' ? status.error?.code : undefined

export const sessionOf = ({ phone, friend }: Pair): string =>
  p2pSession(phone.client.uid, friend.client.uid)

/** @param what a description of the action that must be refused. */
export async function refused(
  users: CheckUsers,
  what: string,
  expected: string,
  work: () => Promise<unknown>
): Promise<void> {
  const code = await work().then(
    () => undefined,
    // A message that is refused after an attempt without a response ends with CANCELLED.
    ({ code, facts }: RingsetError) =>
      code === 'CANCELLED' && facts.reason === expected ? expected : code
  )
  if (code === undefined) users.violations.push(`a user could ${what}`)
  // CANCELLED means that the check stopped waiting for the response.
  else if (code === 'TIMEOUT' || code === 'CANCELLED') {
    users.late.push(`no response to an attempt to ${what}`)
  } else if (code !== expected) {
    users.wrong.push(`an attempt to ${what} gets the error ${code} instead of ${expected}`)
  }
}

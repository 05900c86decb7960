import { RingsetError } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { hardLimits } from '@ringset/protocol/packets'
import { LogicClient } from '@ringset/sdk/internal/backend'
import {
  demoEntryPoint,
  gatewayAddresses,
  gatewaysAreEqual,
  routerAddresses
} from '../addresses.ts'
import { isConnected } from '../driver.ts'
import { KeptData, type KeptDataOptions } from '../kept-data.ts'
import { ban, kick, renewTokens, tryInvalidTokens, tryOtherConversation } from './access-steps.ts'
import { restartApplication } from './application-restart.ts'
import { CheckUsers, type Pair, promptMs, stalledMs } from './check-users.ts'
import { Contacts } from './contacts.ts'
import { measureData } from './data-steps.ts'
import {
  changeNetwork,
  countDevices,
  findEveryone,
  followRedirects,
  loseGateway,
  openBrowser,
  replacePhone
} from './device-steps.ts'
import { openPage, signIn } from './entry-steps.ts'
import { IdleUsers } from './idle-users.ts'
import { type InboxResults, InboxWatch } from './inbox-watch.ts'
import { largeMessageBytes } from './large-messages.ts'
import { keepWatching, seeOnline, showTyping, watchOthers } from './presence-steps.ts'
import { markRead } from './read-state.ts'
import { listConversations, readHistory, reopenQuickly } from './reading.ts'
import { ReturningUser } from './returning-user.ts'
import {
  answerAtOnce,
  beginOthers,
  judgeNotifications,
  send,
  sendLarge,
  writeNotes
} from './sending.ts'
import { SilentUser } from './silent-user.ts'
import { storeSpareMessages } from './spare-messages.ts'
import { VanishedUsers } from './vanished-users.ts'

export interface ServiceCheckOptions extends KeptDataOptions {
  /** Returns the number of connected devices for each of the workload's users. */
  readonly connected: () => ReadonlyMap<string, number>
  readonly secret: Buffer
  readonly credential: string
  /** The current set of a user. */
  readonly setOf: (uid: string) => string
  /** Two users of a session that the check must not be able to read. */
  readonly others: readonly [string, string]
  /** Problems that the workload's users had before the faults, as text. */
  readonly earlier: readonly string[]
  readonly signal: AbortSignal
}

const namesMax = 50
/** From this number of problems, including earlier ones, the check suspects a hung cluster. */
const problemsMax = 5
/** The timeout for connecting a back end, and for each of its requests before the faults. */
const prepareMs = 60_000
const stalledText = `no progress for ${stalledMs / 1_000} s`

/**
 * Two users and an operator test the messaging features on a cluster without faults. Additional
 * users are idle, or banned, from before the faults.
 *
 * Each result that takes longer than `promptMs` is reported, but a delay alone never ends the check
 * or one of its steps: a slow cluster must still be tested for wrong results. Only a cluster that
 * stops responding does.
 */
export class ServiceCheck {
  /** The features that were tested. */
  readonly tried: string[] = []
  /** Whether the remaining features were skipped because the cluster did not serve its users. */
  isCut = false
  readonly #options: ServiceCheckOptions
  readonly #users: CheckUsers
  readonly #idle: IdleUsers
  readonly #kept: KeptData
  readonly #contacts: Contacts
  readonly #inboxes: InboxWatch
  readonly #returning: ReturningUser
  readonly #vanished: VanishedUsers
  readonly #silent: SilentUser
  #config: ClusterConfig
  #backend: LogicClient | undefined
  /** Whether all the pre-fault data was stored. */
  #isPrepared = false

  constructor(options: ServiceCheckOptions) {
    const { config, secret, prefix, signal } = options
    const { limits, presence } = config
    this.#options = options
    this.#config = config
    const gateways = gatewayAddresses(config)
    this.#users = new CheckUsers({
      addresses: [...gateways.keys()],
      webAddresses: [...gatewayAddresses(config, true).keys()],
      origin: config.cluster.origins[0],
      secret,
      onUser: uid => options.onName('user', uid),
      signal
    })
    this.#idle = new IdleUsers(this.#users, prefix, gateways)
    this.#kept = new KeptData(this.#users, options)
    this.#returning = new ReturningUser(this.#users, prefix, largeMessageBytes(limits))
    this.#vanished = new VanishedUsers(this.#users, prefix, presence.transferLeaseMs)
    this.#silent = new SilentUser(this.#users, `${prefix}silent`, presence.heartbeatMinMs)
    this.#contacts = new Contacts(this.#users, this.#ofAllSets(`${prefix}contact`))
    this.#inboxes = new InboxWatch(this.#users, this.#ofAllSets(`${prefix}inbox`))
  }

  /** Wrong results, as text. */
  get wrong(): readonly string[] {
    return this.#users.wrong
  }

  /** Wrong results that no delay can explain, as text. */
  get violations(): readonly string[] {
    return this.#users.violations
  }

  /** Results that arrived late or not at all, as text. */
  get late(): readonly string[] {
    return this.#users.late
  }

  /** The data from before the faults. */
  get kept(): Pick<KeptData, 'counts' | 'unstored' | 'slots'> {
    return this.#kept
  }

  /** The searches and unread totals so far. */
  get inboxes(): InboxResults {
    return this.#inboxes
  }

  /** Changes the data in these slots until the signal is aborted. */
  async writeTo(slots: readonly number[], until: AbortSignal): Promise<void> {
    const own = slots.filter(slot => this.#kept.isWritable(slot))
    if (own.length === 0) return
    const { credential, prefix } = this.#options
    const addresses = routerAddresses(this.#config)
    const backend = new LogicClient({ addresses, credential, name: `${prefix}writer` })
    await Promise.all(own.map(slot => this.#kept.write(backend, slot, until)))
    await backend.close()
  }

  /** Users who are connected for the whole drill. */
  get idle(): Pick<IdleUsers, 'cuts' | 'outages'> {
    return this.#idle
  }

  /** Users who do not reconnect if they lose their gateway. */
  get vanishingUsers(): readonly string[] {
    return this.#vanished.uids
  }

  /** Sets up the users and data that must survive the faults. Call it before they begin. */
  async prepare(): Promise<void> {
    if (await this.#cutShort()) return
    this.#idle.connect()
    this.#vanished.connect()
    await this.#withBackend(prepareMs, async backend => {
      const stored = [this.#kept, this.#returning].map(one => one.store(backend))
      const spares = this.#ofAllSets(`${this.#options.prefix}spare`)
      stored.push(this.#inboxes.start(backend), storeSpareMessages(this.#users, backend, spares))
      const all = Promise.all([...stored, this.#contacts.meet(backend), this.#silent.connect()])
      if (!(await this.#users.untilStalled(all))) {
        throw new RingsetError('TIMEOUT', `data was not stored: ${stalledText}`)
      }
      this.#isPrepared = true
    })
  }

  /**
   * Call when the cluster has recovered from all faults, and `setOf` knows the last move.
   * @param config the current configuration, since faults may have added sets.
   * @param electedMs time of the last election in any set, on the `performance.now` clock.
   */
  async run(config: ClusterConfig, electedMs: number): Promise<void> {
    this.#config = config
    if (!(await this.#cutShort())) {
      await this.#withBackend(promptMs, backend => this.#steps(backend, electedMs))
    }
    await this.close()
  }

  readonly close = async (): Promise<void> => {
    await Promise.all([this.#inboxes.stop(), this.#users.close(), this.#backend?.close()])
  }

  /** Runs `work` with a back end, and records any error as a check result. */
  async #withBackend(
    deadlineMs: number,
    work: (backend: LogicClient) => Promise<void>
  ): Promise<void> {
    const { credential, prefix, signal } = this.#options
    const name = `${prefix}check`
    const addresses = routerAddresses(this.#config)
    await using backend = new LogicClient({ addresses, credential, name, deadlineMs })
    const append = backend.append.bind(backend)
    backend.append = async (message, options) => {
      this.#options.onName('user', message.uid)
      const sent = await append(message, options)
      this.#users.advanced()
      return sent
    }
    this.#backend = backend
    let stop = (): void => {}
    const stopped = new Promise<void>(resolve => {
      // Closing makes the requests in progress fail with CANCELLED.
      stop = () => resolve(this.close())
    })
    signal.addEventListener('abort', stop, { once: true })
    try {
      const startMs = performance.now()
      await backend.ready({ timeoutMs: prepareMs })
      if (performance.now() - startMs > deadlineMs) {
        this.#users.late.push(`a back end was not connected within ${deadlineMs / 1_000} s`)
      }
      await Promise.race([work(backend), stopped])
    } catch (error) {
      this.#failed('the check ended early', error)
    } finally {
      signal.removeEventListener('abort', stop)
    }
  }

  async #steps(backend: LogicClient, electedMs: number): Promise<void> {
    const { prefix, others, secret } = this.#options
    const { limits } = this.#config
    const users = this.#users
    const ann = `${prefix}check-ann`
    const lou = `${prefix}check-lou`
    const pair: Pair = {
      phone: users.add(ann, 'mobile'),
      laptop: users.add(ann, 'desktop'),
      friend: users.add(this.#inOtherSet(ann, `${prefix}check-böb@example.org`), 'web')
    }
    const { phone, friend } = pair
    await users.soon('devices are connected', () => users.all.every(isConnected))
    await this.#idle.judge()
    const devices = ['mobile mobile', 'desktop desktop']
    await this.#try('connect', countDevices(users, backend, ann, devices))
    const keys = () => this.#try('keys', beginOthers(users, pair, backend, `${prefix}check-`))
    await send(users, pair, keys)
    this.tried.push('send')
    if (await this.#cutShort()) return
    await Promise.all([
      this.#try('look-ups', findEveryone(users, backend, this.#options.connected())),
      this.#try('history', readHistory(users, pair, backend)),
      this.#try('conversation list', listConversations(users, pair)),
      this.#try('read state on all devices', markRead(users, pair)),
      this.#try('typing', showTyping(users, pair)),
      this.#try('presence', seeOnline(users, phone, friend)),
      this.#try('large messages', sendLarge(users, backend, lou, largeMessageBytes(limits))),
      this.#try('conversations of others', tryOtherConversation(users, phone, backend, others)),
      ...this.#ofFurtherUsers(backend),
      ...(this.#isPrepared ? this.#fromTheStart(backend) : [])
    ])
    if (await this.#cutShort()) return
    // Short tokens leave only a second or two to respond, so they must not compete with the many
    // concurrent steps above.
    await Promise.all([
      this.#try('tokens', renewTokens(users, secret, `${prefix}check-tom`)),
      this.#try('invalid tokens', tryInvalidTokens(users, secret, `${prefix}check-eve`)),
      this.#deviceSteps(backend, pair, electedMs)
    ])
  }

  /** Steps that add and disconnect devices, one after the other. */
  async #deviceSteps(backend: LogicClient, pair: Pair, electedMs: number): Promise<void> {
    const { prefix } = this.#options
    const config = this.#config
    const entry = demoEntryPoint(config)
    const users = this.#users
    const { laptop, friend } = pair
    const guest = `${prefix}check-max`
    const near = this.#gatewaysOf(guest)
    if (near.length > 1) await this.#try('another gateway', loseGateway(users, guest, near))
    await this.#try('new browser', openBrowser(users, pair))
    if (entry !== undefined) {
      const of = (uid: string): readonly string[] => this.#gatewaysOf(uid)
      const expected = { of, areEqual: gatewaysAreEqual(config) }
      await Promise.all([
        this.#try('sign-in', signIn(users, entry, `${prefix}check José Lee`, expected)),
        this.#try('chat page', openPage(users, entry, `${prefix}check José Lee`))
      ])
    }
    this.#judgeConnections()
    judgeNotifications(users, pair)
    this.tried.push('notifications', 'idle users')
    const newPhones = await replacePhone(users, pair, config.devices.mobile)
    await laptop.client.close()
    const connected = newPhones.map(({ client }) => `mobile ${client.deviceId}`)
    await this.#try('new phone', countDevices(users, backend, laptop.client.uid, connected))
    await this.#try('kick', kick(users, backend, newPhones[0]!, friend))
    await this.#try('ban', ban(users, backend, friend))
    // Users of a failed gateway stay online until its lease expires.
    if (!(await this.#vanished.leasesEnded(electedMs))) return
    await this.#try('users who have vanished', this.#vanished.judge(backend))
    if (this.#silent.isOver) await this.#try('device without power', this.#silent.judge(backend))
  }

  /** Steps that create their own users. */
  #ofFurtherUsers(backend: LogicClient): Promise<void>[] {
    const { prefix, setOf } = this.#options
    const config = this.#config
    const users = this.#users
    const named = (name: string): string => `${prefix}check-${name}`
    /** Returns a uid, and the gateways of that user's set. */
    const placed = (name: string) => [named(name), this.#gatewaysOf(named(name))] as const
    // Pad with slashes, which take three bytes each in a session id, to make that long too.
    const longName = named('ned').padEnd(hardLimits.uidBytes, '/')
    const foreign = (web: boolean): string[] => {
      const own = gatewayAddresses(config, web, setOf(named('ray')))
      return [...gatewayAddresses(config, web).keys()].filter(address => !own.has(address))
    }
    return [
      this.#try('redirects', followRedirects(users, named('ray'), foreign)),
      this.#try('notes', writeNotes(users, longName, config.devices)),
      this.#try('privacy', watchOthers(users, backend, `${prefix}check-`)),
      this.#try('use of data', measureData(users, backend, `${prefix}check-`, config)),
      this.#try('change of the network', changeNetwork(users, backend, ...placed('pat'))),
      this.#try('restart of an application', restartApplication(users, backend, named('rob'))),
      this.#try('opening several times', reopenQuickly(users, ...placed('sam'))),
      this.#try('presence after a reconnection', keepWatching(users, backend, ...placed('val'))),
      this.#try('receipts for bots', answerAtOnce(users, named('zoe')))
    ]
  }

  /** Compares data from before the faults. */
  #fromTheStart(backend: LogicClient): Promise<void>[] {
    return [
      this.#try('contacts from the start', this.#contacts.judge()),
      this.#try('search and unread totals', this.#inboxes.judge(backend, this.#options.signal)),
      this.#try('data from the start', this.#kept.find(backend)),
      this.#try('return after 300 messages and 71 conversations', this.#returning.judge())
    ]
  }

  /**
   * Whether to skip the remaining steps, because they would only time out. The number of problems
   * cannot decide that: many steps run at once, so a single stall makes all of them late.
   */
  async #cutShort(): Promise<boolean> {
    const { prefix, earlier } = this.#options
    const { wrong, late } = this.#users
    if (this.isCut || wrong.length + late.length + earlier.length < problemsMax) return this.isCut
    this.isCut = !(await this.#users.areServed(this.#ofAllSets(`${prefix}check-probe`)))
    if (this.isCut) late.unshift('users of at least one set cannot connect and send a message')
    return this.isCut
  }

  /** Runs one step, so that the other steps continue even if it fails or hangs. */
  async #try(name: string, step: Promise<void>): Promise<void> {
    const { ledger, signal } = this.#options
    try {
      const hasEnded = await this.#users.untilStalled(step)
      ledger.add('complete a service step', hasEnded ? 'ok' : 'unknown')
      if (!hasEnded) this.#users.late.push(`${name}: ${stalledText}`)
    } catch (error) {
      signal.throwIfAborted()
      ledger.addError('complete a service step', error)
      this.#failed(name, error)
    }
    this.tried.push(name)
  }

  #failed(name: string, error: unknown): void {
    const { late, wrong } = this.#users
    const isLate = error instanceof RingsetError && error.code === 'TIMEOUT'
    const results = isLate ? late : wrong
    results.push(`${name}: ${String(error)}`)
  }

  #judgeConnections(): void {
    const { all, wrong } = this.#users
    for (const { client, lost } of all) {
      if (lost.length === 0) continue
      wrong.push(`${client.uid} lost a connection that was in use: ${lost.join(', ')}`)
    }
  }

  /** Addresses of the gateways of the user's set. */
  #gatewaysOf(uid: string): readonly string[] {
    return [...gatewayAddresses(this.#config, false, this.#options.setOf(uid)).keys()]
  }

  /** Returns user names that cover every set, and at least three of them. */
  #ofAllSets(name: string): string[] {
    const names = Array.from({ length: namesMax }, (_, i) => `${name}-${i + 1}`)
    const sets = names.map(this.#options.setOf)
    const chosen = names.filter((_, i) => sets.indexOf(sets[i]!) === i)
    return [...new Set([...chosen, ...names])].slice(0, Math.max(3, chosen.length))
  }

  /** Returns a user name in a different set from `uid`, if the cluster has several sets. */
  #inOtherSet(uid: string, name: string): string {
    const { setOf } = this.#options
    const names = Array.from({ length: namesMax }, (_, i) => `${name}-${i + 1}`)
    return names.find(other => setOf(other) !== setOf(uid)) ?? name
  }
}

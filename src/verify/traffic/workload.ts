import { Prng, RingsetError } from '@ringset/base'
import { pause, within } from '@ringset/base/async'
import type { TableView } from '@ringset/routing-table'
import { createClient } from '@ringset/sdk/client'
import type { RetentionPolicy } from '@ringset/sdk/internal/client'
import { createWebClient } from '@ringset/sdk/internal/node'
import { gatewayAddresses, routerAddresses } from './addresses.ts'
import { contentOf } from './api-values.ts'
import { Backends } from './backends.ts'
import type { Outage } from './connection-log.ts'
import { type Device, Devices } from './devices.ts'
import { connectPatiently, Driver, longLivedToken, runMs, signInAll } from './driver.ts'
import { GroupTraffic } from './group-traffic.ts'
import { requestKinds } from './ledger.ts'
import { MessageBodies, type MessageBody } from './message-bodies.ts'
import { MessageLog } from './message-log.ts'
import type { MessagePath, MessageSample, OperationSample, ReadSample } from './message-sample.ts'
import { ReadBack } from './read-back.ts'
import { RecordedOperations } from './recorded-operations.ts'
import { RecordedReads } from './recorded-reads.ts'
import { longConversationMessages } from './service-check/returning-user.ts'
import { ServiceCheck } from './service-check/service-check.ts'
import { lateUser, userGroups } from './user-names.ts'
import { UserPairs } from './user-pairs.ts'
import type { WorkloadOptions } from './workload-options.ts'

/** A random conversation is read once per this many messages. */
const messagesPerRead = 25
const firstConnectMs = 60_000
/** When all devices must connect, how long to wait for each next connection. */
const nextConnectMs = 30_000
/**
 * The deadline for connecting. Clients retry a lost request after 8 s, so a connection that needs a
 * retry exceeds this limit.
 */
const promptLoginMs = 6_000
const offlineMaxMs = 3_000
const probeEveryMs = 60
const probesMax = 20
/** More messages than the 64 ids that a router remembers of a sender by default. */
const burstMessages = 80
/**
 * The times of a flood, from the start of the outage. It stays below a user's rate limit, and keeps
 * the outbox full for longer than the liveness rule allows.
 */
const floodStartMs = 2_000
const floodEveryMs = 8
const floodEndMs = 23_000

/**
 * Users on real connections and logic clients. They work at a fixed rate that does not depend on
 * the cluster (open loop), and record all requests and results. The body of every message begins
 * with a unique number, which identifies it independently of the ids of the library.
 */
export class Workload {
  acked = 0
  delivered = 0
  readonly #options: WorkloadOptions
  readonly #random: Prng
  readonly #groups: readonly (readonly string[])[]
  readonly #uids: string[]
  readonly #pairs: UserPairs
  readonly #devices: Devices
  readonly #groupTraffic: GroupTraffic
  readonly #bodies: MessageBodies
  readonly #backends: Backends | undefined
  readonly #messages = new MessageLog()
  /** A burst has its own log, because its messages would distort the latencies. */
  readonly #burst = new MessageLog()
  readonly #operations: RecordedOperations
  readonly #reads: RecordedReads
  readonly #driver: Driver
  /** Devices whose first connection took longer than `promptLoginMs`, as text. */
  readonly lateLogins: string[] = []
  /** Devices that are disconnected intentionally. */
  readonly #away = new Set<Device>()
  #table: TableView
  #count = 0
  #lateUsers = 0
  readonly #createdAtMs = performance.now()
  #policies: RetentionPolicy[] = []
  #hasServiceCheck = false

  constructor(options: WorkloadOptions) {
    const { config, credential, history, plan, prefix = '', token = this.#ownToken } = options
    const { entry, onName = () => {} } = options
    this.#options = options
    this.#driver = options.driver ?? new Driver()
    this.#table = options.table
    history.era = this.#era
    this.#operations = new RecordedOperations(history)
    this.#reads = new RecordedReads(this.#operations)
    this.#random = new Prng(options.seed, 'workload')
    const bodies = new Prng(options.seed, 'bodies')
    this.#bodies = new MessageBodies(bodies, plan.largeMessages, config.limits)
    this.#groups = options.uids ? [options.uids] : userGroups(plan, prefix)
    this.#pairs = new UserPairs(this.#groups, key => this.setOf(key))
    this.#uids = this.#groups.flat()
    this.#groupTraffic = new GroupTraffic({
      history,
      prefix,
      random: new Prng(options.seed, 'groups'),
      onName,
      setOf: key => this.setOf(key),
      clientOf: uid => this.#devices.of(uid)[0]!.client
    })
    this.#devices = new Devices({
      history,
      mayHaveExpired: () => this.hasReachedRetention,
      groups: plan.groups ? this.#groupTraffic : undefined,
      gateways: new Map([...gatewayAddresses(config), ...gatewayAddresses(config, true)]),
      start: entry
        ? { entry }
        : { addresses: [...gatewayAddresses(config, plan.webSocket).keys()] },
      createClient: plan.webSocket ? createWebClient : createClient,
      token: uid => {
        onName('user', uid)
        return token(uid)
      },
      onReceived: (device, number) => this.#received(device, number)
    })
    if (credential === undefined || plan.backends === 0) return
    this.#backends = new Backends({
      addresses: routerAddresses(config),
      credential,
      prefix,
      random: this.#random,
      devices: this.#devices,
      bodies: this.#bodies,
      operations: this.#operations,
      reads: this.#reads,
      onName,
      nextNumber: () => ++this.#count
    })
  }

  /**
   * Connects all users and records which messages each device must receive.
   * @param needsAll if true, keeps waiting as long as devices connect, and rejects with TIMEOUT if
   *   some do not.
   */
  async connect(onProgress: (online: number) => void = () => {}, needsAll = false): Promise<void> {
    const { plan } = this.#options
    for (const uid of this.#uids) {
      this.#devices.add(uid, 'd1')
      if (this.#random.float() >= plan.secondDevices) continue
      this.#devices.add(uid, 'd2')
    }
    for (const { session } of this.#pairs.all()) this.#devices.declare(session)
    const devices = this.#devices.all
    const timeoutMs = needsAll ? runMs : firstConnectMs
    await signInAll(devices, device => this.#login(device, timeoutMs), onProgress)
    const absent = needsAll ? await this.#devices.settle(nextConnectMs) : []
    if (absent.length > 0) {
      const text = `${absent.length} of ${devices.length} devices did not connect: ${absent[0]}`
      throw new RingsetError('TIMEOUT', text)
    }
    // If no device connected, there is nothing to test. Connect again to throw the reason.
    if (this.lateLogins.length === devices.length) await devices[0]!.client.connect()
    this.#policies = (await Promise.all(this.#groups.map(([uid]) => this.#policyOf(uid!)))).flat()
    await this.#groupTraffic.create(plan.groups ?? 0, this.#groups[0]!)
    if (this.#backends === undefined) return
    for (let i = 0; i < plan.backends; i++) this.#backends.add(this.#uids[i % this.#uids.length]!)
    await this.#backends.ready()
  }

  /**
   * The cluster's era. It is above 0 if the cluster was restored or recovered before this workload.
   */
  get #era(): number {
    const { origin, recovery } = this.#options.table.table!
    return Math.max(origin?.era ?? 0, recovery?.era ?? 0)
  }

  /**
   * The retention policy of the cluster, or of the user's tenant. If it cannot be read, all checks
   * apply.
   */
  async #policyOf(uid: string): Promise<RetentionPolicy[]> {
    const { client } = this.#devices.of(uid)[0]!
    return await client.retention({ to: uid }, { timeoutMs: promptLoginMs }).then(
      ({ inherited }) => [inherited],
      () => []
    )
  }

  /** Connects a device. No fault is active yet, so a slow connection counts against the cluster. */
  async #login({ client, uid, deviceId }: Device, timeoutMs: number): Promise<void> {
    const connected = client.connect({ timeoutMs }).then(() => true)
    if (await within(promptLoginMs, connected)) return
    this.lateLogins.push(`${uid}/${deviceId} was not connected within ${promptLoginMs / 1_000} s`)
  }

  /** Starts the load. It continues until `end`. */
  start(): void {
    const { plan } = this.#options
    const backends = this.#backends
    this.#driver.pace(plan.messagesPerSecond, dueMs => this.#sendOne(dueMs))
    this.#driver.pace(plan.messagesPerSecond / messagesPerRead, () => this.#readAny())
    this.#driver.pace(plan.reconnectsPerSecond, () => this.#reconnectOne())
    this.#driver.pace(plan.newDevicesPerSecond, () => this.#addDevice())
    this.#driver.pace(plan.newUsersPerSecond, () => this.#addUser())
    const groupRate = plan.groups ? (plan.groupOperationsPerSecond ?? 0) : 0
    this.#driver.pace(groupRate, () => this.#groupTraffic.operate())
    // Memberships must also change during the faults of a drill that was calibrated to a low rate.
    this.#driver.pace(groupRate > 0 ? 0.25 : 0, () => this.#groupTraffic.operate(true), true)
    if (backends) this.#driver.pace(plan.backendOperationsPerSecond, () => backends.operate())
  }

  /**
   * Sends extra messages that this set must store until one completes, from users who are connected
   * to none of `lostGateways`. At a low rate, the regular load would measure the wait for the next
   * message, or one sender's reconnect or retry, instead of the set's failover.
   */
  probe(set: string, lostGateways: readonly string[]): void {
    const paths = this.#pairs.all().filter(({ homeSet, sender }) => {
      const gateway = this.#devices.connections.gatewayOf(`${sender}/d1`)
      return homeSet === set && gateway !== undefined && !lostGateways.includes(gateway)
    })
    if (paths.length > 0) this.#driver.track(this.#sendProbes(paths))
  }

  async #sendProbes(paths: readonly MessagePath[]): Promise<void> {
    const sends: Promise<true>[] = []
    while (sends.length < probesMax && !this.#driver.signal.aborted) {
      const path = paths[this.#random.below(paths.length)]
      sends.push(this.#sendOne(performance.now(), path).then(() => true))
      if (await within(probeEveryMs, Promise.race(sends))) break
    }
    await Promise.all(sends)
  }

  /**
   * Sends many messages at once to a conversation in one of these sets, so that a fault hits a full
   * send window. The regular load has hardly two messages in flight in a conversation. Only the
   * first call has an effect.
   */
  burst(sets: readonly string[]): void {
    const path = this.#pairs.all().findLast(({ homeSet }) => sets.includes(homeSet))
    if (path === undefined || this.#burst.count > 0 || this.#driver.signal.aborted) return
    for (let i = 0; i < burstMessages; i++) {
      const tiny = (number: number) => ({ type: 'text', body: Buffer.from(`${number}`) }) as const
      this.#driver.track(this.#send(this.#burst, performance.now(), path, tiny).then(() => {}))
    }
  }

  /** See `GroupTraffic.sendToEach`. */
  sendToGroups(): void {
    this.#driver.track(this.#groupTraffic.sendToEach())
  }

  get burstSamples(): MessageSample[] {
    return this.#burst.samples()
  }

  /** The slots of a busy user and of a busy group. */
  get busySlots(): number[] {
    const keys = [this.#uids[0]!, ...this.#groupTraffic.names.slice(0, 1)]
    return keys.map(key => this.#table.slotOf(key))
  }

  /**
   * Fills one user's outbox with messages to `count` groups that are homed in the failed sets. The
   * groups do not exist, so nothing is stored. The user's regular messages are judged as always.
   */
  flood(sets: readonly string[], count = 0): void {
    const isUp = (set: string): boolean => !sets.includes(set)
    const path = this.#pairs
      .all()
      .find(({ senderSet, homeSet }) => isUp(senderSet) && isUp(homeSet))
    if (count === 0 || path === undefined) return
    const { signal } = this.#driver
    const { client } = this.#devices.of(path.sender)[0]!
    const names = Array.from(
      { length: 16 * count },
      (_, i) => `${this.#options.prefix ?? ''}flood-${i}`
    )
    const groups = names.filter(name => !isUp(this.setOf(name))).slice(0, count)
    const endMs = performance.now() + floodEndMs
    const send = async (group: string, i: number): Promise<void> => {
      await pause(floodStartMs + i * floodEveryMs)
      const timeoutMs = endMs - performance.now()
      if (timeoutMs >= 1 && !signal.aborted)
        await client.send({ group }, '.', { timeoutMs, signal })
    }
    this.#driver.track(Promise.allSettled(groups.map(send)).then(() => {}))
  }

  /** Starts no new operations, and waits for those in progress. */
  end(): Promise<void> {
    return this.#driver.end()
  }

  /** Messages per second. The other rates of the plan change in proportion. */
  get rate(): number {
    return Math.round(this.#options.plan.messagesPerSecond * this.#driver.factor * 100) / 100
  }

  set rate(perSecond: number) {
    this.#driver.factor = perSecond / this.#options.plan.messagesPerSecond
  }

  /** Whether a conversation is so long or so old that its first messages may have expired. */
  get hasReachedRetention(): boolean {
    const ageMs = performance.now() - this.#createdAtMs
    const hasMore = (count: number): boolean =>
      (this.#hasServiceCheck && longConversationMessages > count) ||
      this.#devices.all.some(({ held }) => [...held.values()].some(msgid => msgid > count))
    return this.#policies.some(
      ({ maxAgeMs, maxCount }) =>
        (maxAgeMs > 0 && ageMs > maxAgeMs) || (maxCount > 0 && hasMore(maxCount))
    )
  }

  get groupMessages(): readonly OperationSample[] {
    return this.#groupTraffic.samples
  }

  /** Number of messages that were due so far. */
  get sent(): number {
    return this.#messages.count
  }

  /** Returns the timings of all messages. Each call creates a new array. */
  samples(): MessageSample[] {
    return this.#messages.samples()
  }

  /** The timings of all history reads during the load. */
  get reads(): ReadSample[] {
    return this.#reads.times.map(read => ({ set: this.setOf(read.uid), ...read }))
  }

  /** Error code → number of operations. */
  get errors(): ReadonlyMap<string, number> {
    return this.#options.history.ledger.errorsOf(requestKinds)
  }

  /** Periods in which devices had no gateway. */
  get outages(): readonly Outage[] {
    return this.#devices.connections.outages
  }

  /** The workload's users and the given others, by their current set. */
  usersBySet(others: readonly string[] = []): Map<string, string[]> {
    const groups = new Map<string, string[]>()
    for (const uid of [...this.#uids, ...others]) {
      const set = this.setOf(uid)
      groups.set(set, [...(groups.get(set) ?? []), uid])
    }
    return groups
  }

  /**
   * Waits until every device is connected and has all acknowledged or received messages, or until
   * no device has advanced for `withinMs`. Returns what is missing.
   */
  settle(withinMs: number, signal?: AbortSignal): Promise<string[]> {
    return this.#devices.settle(withinMs, signal)
  }

  /**
   * Records the devices that have not caught up: see `Devices.recordUnfinished`. Call it before the
   * history is checked.
   */
  recordUnfinished(): void {
    this.#devices.recordUnfinished()
  }

  /** Creates the reader for the final read-back. Call it after `settle`. */
  readBack(): ReadBack {
    const random = new Prng(this.#options.seed, 'read back')
    return new ReadBack(this.#devices, this.#reads, this.#backends?.client, this.#uids, random)
  }

  /**
   * Creates the service check. Returns undefined if there is no secret to sign its users' tokens.
   * @param willMove see `KeptDataOptions`.
   */
  serviceCheck(signal: AbortSignal, willMove: (slot: number) => boolean): ServiceCheck | undefined {
    const { config, secret, credential, prefix = '' } = this.#options
    if (secret === undefined || credential === undefined) return undefined
    const { sender, receiver } = this.#pairs.all()[0]!
    const others = [sender, receiver] as const
    const connected = (): Map<string, number> => this.#devices.connected()
    const setOf = (uid: string): string => this.setOf(uid)
    const earlier = this.lateLogins
    this.#hasServiceCheck = true
    return new ServiceCheck({
      config,
      connected,
      secret,
      credential,
      prefix,
      setOf,
      others,
      earlier,
      willMove,
      table: () => this.#table,
      ledger: this.#options.history.ledger,
      onName: (kind, name) => this.#options.onName?.(kind, name),
      signal
    })
  }

  async close(): Promise<void> {
    this.end().catch(() => {})
    await Promise.all([this.#devices.close(), this.#backends?.close()])
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  setOf(key: string): string {
    const table = this.#table
    return table.owner(table.slotOf(key))?.setId ?? ''
  }

  /** Uses a new routing table for the paths of later messages. */
  adopt(table: TableView): void {
    if (table.epoch > this.#table.epoch) this.#table = table
  }

  readonly #ownToken = (uid: string): string => {
    return longLivedToken(this.#options.secret!, uid)
  }

  async #sendOne(dueMs: number, path = this.#pairs.next(this.#random)): Promise<void> {
    const sent = await this.#send(this.#messages, dueMs, path, number => this.#bodies.next(number))
    if (sent === undefined) return
    this.acked++
    const reader = this.#reads.readerAfter(sent.number, path)
    if (reader === undefined) return
    await this.#reads.byUser(this.#devices.of(reader)[0]!.client, path.session, sent.msgid)
  }

  /** Resolves with undefined if the message was not acknowledged. */
  async #send(
    log: MessageLog,
    dueMs: number,
    path: MessagePath,
    bodyOf: (number: number) => MessageBody
  ): Promise<{ number: number; msgid: number } | undefined> {
    const { session, sender } = path
    const { client } = this.#devices.of(sender)[0]!
    const number = ++this.#count
    const row = log.add(path, number, dueMs)
    const { type, body } = bodyOf(number)
    const sent = await this.#operations.recorded(
      sender,
      'send',
      session,
      { uid: sender, deviceId: 'd1', clientMsgId: number, ...contentOf({ type, body }) },
      () => client.send({ session }, body, { type }),
      ({ msgid, duplicate }) => ({ msgid, duplicate })
    )
    if (sent === undefined) return void log.failed(row, performance.now())
    log.acked(row, performance.now(), sent.msgid)
    this.#devices.raise(session, sent.msgid)
    return { number, msgid: sent.msgid }
  }

  /** Reads a random conversation. Its home set may be unavailable. */
  async #readAny(): Promise<void> {
    const { session, receiver } = this.#pairs.next(this.#random)
    const { client } = this.#devices.of(receiver)[0]!
    await this.#reads.byUser(client, session, this.#devices.latestOf(session))
  }

  #received({ uid, deviceId }: Device, number: number): void {
    const row = this.#messages.rowOf(number)
    if (row === undefined) return
    const { sender, receiver } = this.#messages.pathOf(row)
    if (uid === sender && deviceId === 'd1') return
    const nowMs = performance.now()
    const onlineMs = this.#devices.connections.onlineSince(`${uid}/${deviceId}`)
    if (onlineMs !== undefined) this.#messages.reached(row, onlineMs, nowMs, uid === sender)
    if (uid === receiver && this.#messages.delivered(row, nowMs)) this.delivered++
  }

  /** Disconnects a second device, which later reconnects with its stored state. */
  async #reconnectOne(): Promise<void> {
    const devices = this.#devices.all.filter(({ deviceId }) => deviceId === 'd2')
    const device = devices[this.#random.below(Math.max(1, devices.length))]
    if (device === undefined || this.#away.has(device)) return
    this.#away.add(device)
    await device.client.close()
    await pause(this.#random.below(offlineMaxMs), this.#driver.signal)
    if (this.#devices.isClosed) return
    this.#devices.restart(device)
    this.#away.delete(device)
  }

  /** Adds a second device to a user who has only one. The new device must fetch all messages. */
  #addDevice(): void {
    const uid = this.#uids[this.#random.below(this.#uids.length)]!
    const known = this.#devices.of(uid).some(({ deviceId }) => deviceId === 'd3')
    if (!known) this.#devices.connect(this.#devices.add(uid, 'd3'))
  }

  /** Adds a user, who writes to others once connected. */
  #addUser(): void {
    const { plan, prefix } = this.#options
    if (this.#lateUsers === plan.users) return
    const index = this.#lateUsers++
    const group = this.#groups[index % this.#groups.length]!
    const uid = lateUser(plan, index, prefix)
    const { client } = this.#devices.add(uid, 'd1')
    void connectPatiently(client).then(isConnected => {
      if (!isConnected) return
      for (const { session } of this.#pairs.join(uid, group, index)) this.#devices.declare(session)
      this.#uids.push(uid)
    })
  }
}

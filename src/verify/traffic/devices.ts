import { silentLog } from '@ringset/base'
import { Patience, waitUntil } from '@ringset/base/async'
import { eraMessages, isGroup, parseSession } from '@ringset/protocol'
import type { createClient } from '@ringset/sdk/client'
import {
  type BasicClient,
  type ClientSettings,
  MemoryStore,
  type Message
} from '@ringset/sdk/internal/client'
import { contentOf, numberIn } from './api-values.ts'
import { ConnectionLog } from './connection-log.ts'
import { closeAll, connectPatiently, isConnected } from './driver.ts'
import type { GroupDevice, GroupTraffic } from './group-traffic.ts'
import type { HistoryRecorder } from './history-recorder.ts'
import type { WorkloadOptions } from './workload-options.ts'

export interface Device extends GroupDevice {
  readonly store: MemoryStore
  client: BasicClient
}

interface DevicesOptions {
  readonly history: HistoryRecorder
  /** Undefined if the users have no groups. */
  readonly groups?: GroupTraffic | undefined
  /** Address → gateway. */
  readonly gateways: ReadonlyMap<string, string>
  /** Where devices connect first: at an entry point, or at gateways. */
  readonly start: Pick<ClientSettings, 'entry' | 'addresses'>
  readonly createClient: typeof createClient
  readonly token: NonNullable<WorkloadOptions['token']>
  /** Whether a retention policy can explain a gap. Any other gap is a loss. */
  readonly mayHaveExpired: () => boolean
  /** @param number the message number, taken from its body. */
  readonly onReceived: (device: Device, number: number, message: Message) => void
}

/** A user may have one `mobile` and one `desktop` connection, and any number of others. */
const classes: Readonly<Record<string, 'mobile' | 'desktop'>> = { d1: 'mobile', d2: 'desktop' }

/**
 * The devices of all users. Records what each device receives, and which messages it must receive.
 */
export class Devices {
  readonly connections = new ConnectionLog()
  isClosed = false
  readonly #options: DevicesOptions
  readonly #byUser = new Map<string, Device[]>()
  readonly #sessionsOf = new Map<string, string[]>()
  /** Session → highest msgid acknowledged or received. */
  readonly #latest = new Map<string, number>()
  /** Counts how often any device has advanced in a session. */
  #advances = 0

  constructor(options: DevicesOptions) {
    this.#options = options
  }

  get groups(): GroupTraffic | undefined {
    return this.#options.groups
  }

  get all(): Device[] {
    return [...this.#byUser.values()].flat()
  }

  of(uid: string): readonly Device[] {
    return this.#byUser.get(uid) ?? []
  }

  /** User → number of connected devices. */
  connected(): Map<string, number> {
    return new Map(
      [...this.#byUser].map(([uid, devices]) => [uid, devices.filter(isConnected).length])
    )
  }

  sessionsOf(uid: string): readonly string[] {
    return this.#sessionsOf.get(uid) ?? []
  }

  latestOf(session: string): number {
    return this.#latest.get(session) ?? 0
  }

  /** Adds a device that must receive all sessions of its user from the first message on. */
  add(uid: string, deviceId: string): Device {
    const store = new MemoryStore()
    const client = this.#client(uid, deviceId, store)
    const device = { uid, deviceId, store, client, held: new Map() }
    this.#byUser.set(uid, [...this.of(uid), device])
    this.#listen(device)
    this.groups?.expect(device)
    for (const session of this.sessionsOf(uid)) this.#expect(device, session)
    return device
  }

  /** Restarts the device with its stored state. It connects as soon as the cluster allows it. */
  restart(device: Device): void {
    device.client = this.#client(device.uid, device.deviceId, device.store)
    this.#listen(device)
    this.connect(device)
  }

  /** Connects a device, retrying until it succeeds. */
  connect({ client }: Device): void {
    void connectPatiently(client)
  }

  async remove(device: Device): Promise<void> {
    const { uid } = device
    this.recordUnfinished([device])
    this.#byUser.set(
      uid,
      this.of(uid).filter(other => other !== device)
    )
    await device.client.close().catch(() => {})
  }

  /** Records that all devices of the session's members must receive its messages. */
  declare(session: string): void {
    if (this.#latest.has(session)) return
    this.#latest.set(session, 0)
    const { members } = parseSession(session) as { members: readonly string[] }
    for (const uid of members) {
      this.#sessionsOf.set(uid, [...this.sessionsOf(uid), session])
      for (const device of this.of(uid)) this.#expect(device, session)
    }
  }

  /** Records that the session has this msgid, according to an acknowledgement or a delivery. */
  raise(session: string, msgid: number): void {
    if (msgid > this.latestOf(session)) this.#latest.set(session, msgid)
  }

  /** Describes the devices that are disconnected or are missing messages. */
  missing(devices: readonly Device[] = this.all): string[] {
    return devices.flatMap(device => {
      const { uid, deviceId, client, held } = device
      const name = `${uid}/${deviceId}`
      const lacking = this.sessionsOf(uid).flatMap(session => {
        const has = held.get(session) ?? 0
        const latest = this.latestOf(session)
        return has < latest ? [`${name} has ${has} of ${latest} messages of ${session}`] : []
      })
      lacking.push(...(this.groups?.missing(device) ?? []))
      const { state, error } = client.status
      const reason = error === undefined ? '' : ` (${error.code})`
      return state === 'connected' ? lacking : [`${name} is ${state}${reason}`, ...lacking]
    })
  }

  /**
   * Records the devices that have not caught up, so that no check mistakes their lag for a loss.
   */
  recordUnfinished(devices: readonly Device[] = this.all): void {
    for (const device of devices) {
      if (this.missing([device]).length === 0) continue
      const value = { uid: device.uid, device: device.deviceId }
      this.#options.history.add('members', 'ok', 'unfinished', null, value)
    }
  }

  /**
   * Waits until nothing is missing, or no device advances for `withinMs`. Returns whatever is still
   * missing.
   */
  async settle(
    withinMs: number,
    signal?: AbortSignal,
    devices?: readonly Device[]
  ): Promise<string[]> {
    const patience = new Patience(withinMs)
    const look = (isLast: boolean): string[] | false => {
      const missing = this.missing(devices)
      patience.note(missing.length, this.#advances)
      return (isLast || patience.isOver || this.isClosed || missing.length === 0) && missing
    }
    return (await waitUntil(look, { intervalMs: 50, signal }))!
  }

  async close(): Promise<void> {
    this.isClosed = true
    await closeAll(this.all.map(({ client }) => client))
  }

  #expect({ uid, deviceId }: Device, session: string): void {
    const value = { session, uid, device: deviceId, from: 1 }
    this.#options.history.add('members', 'ok', 'member', session, value)
  }

  #client(uid: string, deviceId: string, store: MemoryStore): BasicClient {
    const { token, start } = this.#options
    return this.#options.createClient({
      uid,
      token: token(uid),
      ...start,
      // Silence the log, because entry point faults would fill the terminal with warnings.
      ...(start.entry !== undefined && { log: silentLog }),
      deviceId,
      class: classes[deviceId] ?? 'web',
      store
    })
  }

  #listen(device: Device): void {
    const { uid, deviceId, client } = device
    const name = `${uid}/${deviceId}`
    client.on('message', message => {
      if (message.msgid > (device.held.get(message.session) ?? 0)) this.#advances++
      if (isGroup(message.session)) this.groups?.received(device, message)
      else if (!this.#isFirstBreak(message)) this.#received(device, message)
    })
    client.on('gap', ({ session, last }) => this.#recordGap(device, session, last))
    client.on('membership', event => this.groups?.receivedEvent(device, event))
    this.connections.follow(client, name, this.#options.gateways)
    this.#recordPresence(device)
  }

  /** Records that messages expired before the device could receive them. */
  #recordGap({ held }: Device, session: string, last: number): void {
    if (isGroup(session) || !this.#options.mayHaveExpired()) return
    const value = { session, msgid: last, first: last + 1 }
    this.#options.history.add('members', 'ok', 'expiry', session, value)
    held.set(session, Math.max(held.get(session) ?? 0, last))
  }

  #recordPresence({ uid, deviceId, client }: Device): void {
    const { history, gateways, start } = this.#options
    client.on('state', ({ state }) => {
      if (state !== 'connected') return history.presence.disconnected(uid, deviceId)
      // Behind a proxy or a load balancer, an address does not identify the gateway.
      const address = client.gateway ?? ''
      const isDirect = start.entry === undefined && address.includes('127.0.0.1:')
      const gateway = isDirect ? gateways.get(address) : undefined
      history.presence.connected(uid, deviceId, route => !gateway || route.transferId === gateway)
    })
  }

  /** Whether this is the break that starts even new conversations after a restore or recovery. */
  #isFirstBreak({ type, msgid }: Message): boolean {
    return type === 'break' && msgid <= this.#options.history.era * eraMessages
  }

  #received(device: Device, message: Message): void {
    const { uid, deviceId, held } = device
    const { session, msgid, from: sender, deviceId: senderDevice, atMs } = message
    const clientMsgId = numberIn(message)
    const identity = { session, msgid, clientMsgId, sender, senderDevice }
    const value = { uid, device: deviceId, ...identity, ...contentOf(message), atMs }
    this.#options.history.add(`${uid}/${deviceId}`, 'ok', 'receive', session, value)
    held.set(session, Math.max(held.get(session) ?? 0, msgid))
    this.raise(session, msgid)
    this.#options.onReceived(device, clientMsgId, message)
  }
}

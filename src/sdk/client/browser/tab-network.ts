import { type ErrorCode, RingsetError } from '@ringset/base'
import { groupLimits, hardLimits, type KindName, type Packet } from '@ringset/protocol/packets'
import type { ClientLink, DialEvents, Route } from '../core-env.ts'
import type { Network, NetworkEvents } from '../platform.ts'
import type { StoredValues } from '../store/store.ts'
import { TabLock } from './tab-lock.ts'
import { TabRooms } from './tab-rooms.ts'
import type { Tabs } from './tab-store.ts'
import { watchFreeze, watchPage } from './watch-page.ts'

/** Connects to the first gateway that responds. */
type Dial = Network['dial']

/**
 * A message from a tab to the primary tab, which holds the connection. Without a packet, it is a
 * liveness check.
 */
interface Request {
  readonly from: string
  readonly packet?: Packet
  readonly left?: boolean
}

/** A message from the primary tab to one or all of the others. */
interface Notice {
  readonly to: string | undefined
  readonly packet?: Packet
  /** The connection has closed. */
  readonly closed?: { readonly code: ErrorCode; readonly text: string }
}

/** Packets that only concern the connection to the gateway. */
const connectionKinds = new Set<KindName>([
  'GATEWAYS',
  'REDIRECT',
  'RECONNECT',
  'TOKEN_EXPIRES',
  'ERROR'
])

/** A tab that does not respond within this time is considered hung. */
const silentMs = 1_000
/** The delay before the lock is released, so that other tabs see the close reason first. */
const releaseMs = 100
const checkTabsMs = 5_000

/**
 * The connections of one device that runs in several tabs. The tab that holds a lock is connected
 * to a gateway. To the others it acts as the gateway: it forwards their packets, the responses to
 * them, and all pushes. Each tab therefore works as if it were alone, including its recovery from
 * lost packets.
 *
 * An *idle* tab has opened the store, but has not connected. It holds the lock, so that it can keep
 * the store up to date, only until it hears from another tab.
 *
 * Without a shared store or without Web Locks, each tab is a device with a connection of its own.
 * Browsers have no locks on plain HTTP pages, and refuse them while cookies are blocked.
 */
export class TabNetwork implements Network, Tabs {
  /** Reads the unsent messages of closed tabs. */
  orphans: () => Promise<StoredValues> = async () => new Map()
  onClose = (): void => {}
  isNewDevice = false
  readonly #id = crypto.getRandomValues(new Uint32Array(2)).join('-')
  readonly #name: string
  readonly #dialGateway: Dial
  /** Undefined if each tab is a device of its own. */
  #channel: BroadcastChannel | undefined
  readonly #lock: TabLock
  readonly #tabLock: TabLock
  #stopWatching = (): void => {}
  #wake = (): void => {}
  #closed = false
  #isIdle = true
  /** Whether this tab gave up the lock while it was idle, and has not asked for it again. */
  #hasYielded = false
  #isReleased = false
  /** This tab's current connection: to a gateway, or through another tab. */
  #ownEvents: DialEvents | undefined
  /** Identifies this tab's requests. */
  #bootId = 0
  // State used only by the primary tab, which holds the lock.
  #gateway: ClientLink | undefined
  #welcome: Packet<'CONNECTED'> | undefined
  readonly #tabs = new Set<string>()
  /** Tabs whose unsent messages this one must adopt when they are closed. */
  readonly #tabsToAdopt = new Set<string>()
  #intervalMs = 0
  #startMs: number | undefined
  /** Users whose presence each tab watches. */
  readonly #watchedByTab = new Map<string, Packet<'WATCH'>['payload']>()
  /** The groups that each tab shows; undefined if the tab is not passive. */
  readonly #shownByTab = new Map<string, readonly string[] | undefined>()
  readonly #rooms = new TabRooms()
  // State used only by the other tabs.
  #silenceTimer: ReturnType<typeof setTimeout> | undefined

  /** @param name the name of the store that the tabs share; undefined if none. */
  constructor(name: string | undefined, dialGateway: Dial) {
    this.#name = name ?? ''
    this.#dialGateway = dialGateway
    this.#lock = new TabLock(this.#name, held => this.#onLockChange(held))
    this.#tabLock = new TabLock(`${name} ${this.#id}`, () => {})
    if (name === undefined || !navigator.locks) return
    this.#channel = openChannel(name)
    this.#channel?.addEventListener('message', ({ data }: MessageEvent<Request | Notice>) => {
      if ('from' in data) this.#onTabRequest(data)
      else if (data.to === undefined || data.to === this.id) this.#onTabNotice(data)
    })
  }

  get areOneDevice(): boolean {
    return this.#channel !== undefined
  }

  /** Tabs without locks cannot see which others are open, so they share their unsent messages. */
  get id(): string {
    return this.areOneDevice ? this.#id : 'page'
  }

  get primary(): boolean {
    return this.#lock.held || !this.areOneDevice
  }

  /** Resolves when it is known which tab is connected. */
  async ready(): Promise<void> {
    if (!this.areOneDevice || this.#closed) return
    try {
      // Hold this lock to show the other tabs that this tab is open.
      await this.#tabLock.start()
      if (!this.#closed) await this.#lock.start()
      // An idle holder gives up the lock after any message, and the others ignore this one.
      this.#post({ from: this.id, left: true })
    } catch {
      this.#channel?.close()
      this.#channel = undefined
    }
  }

  async open(): Promise<ReadonlySet<string>> {
    // Treating all tabs as closed is safe: a message sent by two tabs is stored only once.
    if (!this.areOneDevice) return new Set()
    const { held = [] } = await navigator.locks.query()
    const prefix = `${this.#name} `
    const names = held.map(({ name = '' }) => name).filter(name => name.startsWith(prefix))
    return new Set(names.map(name => name.slice(prefix.length)))
  }

  activate(): void {
    this.#isIdle = false
  }

  start(events: NetworkEvents): void {
    // Must run before `wake` for the same event, because this tab needs to know which tab is
    // connected.
    const stopFreezing = watchFreeze(
      () => this.#freeze(),
      () => {
        this.#hasYielded = false
        if (this.areOneDevice) this.#lock.start().catch(() => {})
      }
    )
    const stopWatching = watchPage(events)
    this.#wake = events.wake
    const timer = setInterval(() => this.#adoptOrphans(events).catch(() => {}), checkTabsMs)
    this.#stopWatching = () => {
      stopFreezing()
      stopWatching()
      clearInterval(timer)
    }
  }

  dial(routes: readonly Route[], events: DialEvents): void {
    this.#ownEvents = events
    if (this.#hasYielded) {
      this.#hasYielded = false
      // Only a tab with a connection of its own can find its start positions. Getting the lock ends
      // this attempt, and the client then dials again.
      if (this.isNewDevice) {
        this.#lock.steal()
        return
      }
      this.#lock.start().catch(() => {})
    }
    if (!this.primary) {
      this.#joinPrimaryTab()
      return
    }
    const current = (): boolean => this.#ownEvents === events
    this.#dialGateway(routes, {
      signal: events.signal,
      onOpen: link => {
        if (!current()) {
          link.close()
          return
        }
        this.#gateway = link
        events.onOpen({
          ...link,
          send: packet => this.#send(packet),
          close: () => this.#closeOwnConnection()
        })
      },
      onPacket: packet => {
        if (current()) this.#onGatewayPacket(packet, events)
      },
      onClose: error => {
        if (current()) this.#onConnectionLost(error)
      }
    })
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.onClose()
    this.#stopWatching()
    this.#closeOwnConnection()
    setTimeout(() => {
      this.#lock.release()
      this.#tabLock.release()
      this.#isReleased = true
      this.#channel?.close()
    }, releaseMs)
  }

  /** Takes over the unsent messages of closed tabs. */
  async #adoptOrphans(events: NetworkEvents): Promise<void> {
    if (!this.primary || this.#tabsToAdopt.size === 0) return
    const open = await this.open()
    const closed = [...this.#tabsToAdopt].filter(id => !open.has(id))
    if (closed.length > 0) events.adopt(await this.orphans())
    for (const id of closed) {
      this.#tabsToAdopt.delete(id)
      this.#shownByTab.delete(id)
      this.#leaveRooms(id)
    }
  }

  /** Sends a packet from this tab. */
  #send(packet: Packet): boolean {
    this.#bootId ||= packet.bootId
    if (this.primary) {
      if (packet.kind === 'PING') {
        this.#intervalMs = packet.payload.intervalMs
        this.#startMs = packet.payload.startMs
      }
      return this.#forward(this.id, packet)
    }
    this.#post({ from: this.id, packet })
    return true
  }

  /** Closes this tab's connection. */
  #closeOwnConnection(): void {
    this.#ownEvents = undefined
    clearTimeout(this.#silenceTimer)
    if (this.primary) this.#disconnect()
    else this.#post({ from: this.id, left: true })
  }

  /**
   * Called before the browser freezes this tab, so that another tab takes over the connection. A
   * frozen tab still answers the others, but receives nothing from the gateway.
   */
  #freeze(): void {
    if (!this.areOneDevice) return
    this.#onConnectionLost(new RingsetError('UNREACHABLE', 'the page is frozen'))
    this.#lock.release()
  }

  /** Handles the loss of this tab's connection. */
  #onConnectionLost(error: RingsetError = new RingsetError('UNREACHABLE')): void {
    const events = this.#ownEvents
    this.#ownEvents = undefined
    this.#disconnect(error)
    events?.onClose(error)
  }

  /** Closes the connection to the gateway, and thereby those of the other tabs. */
  #disconnect({ code, message: text }: RingsetError = new RingsetError('UNREACHABLE')): void {
    this.#gateway?.close()
    this.#gateway = undefined
    this.#welcome = undefined
    if (this.primary && this.#tabs.size > 0) this.#post({ to: undefined, closed: { code, text } })
    this.#tabs.clear()
    this.#watchedByTab.clear()
    this.#shownByTab.clear()
    this.#rooms.clear()
  }

  #onLockChange(held: boolean): void {
    // Other tabs may still be waiting for the previous primary tab.
    if (held) {
      this.#post({ to: undefined, closed: { code: 'UNREACHABLE', text: 'closed' } })
      this.#tabsToAdopt.add('previous')
    }
    this.#onConnectionLost(
      new RingsetError('UNREACHABLE', 'the connection moved between browser tabs')
    )
  }

  /** Handles a packet from the gateway. */
  #onGatewayPacket(packet: Packet, events: DialEvents): void {
    const { kind, bootId } = packet
    if (kind === 'CONNECTED') this.#welcome = packet
    if (kind === 'PONG') this.#startMs ||= packet.payload.startMs
    const isOwn = bootId === 0 || bootId === this.#bootId
    const isForOthers = !isOwn || (bootId === 0 && !connectionKinds.has(kind))
    if (isForOthers && this.#tabs.size > 0) this.#post({ to: undefined, packet })
    if (kind === 'KICK') this.#onKick(packet, events)
    else if (isOwn) events.onPacket(packet)
  }

  /**
   * Handles a KICK, which means that another connection replaced this one. That connection may
   * belong to a tab that stole the lock while this tab was unresponsive.
   */
  #onKick(packet: Packet, events: DialEvents): void {
    this.#ownEvents = undefined
    setTimeout(() => {
      if (this.primary) events.onPacket(packet)
      else events.onClose(new RingsetError('UNREACHABLE', 'another tab is connected'))
    }, releaseMs)
  }

  /** Handles a packet or a connection request from another tab. */
  #onTabRequest({ from, packet, left }: Request): void {
    if (!this.primary) return
    if (this.#isIdle) {
      this.#hasYielded = true
      this.#lock.release()
    } else if (left) {
      this.#tabs.delete(from)
      this.#watchedByTab.delete(from)
      this.#shownByTab.delete(from)
      this.#leaveRooms(from)
    } else if (packet === undefined) {
      this.#tabs.add(from)
      this.#tabsToAdopt.add(from)
      this.#post({ to: from })
    } else if (packet.kind === 'CONNECT') {
      const welcome = this.#welcome
      if (welcome !== undefined) this.#post({ to: from, packet: welcomeFor(packet, welcome) })
      // Wake this tab, because a hidden tab would be served last in a mass reconnect.
      else if (packet.payload.isUrgent) this.#wake()
    } else if (packet.kind === 'PING') {
      // The gateway expects heartbeats at this tab's interval. Pages without messages, which move a
      // device to the newest ones, would reach all tabs.
      const payload = {
        ...packet.payload,
        intervalMs: this.#intervalMs,
        fromNewest: false,
        startMs: this.#startMs
      }
      this.#forward(from, { ...packet, payload })
    } else if (packet.kind !== 'BYE') this.#forward(from, packet)
  }

  #forward(tab: string, packet: Packet): boolean {
    if (!this.#rooms.passes(tab, packet)) return true
    return this.#gateway?.send(this.#mergeShown(tab, this.#mergeWatchLists(tab, packet))) ?? false
  }

  #leaveRooms(tab: string): void {
    for (const leave of this.#rooms.closed(tab)) this.#gateway?.send(leave)
  }

  /**
   * The connection has one list of watched users, so each tab's WATCH is merged with the other
   * tabs' lists.
   */
  #mergeWatchLists(tab: string, packet: Packet): Packet {
    if (packet.kind !== 'WATCH') return packet
    this.#watchedByTab.set(tab, packet.payload)
    const all = [packet.payload, ...this.#watchedByTab.values()]
    const merged = (field: 'uids' | 'groups', limit: number): string[] =>
      [...new Set(all.flatMap(watch => watch[field] ?? []))].slice(0, limit)
    const uids = merged('uids', hardLimits.watchedUsers)
    return { ...packet, payload: { uids, groups: merged('groups', groupLimits.watchedGroups) } }
  }

  /** Merges the groups shown by all tabs. The connection is passive only if every tab is. */
  #mergeShown(tab: string, packet: Packet): Packet {
    if (packet.kind !== 'PING') return packet
    this.#shownByTab.set(tab, packet.payload.shown)
    const lists = [packet.payload.shown, ...this.#shownByTab.values()]
    const all = [...new Set(lists.flatMap(list => list ?? []))].slice(0, groupLimits.shownGroups)
    const shown = lists.includes(undefined) ? undefined : all
    return { ...packet, payload: { ...packet.payload, shown } }
  }

  /** Connects through the tab that holds the lock. */
  #joinPrimaryTab(): void {
    this.#post({ from: this.id })
    clearTimeout(this.#silenceTimer)
    this.#silenceTimer = setTimeout(() => {
      if (globalThis.document?.visibilityState !== 'hidden') this.#lock.steal()
      else this.#joinPrimaryTab()
    }, silentMs)
  }

  /** Handles a message from the primary tab. */
  #onTabNotice({ packet, closed }: Notice): void {
    const events = this.#ownEvents
    if (this.primary || events === undefined) return
    clearTimeout(this.#silenceTimer)
    if (closed !== undefined) this.#onConnectionLost(new RingsetError(closed.code, closed.text))
    else if (packet === undefined) {
      events.onOpen({ send: sent => this.#send(sent), close: () => this.#closeOwnConnection() })
    } else if (packet.bootId === 0 || packet.bootId === this.#bootId) events.onPacket(packet)
  }

  #post(message: Request | Notice): void {
    if (!this.#isReleased) this.#channel?.postMessage(message)
  }
}

/**
 * Adapts CONNECTED for a tab, so that it is not notified of a rollback that predates it or that it
 * has already handled.
 */
function welcomeFor(connect: Packet<'CONNECT'>, welcome: Packet<'CONNECTED'>): Packet<'CONNECTED'> {
  const { highWaterMark } = connect.payload
  const isAffected = highWaterMark && highWaterMark.branch !== welcome.payload.position.branch
  return isAffected ? welcome : { ...welcome, payload: { ...welcome.payload, isRolledBack: false } }
}

/** Returns undefined if the browser refuses the channel, as some do when cookies are blocked. */
export function openChannel(name: string): BroadcastChannel | undefined {
  try {
    return new BroadcastChannel(name)
  } catch {
    return undefined
  }
}

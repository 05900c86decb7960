/*
 * The gateway's side of delivery receipts. A device's PUSH_ACK shows how far it has received a
 * session. The gateway reports that to its set's leader, which tells the sender
 * (router/conversation/delivery/leader/receipts.ts).
 *
 * Receipts must not slow down messages. They are cumulative, so the gateway delays and merges them,
 * and lowers their rate under load. Reports are bounded and unacknowledged. A new leader gets the
 * recent reports again, and the device's next PING repairs any other loss.
 */

import { type RoleEnv, routerEndpoint } from '@ringset/protocol'
import { type NotificationRef, notificationLimits } from '@ringset/protocol/features'
import { packet, priorities } from '@ringset/protocol/packets'
import type { RouteClient } from '@ringset/route-client'
import type { Connection } from '../connections/connection.ts'

/** The newest message that one of the user's devices has received. */
interface Receipt {
  readonly uid: string
  readonly session: string
  msgid: number
  dueAtMs: number
}

/**
 * The maximum delay of a receipt, which lets it cover messages that follow closely. Sending a
 * notice for every message would reduce throughput by a fifth.
 */
const delayMs = 200
/** Due times are rounded to multiples of this interval, so that receipts share packets. */
const gridMs = 100
/** The receipt rate limit. Above it, receipts wait longer and each covers more messages. */
const receiptsPerSecond = 1_000
/** The message queueing delay above which the receipt rate is reduced proportionally. */
const toleratedDelayMs = 25
/**
 * Maximum receipts per packet. Each receipt causes a write to a sender's connection, and messages
 * wait for these writes.
 */
const itemsMax = 50
/** How long receipts are kept for a new leader: longer than a router usually delays them. */
const keptMs = 40_000
/** Receipts beyond this limit are dropped. The devices' PINGs report them again. */
const receiptsMax = 10_000

/** Batches the receipts of all connections of a gateway. */
export class Receipts {
  readonly #env: RoleEnv
  readonly #route: RouteClient
  readonly #setId: string
  /** The receipts of the current and the previous `keptMs` period, keyed by user and session. */
  #recent = new Map<string, Receipt>()
  #older = new Map<string, Receipt>()
  #periodAtMs = 0
  /** The unsent receipts, oldest first. */
  #waiting = new Set<Receipt>()
  readonly #missing: NotificationRef[] = []
  #leader = 0
  #tickedAtMs = 0

  constructor(env: RoleEnv, route: RouteClient, setId: string) {
    this.#env = env
    this.#route = route
    this.#setId = setId
  }

  /** Records that one of the user's devices has all of the session's messages up to `msgid`. */
  add(uid: string, session: string, msgid: number): void {
    const key = `${uid} ${session}`
    let item = this.#recent.get(key)
    if (item === undefined) {
      item = { uid, session, msgid, dueAtMs: 0 }
      if (this.#recent.size >= receiptsMax) this.#beginPeriod()
      this.#recent.set(key, item)
    } else item.msgid = msgid
    if (this.#waiting.size >= receiptsMax || this.#waiting.has(item)) return
    item.dueAtMs = Math.floor((this.#env.nowMs() + delayMs) / gridMs) * gridMs
    this.#waiting.add(item)
  }

  /**
   * Reports a device that has not acknowledged `msgid` onward, and may need a push notification.
   */
  addMissing({ uid, route }: Connection, session: string, msgid: number): void {
    if (route === undefined || this.#missing.length >= receiptsMax) return
    this.#missing.push({ uid, deviceId: route.deviceId, session, msgid })
  }

  /** Returns the time until the next receipts are due. */
  tick(queueDelayMs: number): number {
    const nowMs = this.#env.nowMs()
    const share = toleratedDelayMs / Math.max(queueDelayMs, toleratedDelayMs)
    const room =
      share * Math.min(((nowMs - this.#tickedAtMs) * receiptsPerSecond) / 1_000, itemsMax)
    this.#tickedAtMs = nowMs
    if (nowMs - this.#periodAtMs >= keptMs) this.#beginPeriod()
    this.#send(nowMs, room)
    if (this.#missing.length > 0 && this.#leader !== 0) this.#sendMissing()
    const [next] = this.#waiting
    const isBehind = this.#missing.length > 0 || (next !== undefined && next.dueAtMs <= nowMs)
    return isBehind ? 0 : gridMs - (nowMs % gridMs)
  }

  #sendMissing(): void {
    const items = this.#missing.splice(0, notificationLimits.items)
    const report = packet('UNACKNOWLEDGED', { items }, { priority: priorities.low })
    this.#env.send(routerEndpoint(this.#setId, this.#leader), report)
  }

  #beginPeriod(): void {
    this.#periodAtMs = this.#env.nowMs()
    this.#older = this.#recent
    this.#recent = new Map()
  }

  #send(nowMs: number, room: number): void {
    const leader = this.#route.leaderOf(this.#setId)
    if (leader !== this.#leader) {
      this.#leader = leader
      this.#waiting = new Set([...this.#older.values(), ...this.#recent.values()])
    }
    if (leader === 0 || this.#waiting.size === 0) return
    const items: Omit<Receipt, 'dueAtMs'>[] = []
    for (const { uid, session, msgid, dueAtMs } of this.#waiting) {
      if (items.length >= room || dueAtMs > nowMs) break
      items.push({ uid, session, msgid })
    }
    if (items.length === 0) return
    const sent = packet('RECEIPTS', { items }, { priority: priorities.low })
    if (!this.#env.send(routerEndpoint(this.#setId, leader), sent)) return
    let left = items.length
    for (const item of this.#waiting) {
      if (left-- === 0) break
      this.#waiting.delete(item)
    }
  }
}

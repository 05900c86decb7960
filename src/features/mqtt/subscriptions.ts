import { RingsetError } from '@ringset/base'
import type { Packet, RoomMessage } from '@ringset/protocol/packets'
import type { MqttSubscription } from '@ringset/protocol/records'
import { Membership, type MembershipEnv } from '@ringset/sdk/internal/client'
import { violation } from './reasons.ts'
import { TopicFilter } from './topics.ts'

/**
 * Limits on a session's subscriptions. All subscriptions are stored in one record.
 * @limit MQTT: subscriptions per session → `TOO_MANY_SUBSCRIPTIONS`
 */
const subscriptionsMax = 32
/** @limit MQTT: total size of a session's subscriptions (bytes) → `TOO_MANY_SUBSCRIPTIONS` */
const subscriptionsBytes = 3 * 1024

/** The delivery options of the subscriptions that match a topic. */
export interface Match {
  readonly isJson: boolean
  readonly qos: 0 | 1
  readonly ids: number[]
}

export interface RoomEvents {
  /** @param areKept true if the messages were sent before the client subscribed. */
  onMessages(room: string, messages: readonly RoomMessage[], areKept: boolean): void
  /** Called when the client is removed from a room, which ends its subscriptions to that room. */
  onRemoved(error: RingsetError): void
}

/** A session's subscriptions, and the rooms that it has joined for them. */
export class Subscriptions {
  readonly #env: MembershipEnv
  readonly #events: RoomEvents
  readonly #byFilter = new Map<string, readonly [MqttSubscription, TopicFilter]>()
  readonly #rooms = new Map<string, Membership>()

  constructor(env: MembershipEnv, events: RoomEvents) {
    this.#env = env
    this.#events = events
  }

  get all(): MqttSubscription[] {
    return [...this.#byFilter.values()].map(([subscription]) => subscription)
  }

  /** Restores the subscriptions of a stored session. */
  restore(subscriptions: readonly MqttSubscription[]): void {
    for (const subscription of subscriptions) {
      const filter = new TopicFilter(subscription.filter)
      this.#byFilter.set(filter.text, [subscription, filter])
      this.#join(filter.room, false).catch(error => this.#events.onRemoved(error))
    }
  }

  /**
   * Adds or replaces a subscription. Resolves with its QoS: rooms support only QoS 0. Rejects with
   * BAD_TOPIC, UNSUPPORTED, TOO_MANY_SUBSCRIPTIONS, and the errors of a room.
   */
  async add(wanted: MqttSubscription, wantsKept: boolean): Promise<0 | 1> {
    if (wanted.filter.startsWith('$share/')) {
      throw violation('sharedUnsupported', 'shared subscriptions are not supported')
    }
    const filter = new TopicFilter(wanted.filter)
    const subscription = { ...wanted, qos: filter.room === undefined ? wanted.qos : 0 }
    const after = [...this.all.filter(other => other.filter !== filter.text), subscription]
    const sizeBytes = Buffer.byteLength(JSON.stringify(after))
    if (after.length > subscriptionsMax || sizeBytes > subscriptionsBytes) {
      throw new RingsetError('TOO_MANY_SUBSCRIPTIONS')
    }
    this.#byFilter.set(filter.text, [subscription, filter])
    await this.#join(filter.room, wantsKept)
    return subscription.qos
  }

  /** Removes a subscription. Returns false if it does not exist. */
  remove(text: string): boolean {
    const room = this.#byFilter.get(text)?.[1].room
    if (!this.#byFilter.delete(text)) return false
    if (room === undefined || this.#filtersOf(room).length > 0) return true
    const membership = this.#rooms.get(room)
    this.#rooms.delete(room)
    membership?.leave()
    return true
  }

  /** At most one match for the plain topic, and one for the JSON topic. */
  matches(topic: string, isOwn: boolean): Match[] {
    return [false, true].flatMap(isJson => {
      const found = [...this.#byFilter.values()].flatMap(([subscription, filter]) =>
        filter.matches(topic, isJson) && !(isOwn && subscription.noLocal) ? [subscription] : []
      )
      if (found.length === 0) return []
      const qos = found.some(one => one.qos === 1) ? 1 : 0
      return [{ isJson, qos, ids: found.flatMap(({ id }) => id ?? []) } as const]
    })
  }

  onRoomPacket(notice: Packet<'ROOM_PUSH' | 'ROOM_LEFT'>): void {
    this.#rooms.get(notice.payload.room)?.received(notice)
  }

  tick(): void {
    for (const membership of this.#rooms.values()) membership.tick()
  }

  /** Joins a room. Resolves even after a temporary error, because the membership keeps retrying. */
  #join(room: string | undefined, wantsKept: boolean): Promise<void> {
    if (room === undefined || this.#rooms.has(room)) return Promise.resolve()
    return new Promise((resolve, reject) => {
      let isAnswered = false
      let hasJoined = false
      const membership = new Membership(room, this.#env, messages => {
        const { state, error } = membership
        if (state === 'joined' && (hasJoined || wantsKept)) {
          this.#events.onMessages(room, messages, !hasJoined)
        }
        hasJoined ||= state === 'joined'
        if (state === 'left' && error !== undefined) {
          for (const { text } of this.#filtersOf(room)) this.#byFilter.delete(text)
          this.#rooms.delete(room)
          if (isAnswered) this.#events.onRemoved(error)
          else reject(error)
        } else if (hasJoined || error !== undefined) {
          isAnswered = true
          resolve()
        }
      })
      this.#rooms.set(room, membership)
      membership.join()
    })
  }

  #filtersOf(room: string): TopicFilter[] {
    return [...this.#byFilter.values()].flatMap(([, filter]) =>
      filter.room === room ? filter : []
    )
  }
}

import { type ErrorCode, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import type { ByteWriter } from '@ringset/base/encoding'
import { Limiter } from '@ringset/limits'
import {
  checkRoomMessage,
  checkUid,
  type EndpointId,
  isBackEnd,
  isFrom,
  leastCostBytes
} from '@ringset/protocol'
import {
  type Packet,
  packet,
  type RoomMessage,
  type RoomSettings,
  workOfValue
} from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import type { TenantQuota } from '#conversation/retention/leader/tenant-quota.ts'
import type { Term } from '#conversation/term.ts'
import { hasErasedTenant, isErased } from '#conversation/users/leader/retired-uids.ts'
import { type Published, roomCommands, senderRefusal } from '../state/room-commands.ts'
import type { RoomState } from '../state/rooms.ts'
import { type Audience, Subscriptions } from './subscriptions.ts'

/**
 * A room's input rate limit, equivalent to 200 small messages. All users share one such limit, and
 * all back ends share another.
 * @limit Groups and rooms: bytes per second per room from all users, and separately from all back
 * ends → `ROOM_BUSY`; the burst allowance is 1 s
 */
const roomBytesPerSecond = 100 * 1024
const newRates = ({ env }: Host) => new Limiter('roomBytes', env, roomBytesPerSecond)
/** Listener count changes are sent at this interval. */
const recountMs = 1_000

interface News {
  readonly messages: RoomMessage[]
  banned: string[]
}

export type RoomTerm = Term & { readonly machine: RoomState }

/**
 * Serves the rooms in the leader's slots. The log orders and deduplicates the messages. The leader
 * that has proposed a message sends it once to each subscribed gateway, and never again. The
 * methods that take a request trust that `roomHandlers` has admitted it.
 */
export class RoomHome {
  hasWork = false
  readonly #term: RoomTerm
  readonly #subscriptions: Subscriptions
  readonly #rates: Limiter
  readonly #tenantQuota: TenantQuota
  /** The updates to send to the gateways at the end of the turn. */
  readonly #news = new Map<Audience, News>()

  constructor(term: RoomTerm, tenantQuota: TenantQuota) {
    this.#tenantQuota = tenantQuota
    this.#term = term
    this.#rates = term.lasting(newRates)
    this.#subscriptions = new Subscriptions(term.env)
  }

  onTable(): void {
    const { env, setId } = this.#term
    const view = env.table()
    this.#subscriptions.retain(room => view.owner(view.slotOf(room))?.setId === setId)
  }

  tick(): number {
    const subscriptions = this.#subscriptions
    subscriptions.expire()
    for (const { room } of subscriptions.recounted) this.#newsOf(room)
    subscriptions.recounted.clear()
    return recountMs
  }

  flush(): void {
    this.hasWork = false
    const { damage, env, machine, rows } = this.#term
    for (const [{ room, listeners, gateways }, news] of this.#news) {
      const slot = env.table().slotOf(room)
      const settingsId = damage.run(() => machine.rooms.settings(rows, slot, room).id)
      if (settingsId === undefined) continue
      const broadcast = packet('ROOM_BROADCAST', { room, listeners, settingsId, ...news })
      for (const gateway of gateways.keys()) env.send(gateway, broadcast)
      env.metrics.count('router_room_broadcasts_total', gateways.size)
    }
    this.#news.clear()
  }

  publish(from: EndpointId, request: Packet<'ROOM_PUBLISH'>): void {
    const { replies } = this.#term
    const { slot, slotEpoch, payload } = request
    const { room, uid, type, body } = payload
    checkUid(uid)
    checkRoomMessage(payload)
    // A retry gets the same response as its first attempt, even if the room is busy now.
    const earlier = this.#term.machine.rooms.earlier(this.#term.rows, { slot, ...payload })
    if (earlier !== undefined) {
      replies.ok(from, request, 'ROOM_PUBLISH_OK', { id: earlier.id, atMs: earlier.atMs })
      return
    }
    const refusal = this.#messageRefusal(from, request)
    if (refusal !== undefined) {
      this.#term.proposer.refuse(from, request, refusal)
      return
    }
    const command = { slot, slotEpoch, ...payload, isFromUser: !isBackEnd(from) }
    const write = (writer: ByteWriter): void => roomCommands.roomPublish.write(writer, command)
    this.#term.proposer.propose<Published>(from, request, write, ({ id, atMs, isNew }) => {
      replies.ok(from, request, 'ROOM_PUBLISH_OK', { id, atMs })
      if (!isNew) return
      this.#term.env.metrics.count('router_room_messages_total')
      this.#term.env.metrics.count('router_accepted_messages_total')
      this.#newsOf(room)?.messages.push({ id, from: uid, type, atMs, body })
    })
  }

  check(from: EndpointId, request: Packet<'ROOM_CHECK'>): void {
    const { replies } = this.#term
    const { slot, payload } = request
    checkUid(payload.uid)
    checkRoomMessage(payload)
    const stored = this.#term.machine.rooms.earlier(this.#term.rows, { slot, ...payload })
    const refusal = stored === undefined ? this.#messageRefusal(from, request) : undefined
    if (refusal === undefined) replies.ok(from, request, 'ROOM_CHECK_OK', { stored })
    else this.#term.proposer.refuse(from, request, refusal)
  }

  /**
   * Returns the reason to refuse a room message, if any. The rate is checked last, so that refused
   * senders do not use up the room's rate limit.
   */
  #messageRefusal(
    from: EndpointId,
    request: Packet<'ROOM_PUBLISH' | 'ROOM_CHECK'>
  ): ErrorCode | undefined {
    const { admission } = this.#term
    const { room, uid, body } = request.payload
    if (admission.isBanned(from, uid)) return 'BANNED'
    if (isBackEnd(from) && isErased(this.#term, uid)) return 'UID_RETIRED'
    const settings = this.#term.machine.rooms.settings(this.#term.rows, request.slot, room)
    const isUser = !isBackEnd(from)
    const refusal = (isUser ? senderRefusal(settings, uid) : undefined) ?? admission.room()
    if (refusal !== undefined) return refusal
    const ofTenant =
      settings.keep > 0 &&
      this.#tenantQuota.refusal({ slot: request.slot, name: room }, body.length)
    if (ofTenant) return ofTenant
    const rate = this.#rates.of(`${isUser ? 'users' : 'back ends'} in ${room}`)
    // A large message may overdraw the bucket, or small messages would always starve it.
    if (rate.waitMsAfter(leastCostBytes) > 0) {
      rate.report('refused')
      return 'ROOM_BUSY'
    }
    if (request.kind === 'ROOM_PUBLISH') rate.charge(Math.max(body.length, leastCostBytes))
    return undefined
  }

  change(from: EndpointId, request: Packet<'ROOM_CHANGE'>): void {
    const { slot, slotEpoch, payload } = request
    for (const uid of payload.ban) checkUid(uid)
    if (payload.keep && hasErasedTenant(this.#term, [payload.room]))
      throw new RingsetError('TENANT_ERASED')
    const mayGrow = payload.ban.length > 0 || payload.keep || payload.readOnly
    const refusal =
      mayGrow &&
      this.#tenantQuota.refusal({ slot, name: payload.room }, workOfValue(payload, 0), 'rationed')
    if (refusal) throw new RingsetError(refusal)
    const command = { slot, slotEpoch, ...payload }
    const write = (writer: ByteWriter): void => roomCommands.roomChange.write(writer, command)
    this.#term.proposer.propose<RoomSettings>(from, request, write, settings => {
      this.#term.replies.ok(from, request, 'ROOM_CHANGE_OK', settings)
      const news = this.#newsOf(payload.room)
      if (news !== undefined) news.banned = settings.banned
    })
  }

  lease(from: EndpointId, request: Packet<'ROOM_LEASE'>): void {
    if (!isFrom(from, 'transfer')) throw new RingsetError('FORBIDDEN')
    const leaseId = this.#subscriptions.report(from, request)
    if (leaseId === undefined) {
      this.#term.proposer.refuse(from, request, 'OVERLOADED')
      return
    }
    const { machine, rows } = this.#term
    const { room, settingsId, after } = request.payload
    const settings = machine.rooms.settings(rows, request.slot, room)
    const isCurrent = settings.id === settingsId
    this.#term.replies.ok(from, request, 'ROOM_LEASE_OK', {
      leaseId,
      listeners: this.#subscriptions.of(room)?.listeners ?? 0,
      settings: isCurrent ? undefined : settings,
      messages: machine.rooms.kept(rows, request.slot, room, isCurrent ? after : 0)
    })
  }

  read(from: EndpointId, request: Packet<'ROOM_READ'>): void {
    const { machine, rows } = this.#term
    const { room } = request.payload
    const audience = this.#subscriptions.of(room)
    this.#term.replies.ok(from, request, 'ROOM_READ_OK', {
      listeners: audience?.listeners ?? 0,
      gateways: audience?.gateways.size ?? 0,
      settings: machine.rooms.settings(rows, request.slot, room),
      messages: machine.rooms.kept(rows, request.slot, room, 0)
    })
  }

  /**
   * Schedules a broadcast to a room, and returns its content so far; undefined for a room without
   * listeners.
   */
  #newsOf(room: string): News | undefined {
    const audience = this.#subscriptions.of(room)
    if (audience === undefined) return undefined
    this.hasWork = true
    return getOrInsert(this.#news, audience, () => ({ messages: [], banned: [] }))
  }
}

import type { SmallMap } from '#base/collections/small-map.ts'
import type { ClientScheme } from '#base/host-port.ts'
import type { WheelEntry } from '#base/timer-wheel.ts'
import type { Pause } from '#limits/set-load.ts'
import type { Page, Route } from '#protocol/packets/layouts.ts'
import type { Packet } from '#protocol/packets/packet.ts'
import type { RecentPushes } from './recent-pushes.ts'

/** A user whom connections of this gateway watch. */
export interface Watched {
  readonly uid: string
  readonly watches: Set<Watch>
  /** Undefined until the first response. */
  online: boolean | undefined
  askedMs: number
  heardMs: number
}

/** What one connection watches. */
export interface Watch {
  readonly connection: Connection
  /** Subscribed users who have sent a message to the user of the connection. */
  readonly contacts: Watched[]
  /** The other subscribed users. Their presence is not sent. */
  readonly others: Set<string>
  /** The connection gets an empty list, because its permissions could not be checked. */
  isHidden?: boolean
  end(): void
}

/** A room that a connection is in. */
export interface JoinedRoom {
  readonly name: string
  leave(connection: Connection): void
}

/** A PUSH that may be retransmitted. `push` is undefined after it has expired. */
export interface KeptPush {
  push: Packet<'PUSH'> | undefined
  readonly sizeBytes: number
  readonly untilMs: number
}

/** Messages of one session that were pushed and not acknowledged: `from` … `upTo`. */
export interface Unacked {
  readonly session: string
  from: number
  upTo: number
  /** Whether the user sent all of these messages. */
  isOwn: boolean
  repeats: number
  dueAtMs: number
  /** Whether a retransmission is being read or is queued. */
  isRepeating: boolean
  /** In a group: the message `upTo`, as this connection got it. */
  newest: KeptPush | undefined
}

/** The state of one client connection in a gateway. */
export class Connection implements WheelEntry {
  wakeAtMs = 0
  wakeTick = -1
  readonly connId: number
  /** The client receives only gateway addresses of this scheme. */
  readonly scheme: ClientScheme
  /**
   * `new`: no valid CONNECT yet. `opening`: its route is being registered. `closed`: only pending
   * answers still refer to it. `forwarded`: its transport carries it to its user's set.
   */
  phase: 'new' | 'opening' | 'open' | 'forwarded' | 'closed' = 'new'
  uid = ''
  /** The requests of a guest pass through `GuestGate`. Until `open`, only the token says so. */
  isGuest = false
  slot = -1
  route: Route | undefined
  heardAtMs: number
  /** The connection is closed after this time without a packet. */
  idleMs: number
  /** Number of unanswered requests. */
  inFlight = 0
  /** Unanswered messages, by sequence. */
  sends: SmallMap<number, Packet<'SEND'>> | undefined
  pinging = false
  /** Defined while a periodic heartbeat is unanswered. */
  recentPushes: RecentPushes | undefined
  pause: Pause | undefined
  /**
   * Time at which the connection is closed after the client was asked to leave; 0 = it may stay.
   */
  leaveByMs = 0
  /** Wall clock. */
  tokenExpiresAtMs = Number.POSITIVE_INFINITY
  /** Time before the expiry at which the client is asked for a new token; 0 after that. */
  tokenNoticeMs = 0
  /** When the last new token arrived. */
  tokenAtMs = Number.NEGATIVE_INFINITY
  /** Identifies the sign-in of the newest token. */
  tokenIssuedAtMs = 0
  /** The account that the first token names, if it names one. */
  accountId: string | undefined
  /**
   * See `AccessChecks`. `due`: the token is new. `checking`: the last check has no response yet.
   */
  access: 'confirmed' | 'due' | 'checking' = 'confirmed'
  accessCheckAtMs = Number.POSITIVE_INFINITY
  /** Pages to push at the end of the turn. */
  turnPages: Page[] | undefined
  /** One entry for each session. There are usually only a few. */
  unacked: Unacked[] | undefined
  /** The groups that the device shows. Undefined unless it is passive. */
  shown: readonly string[] | undefined
  /** Undefined unless the client has sent WATCH. */
  watch: Watch | undefined
  /** Undefined unless the client has sent ROOM_JOIN. */
  rooms: Set<JoinedRoom> | undefined
  /** The last list that was sent. */
  gateways: Packet<'GATEWAYS'> | undefined

  constructor(connId: number, scheme: ClientScheme, nowMs: number, idleMs: number) {
    this.connId = connId
    this.scheme = scheme
    this.heardAtMs = nowMs
    this.idleMs = idleMs
  }

  /** A client sends no heartbeat while it waits for the response, so its idle timer starts now. */
  endPing(nowMs: number): void {
    this.heardAtMs = nowMs
    this.pinging = false
    this.recentPushes = undefined
  }

  /** Tracks an unacknowledged push. Beyond `limit` sessions, only the heartbeat repairs a loss. */
  pushed({ session, messages }: Page, dueAtMs: number, limit: number): Unacked | undefined {
    const from = messages[0]?.msgid
    const upTo = messages.at(-1)?.msgid
    if (from === undefined || upTo === undefined) return undefined
    this.unacked ??= []
    const isOwn = messages.every(({ from }) => from === this.uid)
    const known = this.unackedOf(session)
    if (known) {
      known.upTo = Math.max(known.upTo, upTo)
      known.from = Math.min(known.from, from)
      known.isOwn &&= isOwn
      return known
    }
    if (this.unacked.length >= limit) return undefined
    const added = {
      session,
      from,
      upTo,
      isOwn,
      repeats: 0,
      dueAtMs,
      isRepeating: false,
      newest: undefined
    }
    this.unacked.push(added)
    return added
  }

  /** @returns false if the user has sent all of these messages. */
  acked(session: string, msgid: number, dueAtMs: number): boolean {
    const known = this.unackedOf(session)
    if (!known || msgid < known.from) return true
    if (msgid >= known.upTo) this.forget(known)
    else {
      known.from = msgid + 1
      known.repeats = 0
      known.dueAtMs = dueAtMs
    }
    return !known.isOwn
  }

  unackedOf(session: string): Unacked | undefined {
    for (let i = (this.unacked?.length ?? 0) - 1; i >= 0; i--) {
      if (this.unacked![i]!.session === session) return this.unacked![i]
    }
    return undefined
  }

  /** Removes an entry of `unacked`. The array keeps its memory. */
  forget(entry: Unacked): void {
    const entries = this.unacked!
    for (let i = entries.indexOf(entry) + 1; i < entries.length; i++) entries[i - 1] = entries[i]!
    entries.pop()
  }
}

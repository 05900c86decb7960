import type { ClientScheme, ErrorCode } from '@ringset/base'
import { type SmallMap, unscheduled, type WheelEntry } from '@ringset/base/collections'
import type { Pause } from '@ringset/limits'
import type { Packet, Page, Route } from '@ringset/protocol/packets'
import type { KeyStamp } from '@ringset/routing-table/access'
import type { RecentPushes } from './recent-pushes.ts'

/** A user whose presence is watched by connections on this gateway. */
export interface Watched {
  readonly uid: string
  readonly watches: Set<Watch>
  /** Whether the user is online; undefined until the first response. */
  online: boolean | undefined
  askedMs: number
  heardMs: number
}

/** One connection's presence subscription. */
export interface Watch {
  readonly connection: Connection
  /** The sessions of the groups that the client has named, whether or not the policy allows it. */
  readonly groups: readonly string[]
  /** Those of `groups` whose homes have confirmed that no user created them. */
  readonly trusted: Set<string>
  /** The watched users who have written to the connection's user, or share one of `groups`. */
  readonly contacts: Watched[]
  /** The remaining watched users, whose presence is not sent. */
  readonly others: Set<string>
  /** The watched users who have blocked the connection's user. They are in neither list above. */
  readonly blockers: Set<string>
  /** If true, the first list waits for the homes of `groups`. */
  isIncomplete: boolean
  /** If true, the connection gets an empty list, because its permissions could not be checked. */
  isHidden?: boolean
  end(): void
}

/** A room that a connection is in. */
export interface JoinedRoom {
  readonly name: string
  leave(connection: Connection): void
  /** Like `leave`, and tells the client why. */
  remove(connection: Connection, code: ErrorCode): void
}

/** A PUSH that may be retransmitted. `push` is undefined after it has expired. */
export interface KeptPush {
  push: Packet<'PUSH'> | undefined
  readonly sizeBytes: number
  readonly untilMs: number
}

/** A session's pushed but unacknowledged messages, from `from` to `upTo`. */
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
  /** For a group, the message `upTo` as it was pushed to this connection. */
  newest: KeptPush | undefined
}

/** The state of one client connection in a gateway. */
export class Connection implements WheelEntry {
  wakeAtMs = 0
  wakeTick = unscheduled
  readonly connId: number
  /** The client receives only gateway addresses of this scheme. */
  readonly scheme: ClientScheme
  /**
   * `new`: no valid CONNECT yet. `opening`: its route is being registered. `closed`: only pending
   * responses still refer to it. `forwarded`: the transport proxies it to the user's set.
   */
  phase: 'new' | 'opening' | 'open' | 'forwarded' | 'closed' = 'new'
  uid = ''
  /**
   * Whether requests must pass `GuestGate`. Until the phase is `open`, this comes from the token.
   */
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
  /** The deadline for a client that was asked to leave, or 0 if it has not been asked. */
  leaveByMs = 0
  /** The wall-clock time at which the token expires. */
  tokenExpiresAtMs = Number.POSITIVE_INFINITY
  /** How long before expiry the client is asked for a new token. Reset to 0 once it is asked. */
  tokenNoticeMs = 0
  /** When the last new token arrived. */
  tokenAtMs = Number.NEGATIVE_INFINITY
  /** Identifies the sign-in of the newest token. */
  tokenIssuedAtMs = 0
  /** Set if the newest token derives from an API key. */
  keyStamp: KeyStamp | undefined
  /** The account id from the connection's first token, if any. */
  accountId: string | undefined
  /** The `AccessChecks` state: `due` for a new token, and `checking` while awaiting a response. */
  access: 'confirmed' | 'due' | 'checking' = 'confirmed'
  accessCheckAtMs = Number.POSITIVE_INFINITY
  /** Pages to push at the end of the turn. */
  turnPages: Page[] | undefined
  /** The unacknowledged pushes, one entry per session. There are usually only a few. */
  unacked: Unacked[] | undefined
  /** The groups that a passive device is displaying. Undefined for other devices. */
  shown: readonly string[] | undefined
  /** The presence subscription; undefined unless the client has sent WATCH. */
  watch: Watch | undefined
  /** The joined rooms; undefined unless the client has sent ROOM_JOIN. */
  rooms: Set<JoinedRoom> | undefined
  /** The last gateway list that was sent to the client. */
  gateways: Packet<'GATEWAYS'> | undefined

  constructor(connId: number, scheme: ClientScheme, nowMs: number, idleMs: number) {
    this.connId = connId
    this.scheme = scheme
    this.heardAtMs = nowMs
    this.idleMs = idleMs
  }

  /**
   * Ends a heartbeat and restarts the idle timer, as clients do not ping while awaiting a reply.
   */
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

  /** Records an acknowledgement. Returns false if it covers only the user's own messages. */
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

  /** Removes an entry of `unacked`. The array keeps its capacity. */
  forget(entry: Unacked): void {
    const entries = this.unacked!
    for (let i = entries.indexOf(entry) + 1; i < entries.length; i++) entries[i - 1] = entries[i]!
    entries.pop()
  }
}

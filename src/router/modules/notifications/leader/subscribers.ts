import { isCrowded, isQuiet } from '@ringset/protocol/features'
import { chosenLevel, type MessageHeader } from '@ringset/protocol/packets'
import {
  type Declaration,
  decodeValue,
  keyIn,
  personalRecords,
  pushRecords,
  type Subscription
} from '@ringset/protocol/records'
import { credentialRefusal } from '@ringset/routing-table/access'
import type { GroupRef } from '#conversation/groups/state/groups.ts'
import { userOf } from '#conversation/messages/leader/user-views.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import type { NotificationTerm } from './notification-term.ts'

/** The length of the pause after a round, per subscriber in that round. */
export const pausePerSubscriberMs = 20
/**
 * The maximum pause after a round. With a longer pause, messages would become too old to trigger a
 * notification; see `newsAgeMs`.
 */
export const roundPauseMaxMs = 300_000
/** The pause after a round that delivers an all-member mention in a crowded group. */
export const alertPauseMs = 60_000
/** Maximum cached groups plus subscribers. Beyond it, groups without a round are evicted. */
export const cachedSubscribersMax = 200_000
/** Size of the leader's cache of whether each user has a subscription. */
export const cachedUsersMax = 200_000
/** The maximum number of members looked up or passed to the notifier per tick. */
const stepsPerTick = 512
/** The additional rows that `#isAttentive` reads count as this many steps. */
const attentionSteps = 3

const listKey = keyIn(pushRecords.list)

/** A user's active subscriptions. */
export function subscriptionsOf(term: NotificationTerm, user: UserRef): Subscription[] {
  const { env, machine, rows } = term
  const { slot, uid } = user
  const devices = readRecord(term, user, pushRecords.list)
  if (devices === undefined) return []
  const access = machine.access.of(rows, slot, uid, env.wallMs())
  return devices
    .flatMap(id => readRecord(term, user, pushRecords.device, id) ?? [])
    .filter(({ expiresAtMs }) => expiresAtMs > env.wallMs())
    .filter(
      ({ signInId: issuedAtMs, keyStamp }) =>
        !credentialRefusal({ uid, issuedAtMs, keyStamp }, env.table().table, access)
    )
}

export function isInQuietHours(term: NotificationTerm, uid: string): boolean {
  const hours = readRecord(term, userOf(term, uid), personalRecords.quietHours)
  return hours !== undefined && isQuiet(hours, term.env.wallMs())
}

function readRecord<T>(
  { machine, rows }: NotificationTerm,
  { slot, uid }: UserRef,
  collection: Declaration<T>,
  key = ''
): T | undefined {
  const state = machine.ownership.state(rows, slot)
  if (state !== 'owned' && state !== 'sealed') return undefined
  const stored = machine.records.get(rows, { slot, owner: uid }, keyIn(collection, key))
  return stored && decodeValue(collection, stored.value)
}

/** Caches which users may have a subscription, so that a message costs only one lookup. */
export class Subscribers {
  readonly #term: NotificationTerm
  #young = new Map<string, boolean>()
  #old = new Map<string, boolean>()
  #ownershipChanges = 0

  constructor(term: NotificationTerm) {
    this.#term = term
  }

  has(uid: string): boolean {
    const { ownership } = this.#term.machine
    if (ownership.changes !== this.#ownershipChanges) this.#forgetAll()
    const known = this.#young.get(uid)
    if (known !== undefined) return known
    return this.#set(uid, this.#old.get(uid) ?? this.#read(uid))
  }

  #read(uid: string): boolean {
    return readRecord(this.#term, userOf(this.#term, uid), pushRecords.list) !== undefined
  }

  /** Handles a record write or deletion. Returns true if the record is a subscription list. */
  recordChanged(owner: string, key: string, exists: boolean): boolean {
    if (key === listKey) this.#set(owner, exists)
    return key === listKey
  }

  #forgetAll(): void {
    this.#ownershipChanges = this.#term.machine.ownership.changes
    this.#young.clear()
    this.#old.clear()
  }

  #set(uid: string, isSubscriber: boolean): boolean {
    if (this.#young.size >= cachedUsersMax / 2) [this.#old, this.#young] = [this.#young, new Map()]
    this.#young.set(uid, isSubscriber)
    return isSubscriber
  }
}

/** The members of a group in this set who have a subscription. */
interface Audience extends GroupRef {
  readonly subscribers: Set<string>
  /**
   * The subscribers of a crowded group who may want more than mentions. Ordinary rounds visit only
   * them.
   */
  attentive: Set<string> | undefined
  /** The first msgid and the due time of the next round for all subscribers of a crowded group. */
  alertFrom: number | undefined
  alertDueAtMs: number
  /** The newest message that mentions all members. */
  lastAlert: number
  /**
   * The users that still have to be looked up. `next` is the first roster page that has not been
   * added to them.
   */
  readonly unread: Set<string>
  next: number | undefined
  /** Subscribers whose lookup is postponed until the round for an all-member mention has begun. */
  readonly postponed: string[]
  /** The first msgid of the next round, or undefined if no round is scheduled. */
  from: number | undefined
  dueAtMs: number
  /** The round in progress. */
  round: { readonly from: number; readonly uids: string[] } | undefined
}

/**
 * Passes the new messages of groups on to their subscribers, in rounds. A round covers all messages
 * since the previous round, and the pause after it grows with its size. So a group causes about 50
 * checks per second, however busy it is.
 */
export class GroupRounds {
  readonly #term: NotificationTerm
  readonly #subscribers: Subscribers
  readonly #pass: (uid: string, session: string, from: number) => void
  readonly #audiences = new Map<string, Audience>()
  /** The groups that have messages for a round. */
  readonly #active = new Set<Audience>()
  /** Users whose subscriptions have changed since the last tick. */
  readonly #changed = new Map<string, number>()
  #cached = 0
  #ownershipChanges = 0
  #stepsLeft = 0
  #passesLeft = 0

  constructor(
    term: NotificationTerm,
    subscribers: Subscribers,
    pass: (uid: string, session: string, from: number) => void
  ) {
    this.#term = term
    this.#subscribers = subscribers
    this.#pass = pass
  }

  /** Whether a group is known to have no subscriber in this set. */
  hasNoSubscriber(session: string): boolean {
    const audience = this.#audiences.get(session)
    const hasMoved = this.#term.machine.ownership.changes !== this.#ownershipChanges
    if (audience === undefined || hasMoved || this.#changed.size > 0) return false
    return audience.subscribers.size + audience.unread.size === 0 && audience.next === undefined
  }

  add(group: GroupRef, from: number, header: MessageHeader | undefined, delayMs: number): void {
    const { env, machine, rows } = this.#term
    const audience = this.#audiences.get(group.session) ?? this.#newAudience(group)
    if (audience === undefined) return
    if (isCrowded(machine.groups.info(rows, group).memberCount) !== !!audience.attentive) {
      audience.attentive = audience.attentive ? undefined : new Set()
      audience.next = 0
    }
    const dueAtMs = env.nowMs() + delayMs
    if (audience.from === undefined) audience.dueAtMs = Math.max(audience.dueAtMs, dueAtMs)
    audience.from = Math.min(audience.from ?? from, from)
    this.#active.add(audience)
    if (audience.attentive === undefined || header === undefined) return
    for (const uid of header.mentions) this.ownChanged(group.session, uid)
    const recallsAlert = header.target > 0 && header.target === audience.lastAlert
    if (!header.mentionsAll && !recallsAlert) return
    if (header.mentionsAll) audience.lastAlert = from
    if (audience.alertFrom === undefined)
      audience.alertDueAtMs = Math.max(audience.alertDueAtMs, dueAtMs)
    audience.alertFrom = Math.min(audience.alertFrom ?? from, from)
  }

  /**
   * Records that the membership of some users has changed.
   * @param uids the affected users, or undefined if any member may have changed.
   */
  membersChanged(session: string, uids: readonly string[] | undefined): void {
    const audience = this.#audiences.get(session)
    if (audience === undefined) return
    if (uids === undefined) audience.next = 0
    else for (const uid of uids) audience.unread.add(uid)
  }

  /** Called when a member's settings, threads or mentions change. */
  ownChanged(session: string, uid: string): void {
    const audience = this.#audiences.get(session)
    if (audience?.attentive && audience.subscribers.has(uid)) audience.unread.add(uid)
  }

  subscriptionsChanged(slot: number, uid: string): void {
    if (this.#audiences.size > 0) this.#changed.set(uid, slot)
  }

  get isIdle(): boolean {
    return this.#active.size === 0
  }

  /**
   * Continues the rounds.
   * @param passesMax the maximum number of members to pass to the notifier.
   */
  tick(passesMax: number): void {
    const { env, machine, rows } = this.#term
    if (machine.ownership.changes !== this.#ownershipChanges) {
      // Reread the rosters, because a slot with subscribed users may have moved to this set.
      this.#ownershipChanges = machine.ownership.changes
      for (const audience of this.#audiences.values()) {
        if (this.#active.has(audience)) audience.next = 0
        else this.#evict(audience)
      }
    }
    for (const [uid, slot] of this.#changed) {
      for (const session of machine.users.groups(rows, slot, uid)) {
        this.#audiences.get(session)?.unread.add(uid)
      }
    }
    this.#changed.clear()
    const nowMs = env.nowMs()
    this.#stepsLeft = stepsPerTick
    this.#passesLeft = passesMax
    for (const audience of this.#active) {
      const isDue = audience.from !== undefined && audience.dueAtMs <= nowMs
      if (audience.round === undefined && !isDue && !hasDueAlert(audience, nowMs)) continue
      while (this.#stepsLeft-- > 0 && this.#step(audience));
      if (this.#stepsLeft > 0) continue
      // Request a flush, or the process would count as idle and skip most ticks.
      env.flushIn(0)
      // Move the group to the back, so that a large group cannot delay the others.
      if (this.#active.delete(audience)) this.#active.add(audience)
      return
    }
  }

  /**
   * Looks up one member, or passes one member to the notifier.
   * @returns false when the round is over.
   */
  #step(audience: Audience): boolean {
    const { machine, rows } = this.#term
    const { session, unread, round } = audience
    const [unreadUid] = unread
    if (round !== undefined) {
      const uid = round.uids.pop()
      if (uid !== undefined) {
        this.#pass(uid, session, round.from)
        if (--this.#passesLeft === 0) this.#stepsLeft = 0
        return true
      }
      audience.round = undefined
      if ((audience.from ?? audience.alertFrom) === undefined) this.#active.delete(audience)
      return false
    }
    if (unreadUid !== undefined) this.#lookUp(audience, unreadUid)
    else if (audience.next !== undefined) {
      const { members, next } = machine.groups.page(rows, audience, audience.next)
      for (const { uid } of members) unread.add(uid)
      audience.next = next
    } else this.#beginRound(audience)
    return true
  }

  #beginRound(audience: Audience): void {
    const nowMs = this.#term.env.nowMs()
    if (hasDueAlert(audience, nowMs)) {
      audience.round = { from: audience.alertFrom!, uids: [...audience.subscribers] }
      audience.alertFrom = undefined
      audience.alertDueAtMs = nowMs + alertPauseMs
      for (const uid of audience.postponed.splice(0)) audience.unread.add(uid)
      return
    }
    const uids = [...(audience.attentive ?? audience.subscribers)]
    audience.round = { from: audience.from!, uids }
    audience.from = undefined
    audience.dueAtMs = nowMs + Math.min(uids.length * pausePerSubscriberMs, roundPauseMaxMs)
  }

  #lookUp(audience: Audience, uid: string): void {
    const { subscribers, attentive, unread } = audience
    unread.delete(uid)
    this.#cached -= subscribers.size
    if (this.#subscribers.has(uid)) subscribers.add(uid)
    else subscribers.delete(uid)
    this.#cached += subscribers.size
    if (attentive === undefined || !subscribers.has(uid)) attentive?.delete(uid)
    else if (hasDueAlert(audience, this.#term.env.nowMs())) audience.postponed.push(uid)
    else if (this.#isAttentive(audience, uid)) attentive.add(uid)
    else attentive.delete(uid)
  }

  /**
   * Whether a user wants all messages, may follow a thread, or has a mention that could be
   * withdrawn.
   */
  #isAttentive(group: GroupRef, uid: string): boolean {
    const { machine, rows } = this.#term
    const { activities, threads } = machine.groups
    const { session } = group
    const user = userOf(this.#term, uid)
    this.#stepsLeft -= attentionSteps
    const mention = activities.peek(rows, group.slot, `${session}/${uid}`).mentions.at(-1)
    return (
      chosenLevel(machine.settings.of(rows, user, session)) === 'all' ||
      threads.involvements.peek(rows, group, uid).length > 0 ||
      threads.marks.peek(rows, { slot: user.slot, session }, uid).some(mark => mark.following) ||
      (mention !== undefined &&
        mention > machine.copies.listing(rows, user.slot, uid, session).readTo)
    )
  }

  #newAudience({ slot, session }: GroupRef): Audience | undefined {
    for (const audience of this.#audiences.values()) {
      if (this.#cached < cachedSubscribersMax) break
      if (!this.#active.has(audience)) this.#evict(audience)
    }
    if (this.#cached >= cachedSubscribersMax) {
      this.#term.env.metrics.count('push_dropped_total')
      return undefined
    }
    const audience: Audience = {
      slot,
      session,
      next: 0,
      from: undefined,
      attentive: undefined,
      alertFrom: undefined,
      alertDueAtMs: 0,
      lastAlert: 0,
      dueAtMs: 0,
      subscribers: new Set(),
      unread: new Set(),
      postponed: [],
      round: undefined
    }
    this.#audiences.set(session, audience)
    this.#cached++
    return audience
  }

  #evict({ session, subscribers }: Audience): void {
    this.#audiences.delete(session)
    this.#cached -= 1 + subscribers.size
  }
}

function hasDueAlert({ alertFrom, alertDueAtMs }: Audience, nowMs: number): boolean {
  return alertFrom !== undefined && alertDueAtMs <= nowMs
}

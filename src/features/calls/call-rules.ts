import { RingsetError } from '@ringset/base'
import {
  type CallInfo,
  callLimits,
  type EndReason,
  type MediaState
} from '@ringset/protocol/features'
import type { StoredCall, StoredMember } from './records.ts'
import {
  applyDialOutTimeouts,
  applyPoll,
  type DialOut,
  endDialOut,
  isDialOut,
  type PollEvent
} from './telephones/dial-out-rules.ts'

/*
 * The rules of a call, as a pure state machine. The home set's log orders its events, by
 * compare-and-set on one record. Each event may be duplicated or arrive late (ADR 113).
 */

/** The interval between runs of a call's task, and between stored device heartbeats. */
export const checkMs = 5_000
/**
 * A longer gap between task runs indicates a cluster outage, during which devices could not report.
 */
const outageMs = 20_000
/**
 * The time after which a silent device no longer makes its user busy, so that a new call can
 * replace its call.
 */
const doubtMs = 15_000
/** After this long, a device can no longer declare that the call never connected. */
const connectingMs = 75_000
const formerLegsMax = 16

export interface Device {
  readonly uid: string
  readonly leg: string
}

type SignedInDevice = Device & Pick<StoredMember, 'signInId'>

export type NewCall = Pick<
  StoredCall,
  'id' | 'place' | 'kind' | 'hasVideo' | 'isSilent' | 'server' | 'hasEncoder' | 'number'
>

export type CallEvent =
  /** Starts `call`, or joins the place's existing call. */
  | ({
      readonly type: 'start'
      readonly call: NewCall
      readonly isPeerBusy: boolean
    } & SignedInDevice)
  /** Starts `call`, unless the place already has a call. */
  | { readonly type: 'dial-out'; readonly call: DialOut }
  | PollEvent
  | ({ readonly type: 'answer'; readonly id: string } & SignedInDevice)
  | ({ readonly type: 'decline'; readonly id: string } & Device)
  | ({ readonly type: 'leave'; readonly id: string; readonly hasFailed: boolean } & Device)
  | ({ readonly type: 'report'; readonly id: string; readonly media: MediaState } & SignedInDevice)
  | { readonly type: 'remove'; readonly id: string; readonly uids: readonly string[] }
  | {
      readonly type: 'end'
      readonly id: string
      readonly reason: EndReason
      readonly sipStatus?: number | undefined
    }
  /** `picked-up` means that a phone answered. `check` is a run of the call's task. */
  | { readonly type: 'picked-up' | 'check'; readonly id: string }

export const memberOf = (call: StoredCall, { uid, leg }: Device): StoredMember | undefined =>
  call.members.find(member => member.uid === uid && member.leg === leg)

export const isBusyIn = (call: StoredCall, uid: string, nowMs: number): boolean =>
  call.members.some(member => member.uid === uid && nowMs - member.seenAtMs < doubtMs)

/**
 * Applies an event to a place's call. A `start` or `dial-out` may merely end a dead call, and is
 * then retried after that end is announced. Throws CALL_OVER, CALL_FULL and LINE_BUSY.
 */
export function applyEvent(
  before: StoredCall | undefined,
  event: CallEvent,
  nowMs: number
): StoredCall {
  if (event.type === 'start') return start(before, event, nowMs)
  if (event.type === 'dial-out') return startDialOut(before, event.call, nowMs)
  if (before?.id !== event.id) throw new RingsetError('CALL_OVER')
  const call = applyTimeouts(before, nowMs)
  if (event.type === 'answer') return answer(call, event, nowMs)
  if (event.type === 'poll') return isDialOut(call) ? applyPoll(call, event, nowMs) : call
  if (call.end) return call
  const isRinging = call.answeredAtMs === undefined
  switch (event.type) {
    case 'decline':
      return isRinging && event.uid !== call.from ? endCall(call, 'declined', nowMs) : call
    case 'leave': {
      const isConnecting = nowMs - (call.answeredAtMs ?? nowMs) < connectingMs
      const reason = event.hasFailed ? (isConnecting ? 'failed' : 'lost') : 'completed'
      return removeOrEnd(call, one => one === memberOf(call, event), reason, nowMs)
    }
    case 'report':
      return report(call, event, nowMs)
    case 'remove':
      return removeOrEnd(call, ({ uid }) => event.uids.includes(uid), 'stopped', nowMs)
    case 'end':
      return endCall(call, event.reason, nowMs, event.sipStatus)
    case 'picked-up':
      return { ...call, answeredAtMs: call.answeredAtMs ?? nowMs }
    case 'check':
      return { ...call, checkedAtMs: nowMs }
  }
}

/** Applies the timeouts. */
export function applyTimeouts(stored: StoredCall, nowMs: number): StoredCall {
  if (stored.end) return stored
  if (isDialOut(stored)) return applyDialOutTimeouts(stored, nowMs)
  const isResumed = nowMs - stored.checkedAtMs > outageMs
  const call = isResumed ? { ...stored, checkedAtMs: nowMs, resumedAtMs: nowMs } : stored
  if (call.answeredAtMs === undefined && nowMs - call.startedAtMs >= callLimits.ringMs)
    return endCall(call, 'missed', nowMs)
  const lost = call.members.filter(
    ({ seenAtMs }) => nowMs - Math.max(seenAtMs, call.resumedAtMs) >= callLimits.silenceMs
  )
  return removeOrEnd(
    call,
    one => lost.includes(one),
    'lost',
    Math.max(...lost.map(one => one.seenAtMs))
  )
}

function start(
  before: StoredCall | undefined,
  event: CallEvent & { type: 'start' },
  nowMs: number
): StoredCall {
  if (before?.formerLegs.includes(event.leg)) {
    // This is a retry, because the response to the first attempt was lost.
    if (before.end) return before
    throw new RingsetError('CALL_OVER')
  }
  if (before === undefined || before.end) return createCall(before, event, nowMs)
  const call = applyTimeouts(before, nowMs)
  if (call.end || memberOf(call, event)) return call
  if (isDialOut(call)) throw new RingsetError('CALL_FULL')
  const others = call.members.filter(({ uid }) => uid !== event.uid)
  if (call.kind === 'conference' || others.some(({ uid }) => isBusyIn(call, uid, nowMs)))
    return addMember(call, event, nowMs)
  return removeOrEnd(
    call,
    () => true,
    'lost',
    Math.min(...call.members.map(member => member.seenAtMs))
  )
}

function startDialOut(before: StoredCall | undefined, wanted: DialOut, nowMs: number): StoredCall {
  if (before === undefined || before.end) return { ...wanted, formerLegs: before?.formerLegs ?? [] }
  const call = applyTimeouts(before, nowMs)
  if (call.end) return call
  throw new RingsetError('LINE_BUSY')
}

function createCall(
  before: StoredCall | undefined,
  event: CallEvent & { type: 'start' },
  nowMs: number
): StoredCall {
  const { kind, server } = event.call
  const call: StoredCall = {
    ...event.call,
    from: event.uid,
    startedAtMs: nowMs,
    answeredAtMs: kind === 'pair' || kind === 'phone' ? undefined : nowMs,
    members: [newMember(event, nowMs)],
    formerLegs: before?.formerLegs ?? [],
    unrevoked: [],
    announced: 0,
    checkedAtMs: nowMs,
    resumedAtMs: 0,
    generation: server === undefined ? 0 : 1
  }
  return event.isPeerBusy ? endCall(call, 'busy', nowMs) : call
}

function answer(call: StoredCall, device: SignedInDevice, nowMs: number): StoredCall {
  if (memberOf(call, device)) return call
  if (call.end || call.answeredAtMs !== undefined || device.uid === call.from)
    throw new RingsetError('CALL_OVER')
  return addMember(call, device, nowMs)
}

/** Adds a device to a call, replacing any other device of the same user. */
function addMember(call: StoredCall, device: SignedInDevice, nowMs: number): StoredCall {
  const legs = [...call.members.map(({ leg }) => leg), ...call.formerLegs, ...call.unrevoked]
  if (legs.includes(device.leg)) throw new RingsetError('CALL_OVER')
  const rest = removeMembers(call, ({ uid }) => uid === device.uid)
  const ofConference = call.server ? callLimits.members : callLimits.directMembers
  const membersMax = { pair: 2, conference: ofConference, stream: 1, phone: 1 }[call.kind]
  if (rest.members.length >= membersMax || rest.unrevoked.length > formerLegsMax)
    throw new RingsetError('CALL_FULL')
  const members = [...rest.members, newMember(device, nowMs)]
  return { ...rest, members, answeredAtMs: call.answeredAtMs ?? nowMs, isSilent: undefined }
}

function newMember({ uid, leg, signInId }: SignedInDevice, seenAtMs: number): StoredMember {
  return { uid, leg, signInId, seenAtMs, isMuted: false, video: 'off', feed: 0 }
}

function report(
  call: StoredCall,
  event: CallEvent & { type: 'report' },
  nowMs: number
): StoredCall {
  const own = memberOf(call, event)
  if (own === undefined) return call
  const seenAtMs = nowMs - own.seenAtMs < checkMs ? own.seenAtMs : nowMs
  return {
    ...call,
    members: call.members.map(member =>
      member === own ? { ...own, ...event.media, signInId: event.signInId, seenAtMs } : member
    )
  }
}

type Filter = (member: StoredMember) => boolean

/** Removes members from a conference, or ends any other kind of call when a member leaves. */
function removeOrEnd(
  call: StoredCall,
  leaves: Filter,
  reason: EndReason,
  atMs: number
): StoredCall {
  if (!call.members.some(leaves)) return call
  if (call.kind === 'conference' && !call.members.every(leaves)) return removeMembers(call, leaves)
  const isMissed =
    call.answeredAtMs === undefined && (call.kind === 'pair' || reason === 'completed')
  return endCall(call, isMissed ? 'missed' : reason, atMs)
}

function removeMembers(call: StoredCall, leaves: Filter): StoredCall {
  const legs = call.members.filter(leaves).map(({ leg }) => leg)
  return {
    ...call,
    members: call.members.filter(member => !leaves(member)),
    formerLegs: [...call.formerLegs, ...legs].slice(-formerLegsMax),
    unrevoked: call.server ? [...call.unrevoked, ...legs] : []
  }
}

function endCall(
  call: StoredCall,
  reason: EndReason,
  atMs: number,
  sipStatus?: number
): StoredCall {
  if (isDialOut(call)) return endDialOut(call, reason, atMs)
  return { ...removeMembers(call, () => true), end: { reason, atMs, sipStatus } }
}

/** The client-visible view of a call. */
export function infoOf(call: StoredCall, nowMs: number): CallInfo {
  const { id, place, kind, from, hasVideo, startedAtMs, answeredAtMs, end, generation } = call
  return {
    id,
    place,
    kind,
    from,
    hasVideo,
    startedAtMs,
    generation,
    state: end ? 'ended' : answeredAtMs === undefined ? 'ringing' : 'active',
    reason: end?.reason,
    durationMs: answeredAtMs === undefined ? 0 : Math.max((end?.atMs ?? nowMs) - answeredAtMs, 0),
    members: call.members.map(({ seenAtMs: _, signInId: __, ...member }) => member)
  }
}

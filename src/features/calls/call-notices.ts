import { parseSession, peerOf } from '@ringset/protocol'
import type { Content } from '@ringset/protocol/content'
import { type CallStep, callTypePrefix, type EndReason } from '@ringset/protocol/features'
import { infoOf } from './call-rules.ts'
import type { StoredCall } from './records.ts'
import { type DialOut, isDialOut } from './telephones/dial-out-rules.ts'

interface Notice {
  readonly uid: string
  readonly key: string
  readonly body: Content
  /** Only the call's first notice counts as unread. */
  readonly uncounted?: boolean
}

const unanswered: Partial<Record<EndReason, string>> = {
  missed: 'Missed call',
  busy: 'Missed call (busy)',
  declined: 'Call declined',
  failed: 'The call could not connect'
}

type MakeNotice = (step: CallStep, uid: string, text: string, more?: object) => Notice

function endText(reason: EndReason, durationMs: number): string {
  const seconds = Math.round(durationMs / 1_000)
  return unanswered[reason] ?? `Call ended after ${Math.floor(seconds / 60)} min ${seconds % 60} s`
}

/** The notices between the start and the end. `answered` is posted once a second leg answers. */
function legNotices({ from, dialOut }: DialOut, notice: MakeNotice): Notice[] {
  const second = dialOut.steps.filter(({ step }) => step === 'answered')[1]
  return dialOut.steps.flatMap(one => {
    const { number, answeredAtMs, end } = dialOut.telephones[one.leg]!
    const ofLeg = (text: string, more = {}): Notice => {
      const made = notice(`leg.${one.step}`, from, `${number}: ${text}`, { number, ...more })
      return { ...made, key: `${made.key} ${one.leg}` }
    }
    if (one.step === 'answered') {
      const ofCall = one === second ? [notice('answered', from, 'Call answered')] : []
      return [ofLeg('Call answered'), ...ofCall]
    }
    const { reason, atMs, sipStatus } = end!
    const durationMs = Math.max(atMs - (answeredAtMs ?? atMs), 0)
    return ofLeg(endText(reason, durationMs), {
      reason,
      durationMs,
      ...(sipStatus && { sipStatus })
    })
  })
}

/**
 * The messages of a call so far. Later events only append to the list. The texts are for clients
 * that do not support calls.
 */
export function noticesOf(call: StoredCall): Notice[] {
  const { id, kind, from, hasVideo, number, end } = call
  const numbers = call.dialOut?.telephones.map(telephone => telephone.number)
  const called = numbers?.join(', ') ?? number
  const notice: MakeNotice = (step, uid, text, more = {}) => {
    const dialed = { ...(number && { number }), ...(numbers && { numbers }) }
    const fields = { id, kind, from, hasVideo, ...dialed, ...more }
    return {
      uid,
      key: `call ${id} ${step}`,
      body: { text, customType: callTypePrefix + step, fields }
    }
  }
  const started = notice(
    'started',
    from,
    called ? `Call to ${called}` : hasVideo ? 'Video call' : 'Voice call'
  )
  if (kind === 'stream') return [started]
  const callee = peerOf(parseSession(call.place), from)
  const notices = kind === 'pair' && end?.reason === 'busy' ? [] : [started]
  if (isDialOut(call)) notices.push(...legNotices(call, notice))
  else if (callee && call.answeredAtMs !== undefined)
    notices.push(notice('answered', callee, 'Call answered'))
  if (end === undefined) return notices
  const { reason, sipStatus } = end
  const { durationMs } = infoOf(call, 0)
  // A conference's notice has no sender, because its initiator may have left the group. A message
  // from the callee would make the caller a contact, so the caller also reports that the call was
  // declined.
  const sender = callee === undefined ? '' : from
  const step = reason === 'missed' || reason === 'busy' ? 'missed' : 'ended'
  const last = notice(step, sender, endText(reason, durationMs), {
    reason,
    durationMs,
    ...(sipStatus && { sipStatus })
  })
  return [...notices, { ...last, uncounted: notices.length > 0 }]
}

/** The call without its phone numbers, for the notices that follow the erasure of the user. */
export function withoutNumbers(call: StoredCall): StoredCall {
  const number = '[erased]'
  if (!isDialOut(call)) return { ...call, number }
  const telephones = call.dialOut.telephones.map(telephone => ({ ...telephone, number }))
  return { ...call, dialOut: { ...call.dialOut, telephones } }
}

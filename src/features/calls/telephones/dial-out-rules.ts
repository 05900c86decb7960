import { callLimits, type EndReason } from '@ringset/protocol/features'
import type { StoredCall, Telephone } from '../records.ts'

/*
 * The rules of a dial-out: a phone conference that the cluster has dialed. They are a pure state
 * machine, like those of call-rules.ts. A leg is identified by its index.
 */

export type DialOut = StoredCall & { dialOut: NonNullable<StoredCall['dialOut']> }

/** The process that polls the media server renews its lease at this interval. */
const renewalMs = 3_000
/** The call's task takes over this long after the last renewal. */
export const leaseMs = 10_000
/**
 * The margin for link expiry. Janus checks for expired links every two seconds, and the remainder
 * covers the last request and the BYE.
 */
const expirySlackMs = 5_000
/**
 * An answered phone is considered failed if its audio takes longer than this to reach the mixer.
 */
const mixingMs = 15_000

/** What the media server has reported about one leg. */
export interface LegReport {
  readonly leg: number
  readonly handles?: Telephone['handles']
  readonly isPickedUp?: boolean | undefined
  readonly isMixed?: boolean | undefined
  readonly end?: EndReason | undefined
  readonly sipStatus?: number | undefined
  readonly timerRefusals?: number
}

export interface PollEvent {
  readonly type: 'poll'
  readonly id: string
  /** The random id of the polling loop. */
  readonly poller: string
  readonly takesOver?: boolean
  readonly reports: readonly LegReport[]
}

export const isDialOut = (call: StoredCall): call is DialOut => call.dialOut !== undefined

/**
 * Returns the time after which the call's links must not be used. The media server then hangs up
 * before the limit, even if no node is running.
 */
export const lastUseMs = ({ dialOut }: DialOut): number =>
  dialOut.limitAtMs - dialOut.linkTimeoutMs - expirySlackMs

/** Returns the shortest call duration limit that lets all ringing end before `lastUseMs`. */
export const shortestLimitMs = (ringMs: number, linkTimeoutMs: number): number =>
  ringMs + linkTimeoutMs + callLimits.hangUpMs

/** Applies the ring timeout and the limit, and ends a call whose links must have expired. */
export function applyDialOutTimeouts(call: DialOut, nowMs: number): DialOut {
  const { limitAtMs, linkTimeoutMs, ringsUntilMs, telephones } = call.dialOut
  const hangUpAtMs = limitAtMs - callLimits.hangUpMs
  const endMs = Math.min(hangUpAtMs, call.checkedAtMs + renewalMs + linkTimeoutMs)
  const unanswered = telephones.flatMap(({ answeredAtMs, handles }, leg): LegReport[] =>
    answeredAtMs === undefined ? [{ leg, end: handles ? 'missed' : 'failed' }] : []
  )
  const hasRung = Math.min(nowMs, endMs) >= ringsUntilMs
  const rest = hasRung ? applyReports(call, unanswered, ringsUntilMs) : call
  if (rest.end || nowMs < endMs) return rest
  return endDialOut(rest, endMs === hangUpAtMs ? 'stopped' : 'lost', endMs)
}

/**
 * Reports are accepted even from a poller that lost its lease, because the server delivers each
 * report only once.
 */
export function applyPoll(before: DialOut, event: PollEvent, nowMs: number): DialOut {
  const { poller, takesOver, reports } = event
  const call = applyReports(before, reports, nowMs)
  const renews = call.dialOut.poller === poller && nowMs - call.checkedAtMs >= renewalMs
  if (call.end || !(takesOver || renews)) return call
  return { ...call, checkedAtMs: nowMs, dialOut: { ...call.dialOut, poller } }
}

/**
 * Ends the call. Its remaining legs end as `lost` if the call was lost, and otherwise as `stopped`.
 */
export function endDialOut(
  before: DialOut,
  reason: EndReason,
  atMs: number,
  sipStatus?: number
): DialOut {
  let call = before
  for (const leg of call.dialOut.telephones.keys())
    call = endLeg(call, leg, { reason: reason === 'lost' ? reason : 'stopped', atMs })
  return { ...call, end: { reason, atMs, sipStatus } }
}

/** The call ends when fewer than two of its legs are connected or can still connect. */
function applyReports(before: DialOut, reports: readonly LegReport[], atMs: number): DialOut {
  let call = before
  for (const report of reports) call = applyReport(call, report, atMs)
  const { telephones, steps } = call.dialOut
  if (call.end || telephones.filter(({ end }) => !end).length >= 2) return call
  const { reason, sipStatus } =
    telephones[steps.findLast(({ step }) => step === 'ended')!.leg]!.end!
  if (call.answeredAtMs === undefined)
    return endDialOut(call, reason === 'completed' ? 'missed' : reason, atMs, sipStatus)
  return endDialOut(call, reason === 'lost' || reason === 'failed' ? reason : 'completed', atMs)
}

function applyReport(before: DialOut, report: LegReport, atMs: number): DialOut {
  const { leg, handles, isPickedUp, isMixed, sipStatus, timerRefusals } = report
  const telephone = before.dialOut.telephones[leg]!
  // A leg can end while it is being dialed, before there is a link to close.
  if (telephone.end)
    return handles ? { ...before, unrevoked: [...before.unrevoked, `${leg}`] } : before
  let call = withLeg(before, leg, {
    ...(handles && { handles }),
    ...(timerRefusals && { timerRefusals }),
    ...(isMixed && { isMixed })
  })
  if (isPickedUp && telephone.answeredAtMs === undefined) call = answerLeg(call, leg, atMs)
  const reason = endOf(call.dialOut.telephones[leg]!, report, atMs)
  return reason ? endLeg(call, leg, { reason, atMs, sipStatus }) : call
}

function endOf(telephone: Telephone, report: LegReport, atMs: number): EndReason | undefined {
  const { end, isMixed } = report
  if (telephone.answeredAtMs === undefined) return end === 'completed' ? 'missed' : end
  if (end) return end === 'completed' || end === 'stopped' ? end : 'lost'
  if (isMixed !== false) return undefined
  // The mixer shows a hang-up even when the link may no longer be used.
  if (telephone.isMixed) return 'completed'
  return atMs - telephone.answeredAtMs >= mixingMs ? 'failed' : undefined
}

/** Records that a leg has answered. The call counts as answered when its second leg answers. */
function answerLeg(call: DialOut, leg: number, atMs: number): DialOut {
  const isSecond = call.dialOut.telephones.some(({ answeredAtMs }) => answeredAtMs !== undefined)
  return {
    ...withLeg(call, leg, { answeredAtMs: atMs }, 'answered'),
    answeredAtMs: call.answeredAtMs ?? (isSecond ? atMs : undefined)
  }
}

function endLeg(call: DialOut, leg: number, end: Telephone['end']): DialOut {
  if (call.dialOut.telephones[leg]!.end) return call
  const ended = withLeg(call, leg, { end }, 'ended')
  return { ...ended, unrevoked: [...call.unrevoked, `${leg}`] }
}

function withLeg(
  call: DialOut,
  leg: number,
  fields: Partial<Telephone>,
  step?: 'answered' | 'ended'
): DialOut {
  const { dialOut } = call
  const telephones = dialOut.telephones.map((one, i) => (i === leg ? { ...one, ...fields } : one))
  const steps = step ? [...dialOut.steps, { leg, step }] : dialOut.steps
  return { ...call, dialOut: { ...dialOut, telephones, steps } }
}

import { type CallStep, callTypePrefix } from '@ringset/core/protocol/calls/call-messages.ts'
import type { EndReason } from '@ringset/core/protocol/calls/call-types.ts'
import type { Content } from '@ringset/core/protocol/content/content-types.ts'
import type { StoredCall } from '@ringset/core/protocol/records/call-records.ts'
import { parseSession, peerOf } from '@ringset/core/protocol/session.ts'
import { infoOf } from './call-rules.ts'

interface Notice {
  readonly uid: string
  readonly key: string
  readonly body: Content
  /** The call counts as unread by its first notice. */
  readonly uncounted?: boolean
}

const unanswered: Partial<Record<EndReason, string>> = {
  missed: 'Missed call',
  busy: 'Missed call (busy)',
  declined: 'Call declined',
  failed: 'The call could not connect'
}

/**
 * The messages of a call so far. Later events only append to the list. The texts are for clients
 * that do not know calls.
 */
export function noticesOf(call: StoredCall): Notice[] {
  const { id, kind, from, hasVideo, number, end } = call
  const notice = (step: CallStep, uid: string, text: string, more = {}): Notice => {
    const fields = { id, kind, from, hasVideo, ...(number && { number }), ...more }
    return {
      uid,
      key: `call ${id} ${step}`,
      body: { text, customType: callTypePrefix + step, fields }
    }
  }
  const started = notice(
    'started',
    from,
    number ? `Call to ${number}` : hasVideo ? 'Video call' : 'Voice call'
  )
  if (kind === 'stream') return [started]
  const callee = peerOf(parseSession(call.place), from)
  const notices = kind === 'pair' && end?.reason === 'busy' ? [] : [started]
  if (callee && call.answeredAtMs !== undefined)
    notices.push(notice('answered', callee, 'Call answered'))
  if (end === undefined) return notices
  const { reason } = end
  const { durationMs } = infoOf(call, 0)
  const seconds = Math.round(durationMs / 1_000)
  const text =
    unanswered[reason] ?? `Call ended after ${Math.floor(seconds / 60)} min ${seconds % 60} s`
  // The user who has started a conference may have left its group. A message of the callee would
  // make the caller a contact, so the caller also reports that the call was declined.
  const sender = callee === undefined ? '' : from
  const step = reason === 'missed' || reason === 'busy' ? 'missed' : 'ended'
  const last = notice(step, sender, text, { reason, durationMs })
  return [...notices, { ...last, uncounted: notices.length > 0 }]
}

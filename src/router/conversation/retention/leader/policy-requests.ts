import { type ErrorCode, RingsetError } from '@ringset/base'
import { checkUid, parseSession } from '@ringset/protocol'
import { type PayloadOf, type RetentionPolicy, retentionLimits } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { sessionRowOf } from '#conversation/messages/leader/user-views.ts'
import { rulesOf } from '#conversation/messages/state/session-rules.ts'
import type { RouterLimits } from '#kernel/limits.ts'
import { isLimited } from '../state/retention.ts'
import { inheritedPolicyOf } from '../state/schedule.ts'
import { inheritedPolicy } from './slot-policies.ts'

/** Validates a RETENTION request. Throws if it is invalid. */
export function checkRetention({ uid, session, policy }: PayloadOf<'RETENTION'>): void {
  const parts = parseSession(session)
  if (uid !== '') checkUid(uid)
  if (uid !== '' && parts.type === 'p2p' && !parts.members.includes(uid)) {
    throw new RingsetError('FORBIDDEN')
  }
  if (policy !== undefined && policy.maxAgeMs > 0 && policy.maxAgeMs < retentionLimits.minAgeMs) {
    throw new RingsetError('BAD_PACKET', 'the retention period must be at least one second')
  }
}

/**
 * Whether a policy change counts toward the storage quota, as each event does. A user who is over
 * quota may still turn off a timer, and retry a request.
 */
export function needsQuota(
  host: Host,
  { session, version }: PayloadOf<'RETENTION'>,
  policy: RetentionPolicy
): boolean {
  const { retention } = host.machine
  const row = sessionRowOf(host, session)
  const present = retention.ofSession(host.rows, row).version
  const endsTimer = !isLimited(policy) && isLimited(retention.ownPolicy(host.rows, row))
  return version > present || (version === present && !endsTimer)
}

export function retentionOf(
  host: Host,
  limits: RouterLimits,
  { uid, session }: PayloadOf<'RETENTION'>
): PayloadOf<'RETENTION_OK'> | ErrorCode {
  const { machine, rows } = host
  const row = sessionRowOf(host, session)
  const at = { groups: machine.groups, rows, group: row }
  const refusal = rulesOf(session).memberRefusal(at, uid)
  if (refusal !== undefined && refusal !== 'GROUP_DISSOLVED') return refusal
  const { version } = machine.retention.ofSession(rows, row)
  const inherited = inheritedPolicyOf(machine, rows, row, inheritedPolicy(host, limits, row.slot))
  return { version, policy: machine.retention.ownPolicy(rows, row), inherited }
}

import type { ErrorCode } from '../../../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../../../base/errors.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import { retentionLimits } from '../../../../protocol/packets/retention-kinds.ts'
import { checkUid, isGroup, parseSession } from '../../../../protocol/session.ts'
import type { RouterLimits } from '../../limits.ts'
import { memberRefusal } from '../../state/groups/group-rules.ts'
import type { RouterParts } from '../admission.ts'
import { sessionRowOf } from '../conversations/user-views.ts'
import { inheritedPolicy } from './slot-policies.ts'

/* The steps of RETENTION. `Reads` answers it without a policy, and `Requests` with one. */

/** Throws the error for an invalid request. */
export function checkRetention({ uid, session, policy }: PayloadOf<'RETENTION'>): void {
  const parts = parseSession(session)
  if (uid !== '') checkUid(uid)
  if (uid !== '' && parts.type === 'p2p' && !parts.members.includes(uid)) {
    throw new RingsetError('FORBIDDEN')
  }
  if (policy !== undefined && policy.maxAgeMs > 0 && policy.maxAgeMs < retentionLimits.minAgeMs) {
    throw new RingsetError('BAD_PACKET', 'messages stay for at least one second')
  }
}

export function retentionOf(
  parts: RouterParts,
  limits: RouterLimits,
  { uid, session }: PayloadOf<'RETENTION'>
): PayloadOf<'RETENTION_OK'> | ErrorCode {
  const { machine, rows } = parts
  const row = sessionRowOf(parts, session)
  const at = { groups: machine.groups, rows, group: row }
  const refusal = isGroup(session) ? memberRefusal(at, uid) : undefined
  if (refusal !== undefined && refusal !== 'GROUP_DISSOLVED') return refusal
  const { version } = machine.retention.ofSession(rows, row)
  const inherited = inheritedPolicy(parts, limits, row.slot)
  return { version, policy: machine.retention.ownPolicy(rows, row), inherited }
}

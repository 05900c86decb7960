import { RingsetError } from '@ringset/base'
import { type EndpointId, isBackEnd } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { GroupRequests } from '#conversation/groups/leader/group-requests.ts'
import { blocksAtHome } from '#conversation/messages/leader/append-check.ts'
import type { Term } from '#conversation/term.ts'
import { atHome, atUser } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable, Verdict } from '#kernel/leader/requests/handler.ts'
import { retentionCommands } from '../state/retention-commands.ts'
import { SessionHome } from '../state/tenant-bytes.ts'
import { extentOf } from './archived-history.ts'
import { checkRetention, needsQuota, retentionOf } from './policy-requests.ts'
import { type StorageQuota, storageOf } from './storage-quota.ts'
import type { TenantQuota } from './tenant-quota.ts'

interface Ports extends Term {
  readonly groups: GroupRequests
  readonly storage: StorageQuota
  readonly tenantQuota: TenantQuota
}

export function retentionHandlers(term: Ports) {
  const { limits } = term
  const admit = (request: Packet<'RETENTION'>): Verdict => {
    checkRetention(request.payload)
    return atHome(term, request)
  }
  const answer = ({ payload }: Packet<'RETENTION'>) => retentionOf(term, limits, payload)
  return {
    RETENTION: {
      reading: { admit, read: answer },
      writing: {
        admit,
        execute: (request, from, settle) => setPolicy(term, request, from, settle),
        answer
      }
    },
    STORAGE: {
      admit: request => atUser(term, request),
      read: ({ payload }) => storageOf(term, payload.uid)
    },
    EXTENT: {
      admit: request => atHome(term, request),
      read: ({ payload }) => extentOf(term, payload.session)
    }
  } satisfies Partial<HandlerTable>
}

function setPolicy(
  term: Ports,
  request: Packet<'RETENTION'>,
  from: EndpointId,
  settle: (result: unknown) => void
): void {
  const { limits, routes, proposer, groups, storage, tenantQuota } = term
  const { slot, slotEpoch, payload } = request
  const { uid, session, version } = payload
  const policy = payload.policy!
  const isUser = !isBackEnd(from)
  if (isUser && !limits.retention.usersMaySet) {
    throw new RingsetError('FORBIDDEN', 'users may not set a retention policy in this cluster')
  }
  const route = routes.route(session)
  const blocks = isUser ? blocksAtHome(term, route, payload) : [false]
  if (blocks[0]) throw new RingsetError('USER_BLOCKED')
  // A blocked user must not delete the blocker's messages through a retention policy. The response
  // looks like a version conflict, so that it does not reveal the block.
  if (blocks.includes(true)) {
    settle({})
    return
  }
  if (isUser && needsQuota(term, payload, policy)) {
    if (storage.isExceeded(uid, 0)) throw new RingsetError('STORAGE_QUOTA_EXCEEDED')
    const refusal = tenantQuota.refusal(new SessionHome({ slot, session }), 0, 'rationed')
    if (refusal !== undefined) throw new RingsetError(refusal)
  }
  const { targetSets } = groups.routing({ slot, slotEpoch, session })
  const command = { slot, slotEpoch, targetSets, session, uid, version, ...policy }
  proposer.propose(from, request, writer => retentionCommands.sessionTimer.write(writer, command))
}

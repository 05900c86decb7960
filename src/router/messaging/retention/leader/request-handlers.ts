import { RingsetError } from '@ringset/base/errors.ts'
import { type EndpointId, isBackEnd } from '@ringset/protocol/endpoint.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import { atHome, atUser } from '#leader/requests/admit.ts'
import type { HandlerTable, Verdict } from '#leader/requests/handler.ts'
import type { SharedPorts } from '#leader/shared-ports.ts'
import { writeCommand } from '#state/commands.ts'
import { blocksAtHome } from '../../conversations/leader/append-check.ts'
import type { GroupRequests } from '../../groups/leader/group-requests.ts'
import { extentOf } from './archived-history.ts'
import { checkRetention, needsQuota, retentionOf } from './policy-requests.ts'
import { type StorageQuota, storageOf } from './storage-quota.ts'
import type { TenantQuota } from './tenant-quota.ts'

interface Ports extends SharedPorts {
  readonly groups: GroupRequests
  readonly storage: StorageQuota
  readonly tenantQuota: TenantQuota
}

export function retentionHandlers(ports: Ports) {
  const { parts, limits } = ports
  const admit = (request: Packet<'RETENTION'>): Verdict => {
    checkRetention(request.payload)
    return atHome(ports, request)
  }
  const answer = ({ payload }: Packet<'RETENTION'>) => retentionOf(parts, limits, payload)
  return {
    RETENTION: {
      reading: { admit, read: answer },
      writing: {
        admit,
        execute: (request, from, settle) => setPolicy(ports, request, from, settle),
        answer
      }
    },
    STORAGE: {
      admit: request => atUser(ports, request),
      read: ({ payload }) => storageOf(parts, limits, payload.uid)
    },
    EXTENT: {
      admit: request => atHome(ports, request),
      read: ({ payload }) => extentOf(parts, payload.session)
    }
  } satisfies Partial<HandlerTable>
}

function setPolicy(
  { parts, limits, routes, proposer, groups, storage, tenantQuota }: Ports,
  request: Packet<'RETENTION'>,
  from: EndpointId,
  settle: (result: unknown) => void
): void {
  const { slot, slotEpoch, payload } = request
  const { uid, session, version } = payload
  const policy = payload.policy!
  const isUser = !isBackEnd(from)
  if (isUser && !limits.retention.usersMaySet) {
    throw new RingsetError('FORBIDDEN', 'users may not set a retention policy in this cluster')
  }
  const route = routes.route(session)
  const blocks = isUser ? blocksAtHome(parts, route, payload) : [false]
  if (blocks[0]) throw new RingsetError('USER_BLOCKED')
  // A blocked user must not delete the blocker's messages through a retention policy. The response
  // looks like a version conflict, so that it does not reveal the block.
  if (blocks.includes(true)) {
    settle({})
    return
  }
  if (isUser && needsQuota(parts, payload, policy)) {
    if (storage.isExceeded(uid, 0)) throw new RingsetError('STORAGE_QUOTA_EXCEEDED')
    const refusal = tenantQuota.refusal(slot, 0, 'rationed')
    if (refusal !== undefined) throw new RingsetError(refusal)
  }
  const { targetSets } = groups.routing(routes, { slot, slotEpoch, session })
  const command = { slot, slotEpoch, targetSets, session, uid, version, ...policy }
  proposer.propose(from, request, writer => writeCommand(writer, 'sessionTimer', command))
}

import { RingsetError } from '@ringset/base'
import { type EndpointId, isBackEnd, isGroup, namesOfSession } from '@ringset/protocol'
import { type GroupChange, type Packet, triedChange } from '@ringset/protocol/packets'
import type { StorageQuota } from '#conversation/retention/leader/storage-quota.ts'
import type { TenantQuota } from '#conversation/retention/leader/tenant-quota.ts'
import type { Term } from '#conversation/term.ts'
import { hasErasedTenant, isErased } from '#conversation/users/leader/retired-uids.ts'
import { atAllKeys, atHome, slotOf } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable, Verdict } from '#kernel/leader/requests/handler.ts'
import { isCreatedByUser } from '../state/group-records.ts'
import { ChangeBudget } from './change-budget.ts'
import { GroupReads } from './group-reads.ts'
import {
  checkChange,
  checkExtras,
  checkLevel,
  checkSettings,
  deactivatedRefusal,
  type GroupRequests
} from './group-requests.ts'
import { tryChange } from './try-change.ts'

interface Ports extends Term {
  readonly groups: GroupRequests
  readonly storage: StorageQuota
  readonly tenantQuota: TenantQuota
}

export function groupHandlers(term: Ports) {
  const { replies } = term
  const reads = new GroupReads(term)
  const budget = new ChangeBudget(term, term.storage, term.tenantQuota)
  const admitChange = (request: Packet<'GROUP_CHANGE'>): Verdict => {
    if (!isGroup(request.payload.session)) throw new RingsetError('BAD_SESSION')
    checkChange({ ...request.payload, change: triedChange(request.payload) })
    return atHome(term, request)
  }
  return {
    GROUP_CHANGE: {
      reading: {
        admit: admitChange,
        refusal: ({ payload }, from) =>
          isBackEnd(from) && bringsErased(term, triedChange(payload))
            ? 'UID_RETIRED'
            : deactivatedRefusal(term, triedChange(payload), !isBackEnd(from)),
        readLater: (request, done) => tryChange(term, request, done)
      },
      writing: {
        admit: admitChange,
        // `changeGroup` checks the ban, because two of its own checks take precedence.
        skipsBanCheck: true,
        execute: (request, from, settle) => changeGroup(term, budget, request, from, settle)
      }
    },
    GROUP_INFO: {
      admit: request => atHomeOrCopy(term, reads, request),
      read: ({ payload }) => reads.info(payload)
    },
    GROUP_MEMBERS: {
      admit: request => atHomeOrCopy(term, reads, request),
      steps: ({ payload }) => reads.members(payload)
    },
    GROUP_ORIGIN: {
      admit(request) {
        homeOfGroup(term, request.payload.session)
        return atHome(term, request)
      },
      read({ payload: { session } }) {
        const group = { slot: homeOfGroup(term, session), session }
        const exists = term.machine.groups.info(term.rows, group).version > 0
        return { isTrusted: exists && !isCreatedByUser(term.machine, term, group, '') }
      }
    },
    GROUP_READERS: {
      admit(request) {
        homeOfGroup(term, request.payload.session)
        return atAllKeys(term, request, request.payload.uids)
      },
      read: ({ payload }) => reads.readers(payload)
    },
    // No single set can answer READ_BY. Its sender splits it up: see `findReaders`.
    READ_BY: { take: (request, from) => replies.error(from, request, 'UNKNOWN_KIND') }
  } satisfies Partial<HandlerTable>
}

/** Returns a group's home slot. Throws BAD_SESSION for any other session. */
function homeOfGroup({ routes }: Ports, session: string): number {
  const home = routes.homeSlot(session)
  if (!isGroup(session)) throw new RingsetError('BAD_SESSION')
  return home
}

/** A member can also read from the copy, by routing the packet to the member's own slot. */
function atHomeOrCopy(
  term: Ports,
  reads: GroupReads,
  request: Packet<'GROUP_INFO' | 'GROUP_MEMBERS'>
): Verdict {
  const { uid, session } = request.payload
  const home = homeOfGroup(term, session)
  const slot = term.admission.homeOrOwn(request, home, slotOf(term, uid))
  const code = term.admission.refusal(request, slot)
  const isOutsider = !code && slot !== home && !reads.hasMember(session, uid)
  return { code: isOutsider ? 'NOT_MEMBER' : code, slot }
}

/** Whether a change would make an erased user a member or the owner. */
function bringsErased(term: Ports, { action, role, uids }: GroupChange): boolean {
  const applies = action === 'role' ? role === 'owner' : action === 'create' || action === 'add'
  return applies && uids.some(uid => isErased(term, uid))
}

function changeGroup(
  term: Ports,
  budget: ChangeBudget,
  request: Packet<'GROUP_CHANGE'>,
  from: EndpointId,
  settle: (result: unknown) => void
): void {
  const { admission, groups, replies } = term
  const { payload } = request
  const isUser = !isBackEnd(from)
  checkSettings(payload.change.settings, isUser)
  checkLevel(term, payload.change)
  checkExtras(term, payload, isUser)
  if (payload.extras?.add.some(uid => isErased(term, uid))) throw new RingsetError('UID_RETIRED')
  if (!isUser && payload.change.action !== 'leave' && isErased(term, payload.uid))
    throw new RingsetError('UID_RETIRED')
  if (!isUser && bringsErased(term, payload.change)) throw new RingsetError('UID_RETIRED')
  if (payload.change.action === 'create' && hasErasedTenant(term, namesOfSession(payload.session)))
    throw new RingsetError('TENANT_ERASED')
  const refusal = admission.isBanned(from, payload.uid) ? 'BANNED' : admission.room()
  const charge =
    deactivatedRefusal(term, payload.change, isUser) ??
    refusal ??
    budget.tenantRefusal(payload) ??
    (isUser ? budget.take(payload, groups.isSettled(payload.session)) : undefined)
  if (typeof charge === 'string') {
    replies.error(from, request, charge)
    return
  }
  groups.propose(request, isUser ? 'user' : 'backend', (result, changed) => {
    if (!changed) charge?.giveBack()
    settle(result)
  })
}

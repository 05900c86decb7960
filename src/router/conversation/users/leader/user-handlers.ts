import { type ErrorCode, RingsetError } from '@ringset/base'
import { checkUid } from '@ringset/protocol'
import type { Packet, PayloadOf } from '@ringset/protocol/packets'
import { checkDeviceId } from '#conversation/messages/leader/appends.ts'
import type { Term } from '#conversation/term.ts'
import { isRolledBack } from '#kernel/leader/fence/rolled-back.ts'
import { atAllUsers, atKey, atSlot, atUser, slotOf } from '#kernel/leader/requests/admit.ts'
import type { HandlerTable, Verdict, WriteCommand } from '#kernel/leader/requests/handler.ts'
import { accountIdOf, invitationOf } from '../state/account-id.ts'
import type { Registration } from '../state/presence.ts'
import { userCommands } from '../state/user-commands.ts'
import { Contacts } from './contacts.ts'
import { GroupSlots } from './group-slots.ts'
import type { Leases } from './leases.ts'
import type { LockOutNotices } from './lock-out-notices.ts'
import { unbanRefusal } from './retired-uids.ts'
import { slotNames } from './slot-names.ts'

interface Ports extends Term {
  readonly leases: Leases
  readonly notices: LockOutNotices
}

/** The requests about users: their connections, their access and their presence. */
export function userHandlers(term: Ports) {
  const { leases } = term
  const contacts = new Contacts(term)
  const groupSlots = new GroupSlots(term)
  return {
    REGISTER: {
      admit: request => atConnection(term, request),
      skipsBanCheck: true,
      command: request => register(term, request),
      answer: (request, result) => registered(term, request, result as Registration)
    },
    UNREGISTER: {
      admit: request => atConnection(term, request),
      skipsBanCheck: true,
      command:
        ({ slot, slotEpoch, payload }) =>
        writer =>
          userCommands.unregister.write(writer, { slot, slotEpoch, ...payload })
    },
    RENEW: { take: (request, from) => leases.onRenew(from, request) },
    USER_CHANGE: {
      admit: request => atUser(term, request),
      skipsBanCheck: true,
      execute(request, from, settle) {
        const { uid, change } = request.payload
        const write = changeUser(term, request)
        term.proposer.propose<PayloadOf<'USER_CHANGE_OK'>>(from, request, write, answer => {
          if (change === 'kick' || change === 'sign-out') return settle(answer)
          term.notices.announce({ slot: request.slot, uid }, isPartial =>
            settle({ ...answer, isPartial: isPartial || undefined })
          )
        })
      }
    },
    END_SIGN_INS: {
      admit: request => atUser(term, request),
      skipsBanCheck: true,
      command: endSignIns
    },
    VISIBILITY: {
      admit: request => atUser(term, request),
      command:
        ({ slot, slotEpoch, payload }) =>
        writer =>
          userCommands.visibility.write(writer, { slot, slotEpoch, ...payload })
    },
    LOOKUP: {
      admit: request => atAllUsers(term, request, request.payload.uids),
      read: ({ payload }) => lookUp(term, payload)
    },
    CONTACTS: {
      admit(request) {
        for (const uid of request.payload.uids) checkUid(uid)
        return atUser(term, request)
      },
      read: ({ payload }) => contacts.of(payload)
    },
    ONLINE: {
      admit: request => atAllUsers(term, request, [request.payload.uid, ...request.payload.others]),
      // The users that ONLINE names are the subject of the request, not its sender.
      skipsBanCheck: true,
      read: ({ payload }) => contacts.online(payload)
    },
    NAMES: {
      admit: request => atSlot(term, request, request.payload.slot),
      steps: ({ payload }) => slotNames(term, groupSlots, payload)
    }
  } satisfies Partial<HandlerTable>
}

function atConnection(term: Ports, request: Packet<'REGISTER' | 'UNREGISTER'>): Verdict {
  const { uid, route } = request.payload
  checkUid(uid)
  checkDeviceId(route.deviceId)
  return atKey(term, request, uid)
}

function register(term: Ports, request: Packet<'REGISTER'>): WriteCommand | ErrorCode {
  const { slot, slotEpoch, payload } = request
  // This is a late request from a gateway in the slot's previous set.
  if (isGatewayOfOtherSet(term, payload.route.transferId)) return 'MOVED'
  if (term.machine.tenants.rulesOf(term.rows, payload.uid).isErased) return 'BANNED'
  return writer => {
    const devicesMax = term.limits.devices[payload.route.class]
    const { accountId, ...fields } = { slot, slotEpoch, ...payload, devicesMax }
    if (accountId === undefined) userCommands.register.write(writer, fields)
    else userCommands.registerAccount.write(writer, { ...fields, accountId })
  }
}

function isGatewayOfOtherSet({ env, setId }: Ports, transferId: string): boolean {
  const sets = env.table().table?.sets ?? []
  return sets.some(
    set => set.id !== setId && set.transfers.some(transfer => transfer.id === transferId)
  )
}

function registered(
  term: Ports,
  request: Packet<'REGISTER'>,
  result: Registration
): PayloadOf<'REGISTER_OK'> {
  const { leases } = term
  const { uid, route, highWaterMark } = request.payload
  const newerConnSeq = 'newerConnSeq' in result ? result.newerConnSeq : 0
  if (newerConnSeq === 0) leases.registered(route.transferId, route.transferBootId)
  const { access, index, branches } = term.machine
  const position = { slotEpoch: request.slotEpoch, index, branch: branches.current(term.rows) }
  return {
    newerConnSeq,
    position,
    isRolledBack:
      isRolledBack(term, { slot: request.slot, uid }, highWaterMark, position) || undefined,
    guest: access.guestStatus(term.rows, request.slot, uid, term.env.wallMs())
  }
}

function changeUser(
  term: Ports,
  { slot, slotEpoch, payload }: Packet<'USER_CHANGE'>
): WriteCommand {
  const refusal = unbanRefusal(term, payload)
  if (refusal) throw new RingsetError(refusal)
  const revokes = ['sign-out', 'ban', 'tenant-ban'].includes(payload.change)
  return writer =>
    userCommands[revokes ? 'revokeUser' : 'userChange'].write(writer, {
      slot,
      slotEpoch,
      ...payload
    })
}

function endSignIns({ slot, slotEpoch, payload }: Packet<'END_SIGN_INS'>): WriteCommand {
  const { uid, ids, beforeMs } = payload
  return writer => {
    if (beforeMs === undefined) userCommands.endSignIns.write(writer, { slot, slotEpoch, uid, ids })
    else userCommands.endEarlierSignIns.write(writer, { slot, slotEpoch, uid, ids, beforeMs })
  }
}

function lookUp(
  term: Ports,
  { uids, withInvitations }: PayloadOf<'LOOKUP'>
): PayloadOf<'LOOKUP_OK'> {
  const { env, machine, rows } = term
  const users = uids.map(uid => {
    const slot = slotOf(term, uid)
    const routes = machine.presence.routes(rows, slot, uid)
    const access = machine.access.of(rows, slot, uid, env.wallMs())
    const tenant = machine.tenants.rulesOf(rows, uid)
    return {
      uid,
      routes: routes.map(({ signInId: _, ...route }) => route),
      // A tenant's erasure also covers the uids that were never used.
      bannedSinceMs: access.bannedSinceMs || (tenant.isErased ? tenant.version : 0),
      notBeforeMs: access.notBeforeMs,
      changes: machine.access.changes(rows, slot, uid),
      guest: access.guest,
      isTenantBan: access.isTenantBan || undefined,
      ...(withInvitations && {
        invitation: invitationOf(machine.records, rows, { slot, owner: uid })
      }),
      ...(uids.length === 1 && {
        endedSignIns: access.endedSignIns?.slice(),
        accountId: accountIdOf(machine.records, rows, { slot, owner: uid }),
        routeSignIns: routes.map(({ signInId }) => signInId)
      })
    }
  })
  return { users }
}

import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { Packet } from '@ringset/protocol/packets/packet.ts'
import { checkUid } from '@ringset/protocol/session.ts'
import { unbanRefusal } from '../../messaging/erasure/leader/retired-uids.ts'
import { writeCommand } from '../../state/commands.ts'
import { accountIdOf } from '../../state/users/account-id.ts'
import type { Registration } from '../../state/users/presence.ts'
import type { Leases } from '../leases.ts'
import type { SharedPorts } from '../shared-ports.ts'
import { isRolledBack } from '../sync/branch-start.ts'
import { atAllUsers, atKey, atSlot, atUser, slotOf } from './admit.ts'
import { Contacts } from './contacts.ts'
import type { Command, HandlerTable, Verdict } from './handler.ts'
import { checkDeviceId } from './requests.ts'
import { slotNames } from './slot-names.ts'

interface Ports extends SharedPorts {
  readonly leases: Leases
}

/** The requests about users: their connections, their access and their presence. */
export function userHandlers(ports: Ports) {
  const { parts, routes, limits, leases } = ports
  const contacts = new Contacts(parts, routes, limits)
  return {
    REGISTER: {
      admit: request => atConnection(ports, request),
      skipsBanCheck: true,
      command: request => register(ports, request),
      answer: (request, result) => registered(ports, request, result as Registration)
    },
    UNREGISTER: {
      admit: request => atConnection(ports, request),
      skipsBanCheck: true,
      command:
        ({ slot, slotEpoch, payload }) =>
        writer =>
          writeCommand(writer, 'unregister', { slot, slotEpoch, ...payload })
    },
    RENEW: { take: (request, from) => leases.onRenew(from, request) },
    USER_CHANGE: {
      admit: request => atUser(ports, request),
      skipsBanCheck: true,
      command: request => changeUser(ports, request)
    },
    END_SIGN_INS: {
      admit: request => atUser(ports, request),
      skipsBanCheck: true,
      command: endSignIns
    },
    VISIBILITY: {
      admit: request => atUser(ports, request),
      command:
        ({ slot, slotEpoch, payload }) =>
        writer =>
          writeCommand(writer, 'visibility', { slot, slotEpoch, ...payload })
    },
    LOOKUP: {
      admit: request => atAllUsers(ports, request, request.payload.uids),
      read: ({ payload }) => lookUp(ports, payload.uids)
    },
    CONTACTS: {
      admit(request) {
        for (const uid of request.payload.uids) checkUid(uid)
        return atUser(ports, request)
      },
      read: ({ payload }) => contacts.of(payload)
    },
    ONLINE: {
      admit: request =>
        atAllUsers(ports, request, [request.payload.uid, ...request.payload.others]),
      // The users that ONLINE names are the subject of the request, not its sender.
      skipsBanCheck: true,
      read: ({ payload }) => contacts.online(payload)
    },
    NAMES: {
      admit: request => atSlot(ports, request, request.payload.slot),
      steps: ({ payload }) => slotNames(parts, payload)
    }
  } satisfies Partial<HandlerTable>
}

function atConnection(ports: Ports, request: Packet<'REGISTER' | 'UNREGISTER'>): Verdict {
  const { uid, route } = request.payload
  checkUid(uid)
  checkDeviceId(route.deviceId)
  return atKey(ports, request, uid)
}

function register(ports: Ports, request: Packet<'REGISTER'>): Command | ErrorCode {
  const { slot, slotEpoch, payload } = request
  // This is a late request from a gateway in the slot's previous set.
  if (isGatewayOfOtherSet(ports, payload.route.transferId)) return 'MOVED'
  return writer => {
    const devicesMax = ports.limits.devices[payload.route.class]
    const { accountId, ...fields } = { slot, slotEpoch, ...payload, devicesMax }
    if (accountId === undefined) writeCommand(writer, 'register', fields)
    else writeCommand(writer, 'registerAccount', { ...fields, accountId })
  }
}

function isGatewayOfOtherSet({ parts: { env, setId } }: Ports, transferId: string): boolean {
  const sets = env.table().table?.sets ?? []
  return sets.some(
    set => set.id !== setId && set.transfers.some(transfer => transfer.id === transferId)
  )
}

function registered(
  { leases, parts }: Ports,
  request: Packet<'REGISTER'>,
  result: Registration
): PayloadOf<'REGISTER_OK'> {
  const { uid, route, highWaterMark } = request.payload
  const newerConnSeq = 'newerConnSeq' in result ? result.newerConnSeq : 0
  if (newerConnSeq === 0) leases.registered(route.transferId, route.transferBootId)
  const { access, index, branches } = parts.machine
  const position = { slotEpoch: request.slotEpoch, index, branch: branches.current(parts.rows) }
  return {
    newerConnSeq,
    position,
    isRolledBack:
      isRolledBack(parts, { slot: request.slot, uid }, highWaterMark, position) || undefined,
    guest: access.guestStatus(parts.rows, request.slot, uid, parts.env.wallMs())
  }
}

function changeUser(
  { parts }: Ports,
  { slot, slotEpoch, payload }: Packet<'USER_CHANGE'>
): Command {
  const refusal = unbanRefusal(parts, payload)
  if (refusal) throw new RingsetError(refusal)
  const revokes = ['sign-out', 'ban', 'tenant-ban'].includes(payload.change)
  return writer =>
    writeCommand(writer, revokes ? 'revokeUser' : 'userChange', { slot, slotEpoch, ...payload })
}

function endSignIns({ slot, slotEpoch, payload }: Packet<'END_SIGN_INS'>): Command {
  const { uid, ids, beforeMs } = payload
  return writer => {
    if (beforeMs === undefined) writeCommand(writer, 'endSignIns', { slot, slotEpoch, uid, ids })
    else writeCommand(writer, 'endEarlierSignIns', { slot, slotEpoch, uid, ids, beforeMs })
  }
}

function lookUp(ports: Ports, uids: readonly string[]): PayloadOf<'LOOKUP_OK'> {
  const { env, machine, rows } = ports.parts
  const users = uids.map(uid => {
    const slot = slotOf(ports, uid)
    const routes = machine.presence.routes(rows, slot, uid)
    const access = machine.access.of(rows, slot, uid, env.wallMs())
    return {
      uid,
      routes: routes.map(({ signInId: _, ...route }) => route),
      bannedSinceMs: access.bannedSinceMs,
      notBeforeMs: access.notBeforeMs,
      changes: machine.access.changes(rows, slot, uid),
      guest: access.guest,
      isTenantBan: access.isTenantBan || undefined,
      ...(uids.length === 1 && {
        endedSignIns: access.endedSignIns?.slice(),
        accountId: accountIdOf(machine.records, rows, { slot, owner: uid }),
        routeSignIns: routes.map(({ signInId }) => signInId)
      })
    }
  })
  return { users }
}

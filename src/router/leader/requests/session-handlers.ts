import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import { actorOf, type EndpointId, isFrom } from '@ringset/protocol/endpoint.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { ReadState } from '@ringset/protocol/packets/layouts.ts'
import { type Packet, packet } from '@ringset/protocol/packets/packet.ts'
import { checkUid, isGroup, memberIndexOf } from '@ringset/protocol/session.ts'
import { workOfValue } from '@ringset/protocol/work/work.ts'
import { blocksAtHome } from '../../messaging/conversations/leader/append-check.ts'
import type { InboxCache } from '../../messaging/conversations/leader/inbox-cache.ts'
import type { OrderBuilder } from '../../messaging/conversations/leader/order-builder.ts'
import type { OrderCache } from '../../messaging/conversations/leader/order-cache.ts'
import { blocks, readStateFor } from '../../messaging/conversations/leader/user-views.ts'
import type { GroupRequests } from '../../messaging/groups/leader/group-requests.ts'
import type { TenantQuota } from '../../messaging/retention/leader/tenant-quota.ts'
import type { ActiveUsers } from '../../messaging/statistics/leader/active-users.ts'
import { writeCommand } from '../../state/commands.ts'
import { rulesOf } from '../../state/participants/session-rules.ts'
import { routeEpochCheck } from '../channels/old-routes.ts'
import type { Notices } from '../delivery/notices.ts'
import { DeviceSync, type SyncPorts } from '../sync/device-sync.ts'
import { MessagePages } from '../sync/message-pages.ts'
import { atAllKeys, atHome, atKey, atSlot, atUser, slotOf } from './admit.ts'
import { ConversationList, placeOf } from './conversation-list.ts'
import {
  type Command,
  type HandlerTable,
  type LongRead,
  proposeAgain,
  type Verdict
} from './handler.ts'
import { HistoryAnswers } from './history-answers.ts'
import { type SequenceAllocator, sequenceCountMax } from './sequence-allocator.ts'

interface Ports extends SyncPorts {
  readonly activeUsers: ActiveUsers
  readonly groups: GroupRequests
  readonly notices: Notices
  readonly orderBuilder: OrderBuilder
  readonly orders: OrderCache
  readonly inboxes: InboxCache
  readonly sequences: SequenceAllocator
  readonly tenantQuota: TenantQuota
}

/** The requests about sessions, their messages and read cursors, and named sequences. */
export function sessionHandlers(ports: Ports) {
  const { parts, limits, routes, activeUsers, sequences } = ports
  const pages = new MessagePages(parts, limits)
  const sync = new DeviceSync(ports, pages)
  return {
    SYNC: {
      admit(request) {
        const verdict = atUser(ports, request)
        // A set answers for its former users, whose slot it no longer owns.
        return request.payload.former ? { ...verdict, code: ports.admission.leadership() } : verdict
      },
      refusal: ({ payload }, from) =>
        payload.former && !isFrom(from, 'router') ? 'FORBIDDEN' : undefined,
      steps({ payload }, from) {
        if (payload.former) return ports.formerChanges.answer(payload, payload.former)
        const isHeartbeat = actorOf(from) === 'user'
        if (isHeartbeat) activeUsers.add(payload.uid, parts.env.wallMs())
        return sync.answer(payload)
      }
    },
    HISTORY_READ: historyHandler(ports, pages),
    CONVERSATIONS: conversationListHandler(ports),
    LATEST: {
      admit: request =>
        atAllKeys(ports, request, request.payload.sessions, one => routes.route(one).slot),
      read: ({ payload }) => latestOf(ports, payload.sessions)
    },
    READ: {
      admit(request) {
        const { uid, session } = request.payload
        routes.forUser(session, uid)
        return atKey(ports, request, uid)
      },
      command: request => advanceCursor(ports, request),
      answer: ({ payload }, result) => cursorAnswer(ports, payload, result as ReadState)
    },
    IMPORT: {
      admit: request => atHome(ports, request),
      command: request => importMessages(ports, request)
    },
    SEQUENCE: {
      admit(request) {
        const { name, count } = request.payload
        if (name === '' || count < 1 || count > sequenceCountMax) {
          const text = 'a sequence request requires a name and a valid count'
          throw new RingsetError('BAD_PACKET', text)
        }
        return atKey(ports, request, name)
      },
      execute: (request, from) => sequences.onRequest(from, request)
    }
  } satisfies Partial<HandlerTable>
}

function historyHandler(ports: Ports, pages: MessagePages): LongRead<'HISTORY_READ'> {
  const { parts, routes } = ports
  const history = new HistoryAnswers(ports, pages)
  const routesBy = routeEpochCheck(ports)

  /**
   * A router that renews a copy needs all messages that were not sent to it. So any message routed
   * with a table older than the requester's must already be in the log, and that table must no
   * longer be used for routing.
   */
  function routingRefusal(request: Packet, from: EndpointId): ErrorCode | undefined {
    if (!isFrom(from, 'router')) return undefined
    if (request.epoch > parts.env.table().epoch) parts.env.send(from, packet('TABLE_PULL', {}))
    else if (routesBy(request.epoch)) return undefined
    return 'ROUTER_BEHIND'
  }

  return {
    admit(request) {
      const { uid, session, copy } = request.payload
      const route = routes.route(session)
      if (!rulesOf(session).mayInclude(session, uid)) {
        checkUid(uid)
        throw new RingsetError('FORBIDDEN')
      }
      return atSlot(ports, request, copy ? slotOf(ports, uid) : route.slot)
    },
    refusal: routingRefusal,
    steps: ({ payload }, from) => history.answer(from, payload)
  }
}

function conversationListHandler(ports: Ports): LongRead<'CONVERSATIONS'> {
  const { parts, limits, orders, orderBuilder, inboxes } = ports
  const list = new ConversationList(parts, limits, orders, orderBuilder, inboxes)
  const admit = (request: Packet<'CONVERSATIONS'>): Verdict => {
    placeOf(request.payload.after)
    return atUser(ports, request)
  }
  return {
    admit,
    // Wait until the user's receipts are stored. The user may have seen receipts that are only in
    // memory, and the list must include them. Reads of specific sessions are exempt: they follow
    // every message, so they must not create log entries.
    delay: (request, resume) =>
      request.payload.sessions === undefined &&
      admit(request).code === undefined &&
      ports.receipts.settle(request.payload.uid, resume),
    steps: ({ payload }) => list.page(payload)
  }
}

function latestOf({ parts, routes }: Ports, sessions: readonly string[]): PayloadOf<'LATEST_OK'> {
  const { machine, rows } = parts
  const cursors = sessions.map(session => {
    const { slot } = routes.route(session)
    return { session, msgid: machine.sessions.get(rows, slot, session).latest }
  })
  return { cursors }
}

function advanceCursor({ parts, routes }: Ports, request: Packet<'READ'>): Command {
  const { slot, slotEpoch, payload } = request
  const { uid, session } = payload
  const { localMembers, targetSets, members, slot: homeSlot } = routes.byTable(session)
  if (isGroup(session))
    return writer => writeCommand(writer, 'groupRead', { slot, slotEpoch, homeSlot, ...payload })
  return writer => {
    const position = memberIndexOf(session, uid)
    const routing = { localMembers, targetSets, homeSlot, position }
    // While the reader blocks the other member, msgid 0 leaves the read cursor unchanged. The
    // blocked user would otherwise see what has been read.
    const isFrozen = blocks(parts, uid, members[1 - position]!)
    const msgid = isFrozen ? 0 : payload.msgid
    writeCommand(writer, 'read', { slot, slotEpoch, ...routing, session, msgid })
  }
}

/**
 * Answers READ, or proposes it again if the cursor has not reached its target: one command advances
 * a cursor only by a limited number of messages.
 */
function cursorAnswer(
  { parts, notices }: Ports,
  { uid, session, msgid }: PayloadOf<'READ'>,
  stored: ReadState
): ReadState | typeof proposeAgain {
  // Read the state again, because later commands in the entry may have changed the rows from which
  // mentions are counted.
  const state = readStateFor(parts, uid, session) ?? stored
  const isShort = state.readTo < msgid && msgid <= state.latest && state.settings?.blocked !== true
  if (msgid > 0 && msgid === stored.readTo && isGroup(session))
    notices.groupRead({ session, uid, msgid })
  return isShort ? proposeAgain : state
}

/** Only nodes send IMPORT, and the server API has checked its messages. */
function importMessages(ports: Ports, { slot, slotEpoch, payload }: Packet<'IMPORT'>): Command {
  const { admission, groups, parts, routes, tenantQuota } = ports
  const { session } = payload
  const route = routes.route(session)
  const refusal = blocksAtHome(parts, route, { session, uid: '' }).includes(true)
    ? 'USER_BLOCKED'
    : (admission.room() ?? tenantQuota.refusal(route.slot, workOfValue(payload, 0)))
  if (refusal !== undefined) throw new RingsetError(refusal)
  const routing = groups.routing(routes, { slot, slotEpoch, session })
  const command = { slot, slotEpoch, ...routing, ...payload }
  return writer => writeCommand(writer, 'appendImported', command)
}

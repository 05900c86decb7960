import { type ErrorCode, RingsetError } from '@ringset/base'
import {
  actorOf,
  checkUid,
  type EndpointId,
  isFrom,
  isGroup,
  memberIndexOf
} from '@ringset/protocol'
import {
  type Packet,
  type PayloadOf,
  packet,
  type ReadState,
  workOfValue
} from '@ringset/protocol/packets'
import type { Notices } from '#conversation/delivery/leader/notices.ts'
import type { GroupRequests } from '#conversation/groups/leader/group-requests.ts'
import { groupCommands } from '#conversation/groups/state/group-commands.ts'
import { ConversationList, placeOf } from '#conversation/inbox/leader/conversation-list.ts'
import type { InboxCache } from '#conversation/inbox/leader/inbox-cache.ts'
import type { OrderBuilder } from '#conversation/inbox/leader/order-builder.ts'
import type { OrderCache } from '#conversation/inbox/leader/order-cache.ts'
import type { TenantQuota } from '#conversation/retention/leader/tenant-quota.ts'
import { SessionHome } from '#conversation/retention/state/tenant-bytes.ts'
import { DeviceSync, type SyncPorts } from '#conversation/sync/leader/device-sync.ts'
import { MessagePages } from '#conversation/sync/leader/message-pages.ts'
import { routeEpochCheck } from '#kernel/leader/channels/old-routes.ts'
import { atAllKeys, atHome, atKey, atSlot, atUser, slotOf } from '#kernel/leader/requests/admit.ts'
import {
  type HandlerTable,
  type LongRead,
  proposeAgain,
  type Verdict,
  type WriteCommand
} from '#kernel/leader/requests/handler.ts'
import { cursorCommands } from '../state/cursor-commands.ts'
import { importCommands } from '../state/import-commands.ts'
import { rulesOf } from '../state/session-rules.ts'
import { blocksAtHome } from './append-check.ts'
import { HistoryAnswers } from './history-answers.ts'
import { blocks, readStateFor } from './user-views.ts'

interface Ports extends SyncPorts {
  readonly groups: GroupRequests
  readonly notices: Notices
  readonly orderBuilder: OrderBuilder
  readonly orders: OrderCache
  readonly inboxes: InboxCache
  readonly tenantQuota: TenantQuota
}

/** The requests about sessions, their messages and their read cursors. */
export function sessionHandlers(term: Ports) {
  const { routes } = term
  const pages = new MessagePages(term)
  const sync = new DeviceSync(term, pages)
  return {
    SYNC: {
      admit(request) {
        const verdict = atUser(term, request)
        // A set answers for its former users, whose slot it no longer owns.
        return request.payload.former ? { ...verdict, code: term.admission.leadership() } : verdict
      },
      refusal: ({ payload }, from) =>
        payload.former && !isFrom(from, 'router') ? 'FORBIDDEN' : undefined,
      steps({ payload }, from) {
        if (payload.former) return term.formerChanges.answer(payload, payload.former)
        const isHeartbeat = actorOf(from) === 'user'
        if (isHeartbeat) term.machine.listener.wasConnected?.(payload.uid, term.env.wallMs())
        return sync.answer(payload)
      }
    },
    HISTORY_READ: historyHandler(term, pages),
    CONVERSATIONS: conversationListHandler(term),
    LATEST: {
      admit: request =>
        atAllKeys(term, request, request.payload.sessions, one => routes.route(one).slot),
      read: ({ payload }) => latestOf(term, payload.sessions)
    },
    READ: {
      admit(request) {
        const { uid, session } = request.payload
        routes.forUser(session, uid)
        return atKey(term, request, uid)
      },
      command: request => advanceCursor(term, request),
      answer: ({ payload }, result) => cursorAnswer(term, payload, result as ReadState)
    },
    IMPORT: {
      admit: request => atHome(term, request),
      command: request => importMessages(term, request)
    }
  } satisfies Partial<HandlerTable>
}

function historyHandler(term: Ports, pages: MessagePages): LongRead<'HISTORY_READ'> {
  const { routes } = term
  const history = new HistoryAnswers(term, pages)
  const routesBy = routeEpochCheck(term)

  /**
   * A router that renews a copy needs all messages that were not sent to it. So any message routed
   * with a table older than the requester's must already be in the log, and that table must no
   * longer be used for routing.
   */
  function routingRefusal(request: Packet, from: EndpointId): ErrorCode | undefined {
    if (!isFrom(from, 'router')) return undefined
    if (request.epoch > term.env.table().epoch) term.env.send(from, packet('TABLE_PULL', {}))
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
      return atSlot(term, request, copy ? slotOf(term, uid) : route.slot)
    },
    refusal: routingRefusal,
    steps: ({ payload }, from) => history.answer(from, payload)
  }
}

function conversationListHandler(term: Ports): LongRead<'CONVERSATIONS'> {
  const { orders, orderBuilder, inboxes } = term
  const list = new ConversationList(term, orders, orderBuilder, inboxes)
  const admit = (request: Packet<'CONVERSATIONS'>): Verdict => {
    placeOf(request.payload.after)
    return atUser(term, request)
  }
  return {
    admit,
    // Wait until the user's receipts are stored. The user may have seen receipts that are only in
    // memory, and the list must include them. Reads of specific sessions are exempt: they follow
    // every message, so they must not create log entries.
    delay: (request, resume) =>
      request.payload.sessions === undefined &&
      admit(request).code === undefined &&
      term.receipts.settle(request.payload.uid, resume),
    steps: ({ payload }) => list.page(payload)
  }
}

function latestOf(term: Ports, sessions: readonly string[]): PayloadOf<'LATEST_OK'> {
  const { routes } = term
  const { machine, rows } = term
  const cursors = sessions.map(session => {
    const { slot } = routes.route(session)
    return { session, msgid: machine.sessions.get(rows, slot, session).latest }
  })
  return { cursors }
}

function advanceCursor(term: Ports, request: Packet<'READ'>): WriteCommand {
  const { routes } = term
  const { slot, slotEpoch, payload } = request
  const { uid, session } = payload
  const { localMembers, targetSets, members, slot: homeSlot } = routes.byTable(session)
  if (isGroup(session))
    return writer =>
      groupCommands.groupRead.write(writer, { slot, slotEpoch, homeSlot, ...payload })
  return writer => {
    const position = memberIndexOf(session, uid)
    const routing = { localMembers, targetSets, homeSlot, position }
    // While the reader blocks the other member, msgid 0 leaves the read cursor unchanged. The
    // blocked user would otherwise see what has been read.
    const isFrozen = blocks(term, uid, members[1 - position]!)
    const msgid = isFrozen ? 0 : payload.msgid
    cursorCommands.read.write(writer, { slot, slotEpoch, ...routing, session, msgid })
  }
}

/**
 * Answers READ, or proposes it again if the cursor has not reached its target: one command advances
 * a cursor only by a limited number of messages.
 */
function cursorAnswer(
  term: Ports,
  { uid, session, msgid }: PayloadOf<'READ'>,
  stored: ReadState
): ReadState | typeof proposeAgain {
  const { notices } = term
  // Read the state again, because later commands in the entry may have changed the rows from which
  // mentions are counted.
  const state = readStateFor(term, uid, session) ?? stored
  const isShort = state.readTo < msgid && msgid <= state.latest && state.settings?.blocked !== true
  if (msgid > 0 && msgid === stored.readTo && isGroup(session))
    notices.groupRead({ session, uid, msgid })
  return isShort ? proposeAgain : state
}

/** Only nodes send IMPORT, and the server API has checked its messages. */
function importMessages(term: Ports, { slot, slotEpoch, payload }: Packet<'IMPORT'>): WriteCommand {
  const { admission, groups, routes, tenantQuota } = term
  const { session } = payload
  const route = routes.route(session)
  const refusal = blocksAtHome(term, route, { session, uid: '' }).includes(true)
    ? 'USER_BLOCKED'
    : (admission.room() ??
      tenantQuota.refusal(new SessionHome({ slot: route.slot, session }), workOfValue(payload, 0)))
  if (refusal !== undefined) throw new RingsetError(refusal)
  const routing = groups.routing({ slot, slotEpoch, session })
  const command = { slot, slotEpoch, ...routing, ...payload }
  return writer => importCommands.appendImported.write(writer, command)
}

/*
 * A leader keeps much in memory: queues, caches, calls in flight and the progress of its tasks.
 * None of it is true once another replica has led. So all of it is built for one *term*, and is
 * dropped when the leadership changes. Nothing is reset. A follower has the same parts, which only
 * refuse requests and name the leader.
 *
 * Invariant: a part cannot act after its term, even if a late callback reaches it. Its `proposals`
 * and `calls` refuse everything, and its tasks are cancelled.
 */

import type { ErrorCode } from '@ringset/base'
import type { EndpointId } from '@ringset/protocol'
import type { BaseCursor, Packet } from '@ringset/protocol/packets'
import type { ReadPlan } from '@ringset/raft'
import type { PlannedMessage } from '../state/commands/command.ts'
import type { SessionRow, UserRef } from '../state/sessions/sessions.ts'
import type { SessionRef } from '../state/sessions/timelines.ts'
import type { Admission } from './admission.ts'
import type { KernelHost } from './host.ts'
import type { Proposals } from './proposals.ts'
import type { Proposer } from './proposer.ts'
import type { Replies } from './replies.ts'
import type { SessionRoute, SessionRoutes } from './session-routes.ts'
import type { SetCalls } from './set-calls.ts'
import type { Tasks } from './tasks.ts'

/** What the parts of one term share. */
export interface KernelTerm extends KernelHost {
  /** False on a follower, whose parts are not started and get no ticks. */
  readonly isLeading: boolean
  readonly admission: Admission
  readonly replies: Replies
  readonly routes: SessionRoutes
  readonly proposals: Proposals
  readonly proposer: Proposer
  readonly calls: SetCalls
  readonly tasks: Tasks
  readonly rules: LeaderRules
  /**
   * Returns an object that outlives the term, such as what a follower observes for its next term.
   * `create` identifies it, and is called only once.
   */
  lasting<T>(create: (host: KernelHost) => T): T
}

/**
 * What the kernel's leader asks of the conversation. Unlike `ConversationRules`, it changes no row.
 */
export interface LeaderRules {
  /** Whether a request names a user or a conversation outside its caller's tenant. */
  isOutsideTenant(request: Packet): boolean
  /** The reason to refuse a request of a logic client that is confined to this prefix, if any. */
  confinedRefusal(request: Packet, prefix: string): ErrorCode | undefined
  /** Answers an APPEND with the result of its command. */
  settleAppend(caller: EndpointId, request: Packet<'APPEND'>, result: unknown): void
  /** The plan that prefetches the rows for applying and delivering a message. */
  planMessage(message: PlannedMessage, route: SessionRoute): ReadPlan
  /** The slots that have members of a group. */
  slotsOfGroup(group: SessionRef): readonly number[]
  /** Whether a user has too many conversations to be served without a complete sort index. */
  needsOrder(user: UserRef): boolean
  /** A recovery can lose the message that would have released an attachment. */
  readonly attachments: {
    /** Whether a row lists the attachments of a message. */
    isList(rowKey: string): boolean
    /** The key prefix of a session's lists, or undefined if it has none. */
    prefixOf(session: SessionRef): string | undefined
    /** The rows that make the entry points delete the attachments whose messages are gone. */
    orphaned(rowKeys: readonly string[]): { key: string; value: Buffer }[]
  }
  readonly bases: {
    /** The base for a copy that needs the messages from `from` on, or its next piece. */
    read(
      row: SessionRow,
      range: { readonly from: number; readonly staged?: BaseCursor | undefined },
      limitBytes: number
    ): Buffer | undefined
    /** Postpones the expiry of messages while another set reads the base in pieces. */
    hold(row: SessionRow): void
    /** The cursor that asks for the next piece; undefined unless the copy has some pieces. */
    cursorOf(copy: SessionRef): BaseCursor | undefined
    /** Whether this is one piece of a base, so that later messages may not be applicable yet. */
    isPiece(base: Buffer): boolean
    /** The first msgid after a base. */
    firstAfter(base: Buffer): number
  }
  /** Lets devices catch up with what changed in a slot before it arrived. */
  readonly arrivals: {
    begin(slot: number): void
    forget(slot: number): void
    /** Notes that this set's copy of a session is ahead of the one that arrives. */
    noteAhead(slot: number, session: string): void
  }
}

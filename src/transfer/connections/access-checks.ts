/*
 * A request is authorised when it is served, but a connection also receives data without asking:
 * presence, room messages and pushes. The set announces only some revocations, and an announcement
 * can be lost. So the gateway asks the set again, on a per-connection timer that no client packet
 * can postpone.
 */

import { type ErrorCode, RingsetError } from '@ringset/base'
import type { ClientLinks, RoleEnv } from '@ringset/protocol'
import { type PayloadOf, prices } from '@ringset/protocol/packets'
import { mayWatch, presenceQuestion } from '@ringset/protocol/server'
import type { Watches } from '../delivery/watches.ts'
import type { LogicCaller } from '../requests/logic-caller.ts'
import type { Connection } from './connection.ts'

/**
 * The check interval for guests. It is short, since no packet reports the loss of a shared group.
 */
const guestIntervalMs = 10_000
/**
 * The interval for other users, where checks only catch a lost EVICT or UNWATCH, or a new setting.
 */
const userIntervalMs = 300_000
/** A check that has not succeeded after this time is retried, and presence is hidden meanwhile. */
const retryMs = 10_000
/** The maximum pending checks. Excess checks fail, so an outage cannot fill the retry queue. */
const pendingMax = 1_000

interface AccessCheckPorts {
  readonly links: ClientLinks
  readonly caller: LogicCaller
  readonly watches: Watches
  close(connection: Connection, code: ErrorCode): void
}

/** Checks the connections of guests, and those with a subscription or an unconfirmed token. */
export class AccessChecks {
  readonly #env: RoleEnv
  readonly #ports: AccessCheckPorts
  #pending = 0

  constructor(env: RoleEnv, ports: AccessCheckPorts) {
    this.#env = env
    this.#ports = ports
  }

  /** Records that the set accepted the connection's token, which was issued at `issuedAtMs`. */
  confirm(connection: Connection, issuedAtMs: number): void {
    if (issuedAtMs !== connection.tokenIssuedAtMs) return
    connection.access = 'confirmed'
    const intervalMs = connection.isGuest ? guestIntervalMs : userIntervalMs
    connection.accessCheckAtMs = this.#env.nowMs() + intervalMs
  }

  /**
   * Schedules a check if the token is from another sign-in: only the set knows if it is revoked.
   */
  tokenRenewed(connection: Connection, issuedAtMs: number): void {
    if (issuedAtMs === connection.tokenIssuedAtMs) return
    connection.tokenIssuedAtMs = issuedAtMs
    if (connection.access !== 'confirmed') return
    connection.access = 'due'
    connection.accessCheckAtMs = this.#env.nowMs()
  }

  /** Starts a check if one is due, and advances `accessCheckAtMs`. */
  check(connection: Connection): void {
    const nowMs = this.#env.nowMs()
    if (nowMs < connection.accessCheckAtMs) return
    const { access, isGuest, watch, rooms, tokenIssuedAtMs } = connection
    // An empty subscription counts too, or a client could unsubscribe just before each check.
    if (access === 'confirmed' && !isGuest && !watch && !rooms) {
      this.confirm(connection, tokenIssuedAtMs)
      return
    }
    if (access === 'checking') this.#ports.watches.setHidden(connection, true)
    connection.access = 'checking'
    connection.accessCheckAtMs = nowMs + retryMs
    if (this.#pending < pendingMax) this.#start(connection)
  }

  #start(connection: Connection): void {
    const { watches } = this.#ports
    const { uid, watch, tokenIssuedAtMs: issuedAtMs } = connection
    const uids = watch?.contacts.map(user => user.uid) ?? []
    const finish = (permitted: readonly string[]): void => {
      for (const other of uids) if (!permitted.includes(other)) watches.drop(connection, other)
      watches.setHidden(connection, false)
      this.confirm(connection, issuedAtMs)
    }
    const groups = watches.permitted(connection, watch?.groups ?? [])
    this.#ask(
      connection,
      'CONTACTS',
      { uid, uids, issuedAtMs, groups },
      ({ contacts, excluded = [] }) => {
        for (const other of excluded) watches.block(connection, other)
        if (!connection.isGuest || contacts.length === 0) return finish(contacts)
        this.#ask(connection, 'GUEST_SCOPE', presenceQuestion(uid, contacts), scope =>
          finish(contacts.filter(other => mayWatch(scope, uid, other)))
        )
      }
    )
  }

  #ask<K extends 'CONTACTS' | 'GUEST_SCOPE'>(
    connection: Connection,
    kind: K,
    question: PayloadOf<K>,
    onAnswer: (answer: PayloadOf<`${K}_OK`>) => void
  ): void {
    const { caller, links, close } = this.#ports
    this.#pending++
    // Use half the retry interval, so that both of a check's requests time out before the check is
    // retried.
    caller.request(kind, question, retryMs / 2, (result, workBytes) => {
      this.#pending--
      links.charge(connection.uid, Math.max(workBytes, prices.request))
      if (connection.phase !== 'open') return
      if (!(result instanceof RingsetError)) onAnswer(result.payload as PayloadOf<`${K}_OK`>)
      else if (['BANNED', 'TOKEN_REVOKED', 'TOKEN_EXPIRED'].includes(result.code))
        close(connection, result.code)
    })
  }
}

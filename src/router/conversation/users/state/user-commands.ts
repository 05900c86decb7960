import { bool, id48, oneOf, struct, text, u8, uint, type ValueOf } from '@ringset/base/encoding'
import {
  allUserChanges,
  type DisconnectReason,
  name,
  route,
  signInIds,
  uid
} from '@ringset/protocol/packets'
import { credentialRefusal, isSignedOut } from '@ringset/routing-table/access'
import { withRevocationLog } from '#conversation/revocations/state/user-revocations.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { command, ownerCommand } from '#conversation/router-state.ts'
import { type AppliedEntry, commandError, namesIn, owned } from '#kernel/state/commands/command.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { isBan } from './access.ts'
import { accountIdOf } from './account-id.ts'
import { queueNotice } from './lock-out-commands.ts'

const registrationFields = { ...owned, uid, route, issuedAtMs: uint(), devicesMax: u8() }
const registration = struct(registrationFields)
const userChange = struct({ ...owned, uid, change: oneOf(allUserChanges), after: uint() })

/** The commands for the connections and the access of users. */
export const userCommands = {
  /** Stores a connection, and the sign-in to which it belongs. */
  register: ownerCommand({
    number: 120,
    isHousekeeping: true,
    names: namesIn.uid,
    layout: registration,
    apply: (state, fields, entry) => register(state, entry, fields)
  }),

  /** Like `register`, for a token that names an account. */
  registerAccount: ownerCommand({
    number: 124,
    isHousekeeping: true,
    names: namesIn.uid,
    layout: struct({ ...registrationFields, accountId: text(32) }),
    apply: (state, fields, entry) => register(state, entry, fields)
  }),

  /** Executes END_SIGN_INS. A retry has no effect. */
  endSignIns: ownerCommand({
    number: 121,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, ids: signInIds }),
    apply: (state, fields, entry) => endSignIns(state, entry, fields)
  }),

  /** Like `endSignIns`, but replays a sign-out with its original time after a restore. */
  endEarlierSignIns: ownerCommand({
    number: 123,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, ids: signInIds, beforeMs: uint() }),
    apply: (state, fields, entry) => endSignIns(state, entry, fields)
  }),

  unregister: ownerCommand({
    number: 3,
    isHousekeeping: true,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, route }),
    apply(state, { slot, uid, route }, entry) {
      state.listener.unregistered?.(route)
      reportPresence(state, entry, { slot, uid }, 'lost')
      const removed = state.presence.unregister(entry.rows, slot, uid, route)
      reportPresence(state, entry, { slot, uid }, 'closed')
      if (removed) state.listener.wasConnected?.(uid, entry.wallMs)
      return { removed }
    }
  }),

  expireTransfer: command({
    number: 4,
    isHousekeeping: true,
    layout: struct({ transferId: name, transferBootId: id48() }),
    apply: ({ transfers }, { transferId, transferBootId }, { rows }) => ({
      expired: transfers.expire(rows, transferId, transferBootId)
    })
  }),

  /** Closes all connections of a user, revokes tokens, or bans and unbans the user. */
  userChange: ownerCommand({
    number: 18,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: userChange,
    apply: (state, fields, entry) => changeUser(state, entry, fields)
  }),

  /**
   * Signs a user out, or bans the user. Also revokes the tokens of open connections, even if their
   * issuer's clock was ahead.
   */
  revokeUser: ownerCommand({
    number: 180,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: userChange,
    apply(state, fields, entry) {
      const { slot, uid } = fields
      const signIns = () =>
        state.presence.routes(entry.rows, slot, uid).map(({ signInId }) => signInId)
      const before = signIns()
      const answer = changeUser(state, entry, fields)
      // A retry closes no connection.
      if (signIns().length < before.length) {
        withRevocationLog(state, entry, fields, () =>
          state.access.endSignIns(entry.rows, slot, uid, before)
        )
      }
      return answer
    }
  }),

  visibility: ownerCommand({
    number: 21,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, visible: bool(), changes: uint() }),
    apply: ({ access }, { slot, uid, visible, changes }, { rows }) =>
      access.setVisibility(rows, slot, uid, { visible, changes })
  })
}

function register(
  state: RouterState,
  entry: AppliedEntry,
  fields: ValueOf<typeof registration> & { readonly accountId?: string }
): object {
  const { access, presence, listener } = state
  const { rows } = entry
  const { slot, uid, issuedAtMs, devicesMax } = fields
  const refusal = credentialRefusal(fields, undefined, {
    ...access.of(rows, slot, uid, entry.wallMs),
    accountId:
      fields.accountId === undefined
        ? undefined
        : accountIdOf(state.records, rows, { slot, owner: uid })
  })
  if (refusal !== undefined) return commandError(refusal)
  reportPresence(state, entry, fields, 'lost')
  const route = { ...fields.route, signInId: issuedAtMs }
  const result = presence.register(rows, slot, uid, route, devicesMax)
  reportPresence(state, entry, fields, 'replaced')
  if (!('replaced' in result)) return result
  listener.registered?.(route, result.replaced)
  listener.wasConnected?.(uid, entry.wallMs)
  state.hooks.connected?.(entry, { slot, uid })
  return result
}

function endSignIns(
  state: RouterState,
  entry: AppliedEntry,
  { slot, uid, ids, beforeMs }: { slot: number; uid: string; ids: number[]; beforeMs?: number }
): { connections: number } {
  const { access, presence, listener } = state
  const { rows } = entry
  withRevocationLog(state, entry, { slot, uid }, () =>
    access.endSignIns(rows, slot, uid, ids, beforeMs)
  )
  const after = access.of(rows, slot, uid, entry.wallMs)
  const ended = presence
    .routes(rows, slot, uid)
    .filter(({ signInId }) => signInId && isSignedOut(after, signInId))
  reportPresence(state, entry, { slot, uid }, 'lost')
  for (const route of ended) presence.unregister(rows, slot, uid, route)
  listener.ended?.(ended, 'signed-out')
  reportPresence(state, entry, { slot, uid }, 'signed-out')
  return { connections: ended.length }
}

function changeUser(
  state: RouterState,
  entry: AppliedEntry,
  fields: ValueOf<typeof userChange>
): object {
  const { slot, uid, change, after } = fields
  const { rows, wallMs } = entry
  const reason = isBan(change) ? 'banned' : change === 'kick' ? 'kicked' : 'signed-out'
  const wasBanned = state.access.bannedSinceMs(rows, slot, uid) > 0
  const answer = withRevocationLog(state, entry, fields, () =>
    state.access.change(rows, slot, uid, { change, after, wallMs }, () =>
      disconnect(state, entry, { slot, uid }, reason)
    )
  )
  if (wasBanned !== state.access.bannedSinceMs(rows, slot, uid) > 0)
    queueNotice(state, entry, fields)
  return typeof answer === 'string' ? commandError(answer) : answer
}

/** Closes all of a user's connections and returns how many there were. */
export function disconnect(
  state: RouterState,
  entry: AppliedEntry,
  user: { readonly slot: number; readonly uid: string },
  reason: 'banned' | 'kicked' | 'signed-out' | 'role-changed'
): number {
  const ended = state.presence.clear(entry.rows, user.slot, user.uid)
  state.listener.ended?.(ended, reason)
  reportPresence(state, entry, user, reason === 'role-changed' ? 'kicked' : reason)
  return ended.length
}

/** Reports that a user's connections may have changed. */
function reportPresence(
  { hooks, presence }: RouterState,
  entry: AppliedEntry,
  user: UserRef,
  reason: DisconnectReason
): void {
  hooks.connectionsChanged?.(entry, user, presence.routes(entry.rows, user.slot, user.uid), reason)
}

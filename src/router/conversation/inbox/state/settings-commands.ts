import { bool, optional, record, struct, u16, uint, type ValueOf } from '@ringset/base/encoding'
import { p2pSession } from '@ringset/protocol'
import {
  type ConversationPatch,
  firstMessage,
  groupAdds,
  notifyLevel,
  session,
  storedPatchFields,
  uid
} from '@ringset/protocol/packets'
import { granted, revoked } from '@ringset/protocol/records'
import type { RouterState } from '#conversation/router-state.ts'
import { ownerCommand } from '#conversation/router-state.ts'
import { type AppliedEntry, commandError, namesIn, owned } from '#kernel/state/commands/command.ts'
import { restrictionOwner } from '#kernel/state/rows/row-owners.ts'

const done = { done: true }

/**
 * The fields of a settings change. `slot` is the user's slot. The leader has already clamped
 * `clearedTo` to an existing message.
 */
const changeFields = {
  ...owned,
  homeSlot: u16(),
  uid,
  session,
  version: uint(),
  patch: record(storedPatchFields)
}
const settingsChange = struct(changeFields)

const privacyFields = {
  ...owned,
  uid,
  version: uint(),
  firstMessage: optional(firstMessage),
  groupAdds: optional(groupAdds)
}

function changeSettings(
  state: RouterState,
  entry: AppliedEntry,
  change: ValueOf<typeof settingsChange> & { readonly patch: ConversationPatch },
  hasTask: boolean
): object {
  const { slot, homeSlot, uid, session } = change
  const { rows } = entry
  const wasBlocked = state.settings.of(rows, change, session)?.blocked ?? false
  const era = state.eras.get(rows, slot)
  const outcome = state.settings.change(rows, { slot, uid }, session, change, era)
  if (outcome === 'full') return commandError('TOO_MANY_SETTINGS')
  if (outcome === 'stale') return done
  const { blocked = wasBlocked } = change.patch
  if (blocked !== wasBlocked) {
    const users = { name: uid, subject: restrictionOwner(session, uid) }
    state.revocations.add(entry, slot, {
      kind: 'block',
      ...users,
      ...(blocked ? revoked : granted)
    })
  }
  if (hasTask) state.settings.tasks.set(rows, change, true)
  state.ownChanged(state.sessions.get(rows, homeSlot, session), uid)
  return done
}

function settingsCommand(number: number, hasTask: boolean) {
  return ownerCommand({
    number,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: settingsChange,
    apply: (state, change, entry) => changeSettings(state, entry, change, hasTask)
  })
}

/** The commands for user settings: see docs/reference/rules.md. */
export const settingsCommands = {
  settings: settingsCommand(56, false),

  /**
   * Like `settings`, for a block or a clear. It also stores a task, because another slot needs the
   * change too.
   */
  settingsWithTask: settingsCommand(143, true),

  /** Like `settings`, but it also sets a notification level that `muted` cannot express. */
  settingsWithLevel: ownerCommand({
    number: 210,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...changeFields, notify: notifyLevel, hasTask: bool() }),
    apply: (state, { notify, hasTask, ...change }, entry) =>
      changeSettings(state, entry, { ...change, patch: { ...change.patch, notify } }, hasTask)
  }),

  /** Completes a task once the other slot has received this version of the settings. */
  endRestrictionTask: ownerCommand({
    number: 144,
    isHousekeeping: true,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, session, version: uint() }),
    apply({ settings }, task, { rows }) {
      const version = settings.of(rows, task, task.session)?.version ?? 0
      if (version === task.version) settings.tasks.set(rows, task, false)
      return done
    }
  }),

  /** Adds `count` conversations to the stored order of a user. */
  buildOrder: ownerCommand({
    number: 190,
    isHousekeeping: true,
    names: namesIn.uid,
    layout: struct({ ...owned, uid, count: uint() }),
    apply({ orders }, { slot, uid, count }, entry) {
      orders.build(entry, { slot, uid }, count)
      return done
    }
  }),

  privacy: ownerCommand({
    number: 57,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct(privacyFields),
    apply({ settings }, change, { rows, wallMs }) {
      settings.changePrivacy(rows, change.slot, change, wallMs)
      return done
    }
  }),

  /**
   * Changes the privacy settings together with the user's notification level. Devices learn of the
   * change through the state of the user's own session, whose home is `homeSlot`.
   */
  privacyWithLevel: ownerCommand({
    number: 211,
    isHousekeeping: false,
    names: namesIn.uid,
    layout: struct({ ...privacyFields, homeSlot: u16(), notify: notifyLevel }),
    apply(state, change, { rows, wallMs }) {
      const { settings, eras, sessions } = state
      const { slot, homeSlot, uid, notify } = change
      if (change.version !== settings.privacy(rows, change).version) return done
      settings.changePrivacy(rows, slot, change, wallMs)
      settings.setUserLevel(rows, change, notify, eras.get(rows, slot))
      state.ownChanged(sessions.get(rows, homeSlot, p2pSession(uid, uid)), uid)
      return done
    }
  }),

  /** Stores a user's restriction in the other member's slot, or in the group's home slot. */
  restrict: ownerCommand({
    number: 58,
    isHousekeeping: false,
    names: ({ session, uid }) => [restrictionOwner(session, uid)],
    layout: struct({ ...owned, uid, session, version: uint(), blocked: bool(), clearedTo: uint() }),
    apply({ settings }, change, { rows }) {
      settings.restrict(rows, change.slot, change)
      return done
    }
  })
}

import { bool, optional, struct, u16, uint } from '../../../../base/fields.ts'
import {
  conversationPatch,
  firstMessage,
  groupAdds
} from '../../../../protocol/packets/conversation-layouts.ts'
import { session, uid } from '../../../../protocol/packets/layouts.ts'
import { commandError, owned, ownerCommand } from './command.ts'

const done = { done: true }

/** `slot`: of the user. The leader has lowered `clearedTo` to a message that exists. */
function settingsCommand(number: number, hasTask: boolean) {
  return ownerCommand({
    number,
    layout: struct({
      ...owned,
      homeSlot: u16(),
      uid,
      session,
      version: uint(),
      patch: conversationPatch
    }),
    apply(state, change, { rows }) {
      const { slot, homeSlot, uid, session } = change
      const era = state.eras.get(rows, slot)
      const outcome = state.settings.change(rows, { slot, uid }, session, change, era)
      if (outcome === 'full') return commandError('TOO_MANY_SETTINGS')
      if (outcome === 'stale') return done
      if (hasTask) state.settings.tasks.set(rows, change, true)
      state.ownChanged(state.sessions.get(rows, homeSlot, session), uid)
      return done
    }
  })
}

/** The commands for the settings of users: see docs/reference/rules.md. */
export const settingsCommands = {
  settings: settingsCommand(56, false),

  /** A block or a clear, which another slot needs too. */
  settingsWithTask: settingsCommand(143, true),

  /** The other slot has the settings of this version. */
  endRestrictionTask: ownerCommand({
    number: 144,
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
    layout: struct({ ...owned, uid, count: uint() }),
    apply({ orders }, { slot, uid, count }, entry) {
      orders.build(entry, { slot, uid }, count)
      return done
    }
  }),

  privacy: ownerCommand({
    number: 57,
    layout: struct({
      ...owned,
      uid,
      version: uint(),
      firstMessage: optional(firstMessage),
      groupAdds: optional(groupAdds)
    }),
    apply({ settings }, change, { rows, wallMs }) {
      settings.changePrivacy(rows, change.slot, change, wallMs)
      return done
    }
  }),

  /** `slot`: of the other member, or the home of the group. */
  restrict: ownerCommand({
    number: 58,
    layout: struct({ ...owned, uid, session, version: uint(), blocked: bool(), clearedTo: uint() }),
    apply({ settings }, change, { rows }) {
      settings.restrict(rows, change.slot, change)
      return done
    }
  })
}

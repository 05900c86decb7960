import type { groupsSubject } from '#conversation/groups/groups.ts'
import type { MachineListener, RouterState } from '#conversation/router-state.ts'
import type { syncSubject } from '#conversation/sync/sync.ts'
import type { SharesOf, SubjectTerm } from '#conversation/term.ts'
import type { Leader, RouterModule } from '#kernel/module.ts'
import { InboxCache } from './leader/inbox-cache.ts'
import { OrderBuilder } from './leader/order-builder.ts'
import { OrderCache } from './leader/order-cache.ts'
import { relist } from './leader/relisting.ts'
import { sendRestrictions } from './leader/restriction-sender.ts'
import { settingsCommands } from './state/settings-commands.ts'

type Ports = SubjectTerm<SharesOf<typeof groupsSubject> & SharesOf<typeof syncSubject>>

/** Each user's list of conversations, and the user's settings for them. */
export const inboxSubject = {
  commands: settingsCommands,

  leader(term: Ports) {
    const orderBuilder = new OrderBuilder(term)
    const orders = new OrderCache(term, term.changes, term.leftGroups)
    return {
      shares: { orderBuilder, orders, inboxes: new InboxCache(term, orders) },
      tasks: [orderBuilder, { run: () => sendRestrictions(term) }, { run: () => relist(term) }],
      on: term.isLeading ? { indexed: (slot, uid) => orderBuilder.examine({ slot, uid }) } : {}
    } satisfies Leader<MachineListener>
  }
} satisfies RouterModule<RouterState, Ports>

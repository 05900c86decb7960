import {
  added,
  bool,
  id48,
  list,
  optional,
  record,
  struct,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import {
  conversationLimits,
  conversationPatch,
  emoji,
  firstMessage,
  groupAdds,
  notifyLevel,
  privacy
} from './conversation-layouts.ts'
import { kind, request } from './kind.ts'
import { historyPage, message, readState, session, uid } from './layouts.ts'

const fromLogics = { clients: false, gateways: false, users: false, waits: true } as const
const fromUsers = { clients: true, gateways: true, users: true, waits: true } as const

const empty = struct({})
const users = list(uid, 1_000)
const addedUsers = added(optional(users), undefined)

/**
 * A thread as one member sees it. `latest` and `atMs` are the msgid and time of the newest reply on
 * the routers, or 0 if there is none. `unread` and `mentions` are 0 unless the member follows the
 * thread. `broadcasts` and `broadcastMentions` say how many of those are also counted in the main
 * timeline. For `version`, see THREAD_MARK.
 */
export const threadState = record(
  {
    session,
    root: uint(),
    latest: uint(),
    atMs: uint(),
    readTo: uint(),
    unread: uint(),
    mentions: uint(),
    following: bool(),
    version: uint(),
    broadcasts: added(uint(), 0),
    broadcastMentions: added(uint(), 0)
  },
  'threadState'
)
export type ThreadState = ValueOf<typeof threadState>

/** Requests about amendments, settings and privacy: see docs/reference/rules.md. */
export const conversationKinds = {
  /**
   * Changes the user's own settings for a conversation. Has no effect if `version` is not the
   * current one, so that a delayed duplicate cannot undo a later change. The response contains the
   * resulting state. Logic clients may not send it, because a logic sends RESTRICT afterwards.
   */
  ...request(
    'SETTINGS',
    160,
    struct({ uid, session, version: uint(), patch: conversationPatch }),
    readState,
    { ...fromUsers, clients: false, effect: 'data', routing: 'user', spansSets: true }
  ),
  /**
   * Reads the privacy settings, and updates any that are specified. `version` works as in SETTINGS.
   */
  ...request(
    'PRIVACY',
    162,
    struct({
      uid,
      version: uint(),
      firstMessage: optional(firstMessage),
      groupAdds: optional(groupAdds),
      notify: added(optional(notifyLevel), undefined)
    }),
    privacy,
    {
      ...fromUsers,
      effect: ({ firstMessage, groupAdds, notify }) =>
        (firstMessage ?? groupAdds ?? notify) === undefined ? 'none' : 'data',
      routing: 'user'
    }
  ),
  /**
   * Lists the pinned messages as of msgid `asOf`, in ascending order. `messages` contains as many
   * as fit in a page.
   */
  ...request(
    'PINS',
    164,
    struct({ uid, session }),
    struct({
      asOf: uint(),
      msgids: list(uint(), conversationLimits.pins),
      messages: list(message, conversationLimits.pins)
    }),
    { ...fromUsers, effect: 'none', routing: 'memberOrVisitor' }
  ),
  /** Lists the users who reacted to a message with the given emoji, earliest first. */
  ...request(
    'REACTIONS',
    166,
    struct({ uid, session, msgid: uint(), emoji }),
    struct({ uids: list(uid, conversationLimits.reactions) }),
    { ...fromUsers, effect: 'none', routing: 'memberOrVisitor' }
  ),
  /**
   * Returns a thread's root and replies in ascending order. The page starts at `msgid` or, with
   * `backward`, ends just before it. A page that also covers later msgids of the group ends with a
   * placeholder.
   */
  ...request(
    'THREAD',
    122,
    struct({ uid, session, root: uint(), msgid: uint(), backward: bool(), limit: uint() }),
    struct({ page: historyPage, hasOlder: bool(), state: threadState }),
    { ...fromUsers, effect: 'none', routing: 'memberOrVisitor' }
  ),
  /** Advances a thread's read cursor. Changing `following` requires the current `version`. */
  ...request(
    'THREAD_MARK',
    124,
    struct({
      uid,
      session,
      root: uint(),
      readTo: uint(),
      version: uint(),
      following: optional(bool())
    }),
    threadState,
    { ...fromUsers, effect: 'data', routing: 'user' }
  ),
  /**
   * Lists the threads that the user follows in a session, or in all sessions if `session` is empty.
   * `examined` is the number of sessions scanned, which is charged to the user's budget.
   */
  ...request(
    'THREADS',
    126,
    struct({ uid, session }),
    struct({
      threads: list(threadState, conversationLimits.listedThreads),
      examined: uint()
    }),
    { ...fromUsers, effect: 'none', routing: 'user' }
  ),
  /**
   * Lists the messages that mention the user, newest first. `next` is the `skip` value for the next
   * page, or 0 on the last page.
   */
  ...request(
    'MENTIONS',
    176,
    struct({ uid, skip: uint() }),
    struct({ results: list(record({ session, message }), 100), next: uint() }),
    { ...fromUsers, effect: 'none', routing: 'user' }
  ),
  /**
   * Copies `uid`'s settings to the slot that needs them: the other member's slot, or the group's
   * home slot.
   */
  ...request(
    'RESTRICT',
    168,
    struct({ uid, session, version: uint(), blocked: bool(), clearedTo: uint() }),
    empty,
    { ...fromLogics, effect: 'data', routing: 'explicit' }
  ),
  /**
   * Counts one new conversation or group against the user's hourly limit, or refuses it. If
   * `newPeers` is present, it atomically counts one conversation for each listed user instead. Like
   * SEQUENCE, it counts as having no effect.
   */
  ...request('QUOTA', 170, struct({ uid, session, newPeers: addedUsers }), empty, {
    ...fromLogics,
    effect: 'none',
    routing: 'user'
  }),
  /**
   * Checks whether `by` may add `uids`, which belong to one set, to a group. The response lists the
   * users whose settings forbid it (`refused`), who have no conversation with `by` (`newPeers`),
   * and who have no profile (`unknown`). The last two are empty if their checks are disabled.
   * With `isCall`, it checks instead whether `by` may ring them.
   */
  ...request(
    'MAY_ADD',
    172,
    struct({ by: uid, uids: users, isCall: optional(bool()) }),
    struct({ refused: users, newPeers: addedUsers, unknown: addedUsers }),
    { ...fromLogics, effect: 'none', routing: 'explicit' }
  ),
  /**
   * Router → gateway: `uid` has blocked the user of these connections, which must not see the
   * presence of `uid` any more. With `isLifted`, that block has ended.
   */
  UNWATCH: kind(
    174,
    struct({
      transferBootId: id48(),
      connIds: list(uint(), 1_000),
      uid,
      isLifted: added(optional(bool()), undefined)
    })
  )
} as const

import {
  added,
  bool,
  list,
  optional,
  record,
  struct,
  text,
  u16,
  uint,
  uintTo
} from '#base/fields.ts'
import { privacy } from './conversation-layouts.ts'
import { groupRole } from './group-layouts.ts'
import { request } from './kind.ts'
import { hardLimits, message, name, readState, session, uid } from './layouts.ts'
import { roomMessage } from './room-kinds.ts'

/** Limits on a search: see docs/reference/limits.md. */
export const searchLimits = {
  queryBytes: 256,
  /** Maximum messages per response. */
  results: 100,
  /** Maximum open groups per request. */
  openGroups: 100,
  /** Only this many leading UTF-16 code units of a text are searched. */
  textLength: 16_384
} as const

/** Users or groups in one NAMES. */
export const namesPage = 100

/** The router also scans its next slots, and answers with `scanned`: see `EmptySlots`. */
const scansAhead = added(optional(bool()), undefined)
const scanned = optional(list(record({ slot: u16(), isEmpty: bool() }), 0xffff))

/** Conversations in one USER_DATA. */
export const userDataPage = 100

const fromBackEnds = { clients: true, gateways: false, users: false, waits: true } as const
const fromUsers = { ...fromBackEnds, gateways: true, users: true } as const

/** A search cursor made of a time, a msgid and a session. */
const place = text(hardLimits.sessionBytes + 40)
const rowKey = text(hardLimits.rowKeyBytes)

/**
 * `conversations`: how many of them are done. `finishedAtMs`: when the last erasure finished; 0 for
 * none. `isPartial`: the rooms of a set that was down are left.
 */
const erasure = record({
  isRunning: bool(),
  conversations: uint(),
  finishedAtMs: uint(),
  isPartial: bool()
})

/** Requests that find, export and erase a user's data: see docs/operate/user-data.md. */
export const userDataKinds = {
  /**
   * The messages that the user may read and that contain all words, the newest first. `session`:
   * empty for all. `after`, `next`: as in CONVERSATIONS; a response may have `next` and no message.
   * `prefix`: only the conversations whose group, or both users, have it. `from`: only this sender.
   * With it or with `hasFiles`, `words` may be empty. `isPartial`: the archive was not searched.
   * `costBytes`: as in SYNC.
   */
  ...request(
    'SEARCH',
    246,
    struct({
      uid,
      words: text(searchLimits.queryBytes),
      session,
      limit: uintTo(searchLimits.results),
      after: place,
      prefix: optional(name),
      from: added(optional(uid), undefined),
      hasFiles: added(optional(bool()), undefined)
    }),
    struct({
      results: list(record({ session, message }), searchLimits.results),
      next: place,
      isPartial: bool(),
      costBytes: uint()
    }),
    fromUsers
  ),
  /**
   * Like SEARCH, over the listed groups that are homed in one set and whose history the user could
   * read by joining. `others`: the groups of other sets.
   */
  ...request(
    'SEARCH_OPEN',
    178,
    struct({
      uid,
      words: text(searchLimits.queryBytes),
      sessions: list(session, searchLimits.openGroups),
      limit: uintTo(searchLimits.results),
      after: place,
      from: optional(uid),
      hasFiles: optional(bool())
    }),
    struct({
      results: list(record({ session, message }), searchLimits.results),
      next: place,
      isPartial: bool(),
      costBytes: uint(),
      others: list(session, searchLimits.openGroups)
    }),
    fromUsers
  ),
  /**
   * The settings of a user, and a page of the groups or of the other conversations, in an order
   * that never changes. `role`: in a group, while the user is a member.
   */
  ...request(
    'USER_DATA',
    248,
    struct({ uid, groups: bool(), skip: uint(), limit: uintTo(userDataPage) }),
    struct({
      privacy,
      visible: bool(),
      erasure,
      conversations: list(
        record({ session, state: optional(readState), role: optional(groupRole) }),
        userDataPage
      )
    }),
    fromBackEnds
  ),
  /**
   * Without a session: bans the user and begins the erasure. `from` is then `after` of USER_CHANGE.
   * With one, from the user's set to the home: erases the user's messages from this msgid on, in
   * the routers or in the archive. `next`: where to continue; 0 at the end.
   */
  ...request(
    'ERASE',
    250,
    struct({ uid, session, from: uint(), inArchive: bool() }),
    struct({ next: uint(), latest: uint() }),
    fromBackEnds
  ),
  /** Finds or erases the messages of a user that the rooms of a slot keep. */
  ...request(
    'USER_ROOMS',
    252,
    struct({ uid, slot: u16(), after: rowKey, erases: bool(), scansAhead }),
    struct({
      messages: list(record({ room: name, message: roomMessage }), hardLimits.listItems),
      next: rowKey,
      scanned
    }),
    fromBackEnds
  ),
  /** A page of the users or the groups of a slot. `next`: empty at the end. */
  ...request(
    'NAMES',
    244,
    struct({ slot: u16(), groups: bool(), after: rowKey, scansAhead }),
    struct({ names: list(uid, namesPage), next: rowKey, scanned }),
    { ...fromBackEnds, clients: false }
  )
} as const

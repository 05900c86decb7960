import {
  added,
  bool,
  list,
  oneOf,
  optional,
  record,
  struct,
  text,
  u16,
  uint,
  uintTo
} from '@ringset/base/encoding'
import { privacy } from './conversation-layouts.ts'
import { groupRole } from './group-layouts.ts'
import { request } from './kind.ts'
import { hardLimits, message, name, readState, session, uid } from './layouts.ts'
import { roomMessage } from './room-kinds.ts'

/** Limits on a search. */
export const searchLimits = {
  /** @limit Messages: size of a search query (bytes) → `INVALID_ARGUMENT` */
  queryBytes: 256,
  /**
   * Maximum messages per response.
   * @limit Messages: results in one response → the response includes `next`
   */
  results: 100,
  /** Maximum open groups per request. */
  openGroups: 100,
  /**
   * Only this many leading UTF-16 code units of a text are searched.
   * @limit Messages: characters of a text that are searched → later words are not found
   */
  textLength: 16_384
} as const

/** Maximum users or groups per NAMES response. */
export const namesPage = 100

/** If true, the router also scans its next slots, and returns `scanned`: see `EmptySlots`. */
const scansAhead = added(optional(bool()), undefined)
const scanned = optional(list(record({ slot: u16(), isEmpty: bool() }), 0xffff))

/** Maximum conversations per USER_DATA response. */
export const userDataPage = 100

const fromBackEnds = { clients: true, gateways: false, users: false, waits: true } as const
const fromUsers = { ...fromBackEnds, gateways: true, users: true } as const

/** A search cursor made of a time, a msgid and a session. */
const place = text(hardLimits.sessionBytes + 40)
const rowKey = text(hardLimits.rowKeyBytes)

/**
 * An erasure's progress. `conversations` counts those already processed. `finishedAtMs` is when the
 * last erasure finished, or 0. `isPartial` is true if rooms were skipped because their set was
 * down.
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
   * Finds the messages that contain all `words` and that the user may read, newest first. An empty
   * `session` searches all conversations. `prefix` limits the search to conversations whose group,
   * or both users, have that prefix. `from` limits it to one sender. `words` may be empty if `from`
   * or `hasFiles` is set.
   *
   * Paginated like CONVERSATIONS, and an empty page may still have a `next`. `isPartial` is true if
   * the archive was not searched, or another set's newest messages may be missing. For
   * `costBytes`, see SYNC; a user gets 0.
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
    { ...fromUsers, effect: 'none', routing: 'user' }
  ),
  /**
   * Like SEARCH, over the listed groups that are homed in one set and whose history the user could
   * read by joining. `others` lists the groups that are homed in other sets.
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
      hasFiles: optional(bool()),
      /** Refuses a group as HISTORY_READ would, instead of skipping it. */
      isRequired: added(optional(bool()), undefined)
    }),
    struct({
      results: list(record({ session, message }), searchLimits.results),
      next: place,
      isPartial: bool(),
      costBytes: uint(),
      others: list(session, searchLimits.openGroups)
    }),
    { ...fromUsers, effect: 'none', routing: 'firstSession' }
  ),
  /**
   * Returns a user's settings, and a page of either groups or other conversations, in a stable
   * order. `role` is set for groups that the user is currently a member of.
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
    { ...fromBackEnds, effect: 'none', routing: 'user' }
  ),
  /**
   * Without a session, bans the user and starts the erasure. `from` then works like `after` in
   * USER_CHANGE.
   *
   * With a session, it is sent by the user's set to the session's home, and erases the user's
   * messages starting at msgid `from`, in the routers or the archive. `next` is the msgid to
   * continue from, or 0 when done.
   */
  ...request(
    'ERASE',
    250,
    struct({ uid, session, from: uint(), inArchive: bool() }),
    struct({ next: uint(), latest: uint() }),
    { ...fromBackEnds, effect: 'data', routing: 'explicit' }
  ),
  /** Finds or erases a user's messages in a slot's rooms. */
  ...request(
    'USER_ROOMS',
    252,
    struct({ uid, slot: u16(), after: rowKey, erases: bool(), scansAhead }),
    struct({
      messages: list(record({ room: name, message: roomMessage }), hardLimits.listItems),
      next: rowKey,
      scanned
    }),
    { ...fromBackEnds, effect: 'none', routing: 'explicit' }
  ),
  /**
   * Lists a page of a slot's users or groups. `next` is empty on the last page. With `prefix`, it
   * reads only the rows of such names. `of` asks instead for all users who own any data, even if
   * they are retired, or for the rooms that have settings.
   */
  ...request(
    'NAMES',
    244,
    struct({
      slot: u16(),
      groups: bool(),
      after: rowKey,
      scansAhead,
      prefix: added(optional(uid), undefined),
      of: added(optional(oneOf(['owners', 'rooms'])), undefined)
    }),
    struct({ names: list(uid, namesPage), next: rowKey, scanned }),
    { ...fromBackEnds, clients: false, effect: 'none', routing: 'explicit' }
  )
} as const

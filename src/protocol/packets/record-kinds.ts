import {
  added,
  blob,
  bool,
  id48,
  list,
  optional,
  record,
  struct,
  text,
  uint,
  uintTo,
  type ValueOf
} from '@ringset/base/encoding'
import { request } from './kind.ts'
import { hardLimits, message, session } from './layouts.ts'

/** Limits on records. */
export const recordLimits = {
  /** Size of a record owner. At the limit: `INVALID_ARGUMENT`. */
  ownerBytes: 256,
  /** Maximum key size, including the collection name, after escaping by `recordKey`. */
  keyBytes: 1_024,
  /** Size of a record value. At the limit: `INVALID_ARGUMENT`. */
  valueBytes: 4_096,
  /** The default quota of records per user and collection. */
  ofUser: 10_000,
  /** Maximum changes per write. */
  changes: 64,
  /** Maximum records per response. */
  page: 200
} as const

/** `user` records are deleted when the user who owns them is erased. `shared` records are not. */
export type RecordScope = 'user' | 'shared'

/** The common prefix of all keys in a scope. */
export const scopePrefix = (scope: RecordScope): string => `${scope[0]}/`

/**
 * The key of a record in packets and rows. It contains only printable ASCII, so that all stores
 * sort it the same way. A prefix of `key` gives a prefix of the result.
 */
export function recordKey(scope: RecordScope, collection: string, key: string): string {
  const escaped = key
    .toWellFormed()
    .replace(/[^ -}]/gu, char => `~${char.codePointAt(0)!.toString(36).padStart(4, '0')}`)
  return `${scopePrefix(scope)}${collection}/${escaped}`
}

/** The inverse of `recordKey`: returns the collection and the unescaped key. */
export function parseRecordKey(stored: string): { collection: string; key: string } {
  const at = stored.indexOf('/', 2)
  const key = stored.slice(at + 1).replace(/~(.{4})/g, (escaped, digits) => {
    const codePoint = Number.parseInt(digits, 36)
    return codePoint >= 0 && codePoint <= 0x10ffff ? String.fromCodePoint(codePoint) : escaped
  })
  return { collection: stored.slice(2, at), key }
}

/** Whether a record can be looked up within its set without knowing its owner: see RECORDS_FIND. */
export const isLocalKey = (stored: string): boolean => stored.startsWith('local-', 2)

/** The task that a finished erasure leaves for the entry points. Its owner is the user. */
export const erasureTask = 'erasure'

export const recordOwner = text(recordLimits.ownerBytes)
const key = text(recordLimits.keyBytes)
const limit = uintTo(recordLimits.page)

/**
 * `dueAtMs` is a wall-clock time, or 0 for never. A due record is deleted; if it `isTask`, an entry
 * point first runs the handler of its collection.
 */
const content = { value: blob(recordLimits.valueBytes), dueAtMs: uint(), isTask: bool() }
export const recordContent = struct(content)
export type RecordContent = ValueOf<typeof recordContent>

/** A stored record. `version` changes with each write, but versions are not ordered. */
const stored = record({ owner: recordOwner, key, version: id48(), ...content })
export type StoredRecord = ValueOf<typeof stored>

/**
 * `version` is the expected version: 0 if the record must not exist, or absent to skip the check.
 * Omit `content` to delete the record.
 */
const change = record({ key, version: optional(id48()), content: optional(record(content)) })
export type RecordChange = ValueOf<typeof change>

/** The fields of a write. `id` is random, and becomes the version of the written records. */
export const recordWrite = {
  owner: recordOwner,
  id: id48(),
  changes: list(change, recordLimits.changes)
}

export const importedBatch = {
  session,
  latest: uint(),
  messages: list(message, hardLimits.listItems),
  id: recordWrite.id,
  changes: recordWrite.changes
}

const records = list(stored, recordLimits.page)
const fromServices = { clients: true, gateways: false, users: false, waits: true } as const

/** The key-value store used by services: see docs/internals/records.md. */
export const recordKinds = {
  /**
   * If `limit` is 0, reads the record with exactly this key. Otherwise lists the records with the
   * prefix `key` that sort after `after`, in ascending order. `more` is true if more may follow.
   */
  ...request(
    'RECORDS_READ',
    138,
    struct({ owner: recordOwner, key, after: key, limit }),
    struct({ records, more: bool() }),
    { ...fromServices, effect: 'none', routing: 'explicit' }
  ),
  /**
   * Lists records like RECORDS_READ, but across all owners in a set. Works only for keys that
   * satisfy `isLocalKey`. Pass `next` as `after` to continue; it is empty on the last page.
   */
  ...request(
    'RECORDS_FIND',
    236,
    struct({ key, after: key, limit }),
    struct({ records, next: key }),
    { ...fromServices, clients: false, effect: 'none', routing: 'explicit' }
  ),
  /**
   * Applies all changes atomically, or none if any version check fails. `isHousekeeping` marks a
   * write that no user requested.
   */
  ...request(
    'RECORDS_WRITE',
    140,
    struct({ ...recordWrite, isHousekeeping: added(optional(bool()), undefined) }),
    struct({ isApplied: bool() }),
    { ...fromServices, effect: 'records', routing: 'explicit' }
  ),
  /**
   * Scans the next batch of a set's records, and returns those with the prefix `key`, whatever
   * their owner. It uses no index, so it suits only rare checks. Paginated like RECORDS_DUE.
   */
  ...request(
    'RECORDS_SCAN',
    234,
    struct({ key, after: text(hardLimits.rowKeyBytes) }),
    struct({ records, next: text(hardLimits.rowKeyBytes) }),
    { ...fromServices, clients: false, effect: 'none', routing: 'explicit' }
  ),
  /**
   * Lists a set's due records, earliest first. `wallMs` is the caller's clock. Pass `next` as
   * `after` to continue; it is empty on the last page.
   */
  ...request(
    'RECORDS_DUE',
    142,
    struct({ after: text(hardLimits.rowKeyBytes), wallMs: added(optional(uint()), undefined) }),
    struct({ records, next: text(hardLimits.rowKeyBytes) }),
    { ...fromServices, clients: false, effect: 'data', routing: 'explicit' }
  ),
  /**
   * Stores messages with their original timestamps, and writes records of the session's routing
   * key, atomically. Nothing happens unless the messages come directly after `latest` and the
   * records match their expected versions. A `refused` message is stored as a placeholder or, if it
   * is a reply, outside its thread.
   */
  ...request(
    'IMPORT',
    198,
    struct(importedBatch),
    struct({
      isApplied: bool(),
      latest: uint(),
      refused: list(record({ msgid: uint(), code: text(64) }), hardLimits.listItems)
    }),
    {
      clients: false,
      gateways: false,
      users: false,
      waits: true,
      effect: 'data',
      routing: 'session'
    }
  )
} as const

import {
  added,
  ByteReader,
  oneOf,
  optional,
  record,
  struct,
  uint,
  uintTo,
  type ValueOf
} from '@ringset/base/encoding'
import { kind, request } from './kind.ts'
import { type Message, session, uid } from './layouts.ts'
import { messageKinds } from './message-header.ts'

/** Limits on a retention policy. */
export const retentionLimits = {
  /** @limit Messages: minimum `maxAgeMs` of a conversation (ms) → `BAD_PACKET` */
  minAgeMs: 1_000,
  maxAgeMs: 3_153_600_000_000
} as const

/** Messages expire at this age, or when this many newer content messages exist. 0 = no limit. */
export const retentionPolicy = record(
  { maxAgeMs: uintTo(retentionLimits.maxAgeMs), maxCount: uint() },
  'retentionPolicy'
)
export type RetentionPolicy = ValueOf<typeof retentionPolicy>

/**
 * What has happened to expired messages.
 * - `deleted`: removed by the cluster's or tenant's policy, and not archived.
 * - `archived`: removed by the same policy, but still available in the history.
 * - `disappeared`: removed by the conversation's policy. The archive deletes them too.
 */
export const expiryOutcome = oneOf(['deleted', 'archived', 'disappeared'])

/** The body of an `expiry` message: the routers keep no message before `first`. */
export const expiry = record({ first: uint(), outcome: expiryOutcome }, 'expiry')
export type Expiry = ValueOf<typeof expiry>

/** Decodes the body of an `expiry` message; undefined for other kinds. */
export function expiryIn({ header, body }: Message): Expiry | undefined {
  return header?.kind === messageKinds.expiry ? expiry.read(new ByteReader(body)) : undefined
}

/**
 * The body of a `disappearance` message: the content messages from `first` to `last` have
 * disappeared, with their edits. All notices of one timer have the same `first`, so the newest
 * notice supersedes the others.
 * - `stepFirst`: earlier notices cover the messages before this msgid.
 * - `emptyFrom`: from this msgid to `last` there is no event or break, so readers may skip them.
 */
export const disappearance = record(
  { first: uint(), last: uint(), stepFirst: uint(), emptyFrom: uint() },
  'disappearance'
)
export type Disappearance = ValueOf<typeof disappearance>

/** Decodes the body of a `disappearance` message; undefined for other kinds. */
export function disappearanceIn({ header, body }: Message): Disappearance | undefined {
  const isNotice = header?.kind === messageKinds.disappearance
  return isNotice ? disappearance.read(new ByteReader(body)) : undefined
}

/** Whether a stored message is the stub of a disappeared message, as opposed to a recalled one. */
export const hasDisappeared = ({ header }: Message): boolean => header?.status?.asOf === 0

const sessionExtent = struct({ first: uint(), sharedTo: uint() })
export type SessionExtent = ValueOf<typeof sessionExtent>

const fromNodes = { clients: false, gateways: false, users: false, waits: true } as const
const fromAll = { clients: true, gateways: true, users: true, waits: true } as const

/** Requests about retention: see docs/operate/retention.md. */
export const retentionKinds = {
  /**
   * Reads a conversation's retention policy, and replaces it with `policy` if `version` is current.
   * `inherited` is the cluster's or tenant's policy. `uid` is empty for a back end.
   */
  ...request(
    'RETENTION',
    230,
    struct({ uid, session, version: uint(), policy: optional(retentionPolicy) }),
    struct({ version: uint(), policy: retentionPolicy, inherited: retentionPolicy }),
    {
      ...fromAll,
      effect: ({ policy }) => (policy === undefined ? 'none' : 'data'),
      routing: 'session'
    }
  ),
  /** Before a leader deletes messages by age, it asks another replica in its set for the time. */
  CLOCK: kind(154, struct({})),
  CLOCK_OK: kind(155, struct({ wallMs: uint() })),
  /**
   * Asks which messages a session's home stores. It has all messages from `first` to `sharedTo`,
   * the last msgid before a break. Those before `first` have expired.
   */
  ...request('EXTENT', 212, struct({ session }), sessionExtent, {
    ...fromNodes,
    effect: 'none',
    routing: 'session'
  }),
  /** Returns the size of a user's stored messages, and the user's limit (0 if unlimited). */
  ...request('STORAGE', 232, struct({ uid }), struct({ usedBytes: uint(), quotaBytes: uint() }), {
    ...fromAll,
    effect: 'none',
    routing: 'user'
  }),
  /**
   * Asks another router how much data its set stores for the tenant with this prefix. `usedBytes`
   * is the same figure for the sender's set.
   */
  TENANT_STORAGE: kind(242, struct({ prefix: uid, usedBytes: added(optional(uint()), undefined) })),
  TENANT_STORAGE_OK: kind(243, struct({ usedBytes: uint() })),
  /** Like TENANT_STORAGE, for a service that reports a tenant's usage. */
  ...request('TENANT_USAGE', 150, struct({ prefix: uid }), struct({ usedBytes: uint() }), {
    clients: false,
    gateways: false,
    users: false,
    waits: true,
    effect: 'none',
    routing: 'explicit'
  })
} as const

/** The policy that a `retention` message announces. */
export function policyIn({ header, body }: Message): RetentionPolicy | undefined {
  return header?.kind === messageKinds.retention
    ? retentionPolicy.read(new ByteReader(body))
    : undefined
}

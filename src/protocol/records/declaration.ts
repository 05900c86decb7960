import { platformBytes } from '@ringset/base/encoding'
import { type RecordScope, recordKey, recordLimits } from '../packets/record-kinds.ts'

/** How the records of a collection are stored. */
export interface CollectionFormat<T> {
  /**
   * The collection's name, which is part of the stored keys. It must be unique in the cluster, and
   * consist of lower-case letters and hyphens. Collections named `local-…` support `find`.
   */
  readonly name: string
  readonly scope: RecordScope
  /** Checks stored values. It should accept unknown fields, which a later version may add. */
  readonly schema: { parse(value: unknown): T }
  /**
   * If true, due records are tasks for a handler (`Records.onDue`), and can be read until it
   * succeeds. Otherwise `dueAtMs` is an expiry: a due record is no longer returned.
   */
  readonly hasTasks?: boolean
}

/** The exported user's records in one collection, sorted by key. */
export type ExportedRecords<T> = readonly { readonly key: string; readonly value: T }[]

/**
 * What happens to a write by a tenant that is at its storage quota. Content is `refused`.
 * Administrative writes, such as a new profile or a role change, are `rationed` to a low rate.
 */
export type AtQuota = 'refused' | 'rationed'

/** How a replay treats a revoked secret. */
export interface CredentialRule {
  /** The plural name shown in a replay plan, such as `bot keys`. */
  readonly title: string
  /**
   * What is deleted: the whole `record`, the top-level `field` of the path, or only that field's
   * `text`. Accounts follow separate rules.
   */
  readonly deletes?: 'record' | 'field' | 'text'
  /**
   * True if the secret alone gives access, and signing all users out does not end it. A restore
   * after a break-in deletes it, unless it can rule out a revocation.
   */
  readonly isStandalone?: boolean
  /**
   * If a ban or a sign-out of its user revokes the secret: the field with the user's `notBeforeMs`
   * when the secret was issued.
   */
  readonly notBeforeField?: string
  /** True for a field that is no secret, and only detects the deletion of its record. */
  readonly isMarker?: boolean
}

/**
 * What a collection or a kind of row stores. The tests of confidentiality and of revocations find
 * their cases through these fields.
 */
export interface DataClass {
  /**
   * - `content`: text or names that some users may read, and others not. The confidentiality test
   *   fails unless its scene stores a marker here.
   * - `copies`: another form of such content, for large sizes, imports, the archive or recovery.
   * - `numbers`: only numbers, sums, and names that their readers know already.
   * - `secrets`: only hashes and secrets with which a caller is verified.
   * - `internal`: what no operation of a user or an API key returns.
   */
  readonly holds: 'content' | 'copies' | 'numbers' | 'secrets' | 'internal'
  /**
   * Whether an older version of it would let somebody in again, so that a restore must replay its
   * changes. The revocation test then fails unless it has a grant that is stored here. It is false
   * for what counts only together with, or is derived from, something that grants access.
   */
  readonly grantsAccess: boolean
}

/** All rules of a collection: see docs/internals/records.md. */
export interface Declaration<T> extends CollectionFormat<T>, DataClass {
  /**
   * What happens to the records when a user is erased.
   * - `owner`: the owner is a user, and the records are deleted along with that user.
   * - `service`: the service removes the records that refer to the user, or they expire.
   * - `kept`: the records are retained.
   */
  readonly erasure: 'owner' | 'service' | 'kept'
  /**
   * Maximum records per owner. If the owner is a user, the default is `recordLimits.ofUser`. Other
   * owners are shared by users, and have no quota by default.
   */
  readonly quota?: number
  /**
   * What happens to a new record while the owner's tenant is at its storage quota. Omit it for
   * records that sign-ins, revocations or deletions depend on.
   */
  readonly atQuota?: AtQuota
  /**
   * The fields that hold a credential, by a path such as `webhook.secret`. A write that replaces or
   * deletes such a secret is a revocation, which a restore or a recovery replays.
   */
  readonly credentials?: Readonly<Record<string, CredentialRule>>
  /**
   * The fields that hold a `KeyStamp`, by path, each with the plural name of what the key created.
   * The service must check `isLeaked` at each use. `app key revoke --leaked` lists the records.
   */
  readonly keyStamps?: Readonly<Record<string, string>>
  /** The certificate roles, other than `node`, that may use the collection. Default: none. */
  readonly access?: {
    readonly read: readonly string[]
    readonly write?: readonly string[]
    /** If set, readers other than nodes see only these fields. */
    readonly fields?: readonly string[]
  }
  /**
   * The field under `user` in which a user data export includes the collection. This requires read
   * access for `exporters`. For a collection that is not exported, specify the reason instead:
   * - `secret`: it would allow impersonating the user or reaching the user's devices.
   * - `derived`: the export has the same information elsewhere.
   * - `operational`: it is the state of a service.
   */
  readonly export:
    | 'secret'
    | 'derived'
    | 'operational'
    | {
        readonly field: string
        /** Formats the export. The default maps each key to its value. Features cannot set this. */
        json?(records: ExportedRecords<T>, tools: ExportTools): unknown
      }
}

export interface ExportTools {
  /** Formats a time as ISO 8601. Returns null for 0. */
  timeOf(atMs: number): string | null
  /** The user's records in another collection that `exporters` may read. */
  recordsOf<T>(collection: Declaration<T>): ExportedRecords<T>
}

export type ValueOfCollection<C> = C extends CollectionFormat<infer T> ? T : never

/** The `quota` for a collection whose size is already bounded by another limit. */
export const noQuota = 0

/** The roles that may export a user's data. */
export const exporters = ['backend', 'admin']

/** Declares a collection. The name, and whether `erasure` is `owner`, must never change. */
export function collection<T>(rules: Omit<Declaration<T>, 'scope'>): Declaration<T> {
  if (rules.erasure !== 'owner') return { ...rules, scope: 'shared' }
  return { quota: recordLimits.ofUser, ...rules, scope: 'user' }
}

/** Returns a record's stored key or, if `key` is omitted, the collection's key prefix. */
export const keyIn = ({ scope, name }: CollectionFormat<unknown>, key = ''): string =>
  recordKey(scope, name, key)

export const encodeValue = (value: unknown): Buffer => platformBytes.encode(JSON.stringify(value))

/** Decodes a stored value. Returns undefined if it does not match the schema. */
export function decodeValue<T>({ schema }: CollectionFormat<T>, value: Buffer): T | undefined {
  try {
    return schema.parse(JSON.parse(value.toString()))
  } catch {
    return undefined
  }
}

/**
 * Parses a value without schema validation. Commands use this function because schemas differ
 * between versions, but all replicas must apply a command identically. Undefined if the value is
 * not JSON.
 */
export function recordFields<T>(_: CollectionFormat<T>, value: Buffer): Partial<T> | undefined {
  try {
    return { ...JSON.parse(value.toString()) }
  } catch {
    return undefined
  }
}

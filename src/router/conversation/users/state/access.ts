import { bool, list, oneOf, struct, uint } from '@ringset/base/encoding'
import {
  type AnyUserChange,
  allUserChanges,
  type PayloadOf,
  signInLimits,
  type Visibility,
  visibility
} from '@ringset/protocol/packets'
import type { UserAccess } from '@ringset/routing-table/access'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'

type Answer = PayloadOf<'USER_CHANGE_OK'>

interface AccessRow extends Row {
  /** When the user was banned, or 0 if the user is not banned. */
  sinceMs: number
  /** See `UserAccess`. */
  isTenantBan: boolean
  /** Tokens and renewal secrets that were issued before this time are revoked. Never decreases. */
  notBeforeMs: number
  /** The number of changes so far. Each request states the count that it is based on. */
  changes: number
  /** The latest change and its response, kept to answer retries. */
  change: AnyUserChange
  answer: Answer
  /** Whether contacts see the user's presence. The user sets this. */
  visibility: Visibility
  /** Issue times of revoked tokens: ascending, and none below `notBeforeMs`. */
  endedSignIns: readonly number[]
  /** The wall-clock expiry of a guest's access, or 0 for none. Undefined for other users. */
  guestUntilMs: number | undefined
}

const answer = struct({ changed: bool(), connections: uint() })
const stored = struct({
  sinceMs: uint(),
  notBeforeMs: uint(),
  changes: uint(),
  change: oneOf(allUserChanges),
  answer,
  visibility
})

/**
 * A row contains the fields of `stored`, then the revoked sign-ins, then `guestUntilMs`. A tenant's
 * ban adds `tenantBan`. A row ends after the last part that has a value.
 */
const ended = list(uint(), signInLimits.ended)
const tenantBan = struct({ isGuest: bool() })
const noneRevoked: readonly number[] = []

/** The name of this kind of row. */
export const accessRows = 'access'

export const isBan = (change: AnyUserChange): boolean => change === 'ban' || change === 'tenant-ban'

const initialVisibility: Visibility = { visible: true, changes: 0 }

/**
 * Stores each user's bans, token revocations, guest status and presence visibility. A user has a
 * row only if any of these has ever changed. The row is in the user's slot, and moves with it.
 */
export class Access extends SlotTable<AccessRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: accessRows,
      version: 1,
      holds: 'numbers',
      grantsAccess: true,
      move: 'copied',
      of: rowOwners.name,
      extraBytes: row => 8 * row.endedSignIns.length,
      blank: key => ({
        key,
        dirty: false,
        sinceMs: 0,
        isTenantBan: false,
        notBeforeMs: 0,
        changes: 0,
        change: 'unban',
        answer: { changed: false, connections: 0 },
        visibility: initialVisibility,
        endedSignIns: noneRevoked,
        guestUntilMs: undefined
      }),
      read: (row, reader) => {
        Object.assign(row, stored.read(reader))
        if (reader.remaining > 0) row.endedSignIns = ended.read(reader)
        if (reader.remaining > 0) row.guestUntilMs = reader.varint()
        row.isTenantBan = reader.remaining > 0
        if (row.isTenantBan && !tenantBan.read(reader).isGuest) row.guestUntilMs = undefined
      },
      write: (row, writer) => {
        stored.write(writer, row)
        const { endedSignIns, guestUntilMs, isTenantBan } = row
        const isGuest = guestUntilMs !== undefined
        if (endedSignIns.length > 0 || isGuest || isTenantBan)
          ended.write(writer, [...endedSignIns])
        if (isGuest || isTenantBan) writer.varint(guestUntilMs ?? 0)
        if (isTenantBan) tenantBan.write(writer, { isGuest })
      }
    })
  }

  /** Time at which the leader accepted the ban; 0 for a user who may connect. */
  bannedSinceMs(rows: RowReader, slot: number, uid: string): number {
    return this.ofSlot(rows, slot, uid).sinceMs
  }

  isGuest(rows: RowReader, slot: number, uid: string): boolean {
    return this.ofSlot(rows, slot, uid).guestUntilMs !== undefined
  }

  /** The status of a guest at this wall-clock time; undefined for other users. */
  guestStatus(
    rows: RowReader,
    slot: number,
    uid: string,
    wallMs: number
  ): 'active' | 'expired' | undefined {
    const { guestUntilMs } = this.ofSlot(rows, slot, uid)
    if (guestUntilMs === undefined) return undefined
    return guestUntilMs === 0 || wallMs < guestUntilMs ? 'active' : 'expired'
  }

  /** Whether the user is banned, or is a guest whose access has expired. */
  isLockedOut(rows: RowReader, slot: number, uid: string, wallMs: number): boolean {
    const isBanned = this.bannedSinceMs(rows, slot, uid) > 0
    return isBanned || this.guestStatus(rows, slot, uid, wallMs) === 'expired'
  }

  /**
   * Sets the end of a guest's access.
   * @param guestUntilMs the expiry time, or undefined to make the user a full member.
   */
  setGuest(rows: RowReader, slot: number, uid: string, guestUntilMs: number | undefined): void {
    const row = this.ofSlot(rows, slot, uid)
    if (row.guestUntilMs !== guestUntilMs) this.touch(Object.assign(row, { guestUntilMs }))
  }

  /** Returns the user's access state at this wall-clock time, as input for `credentialRefusal`. */
  of(rows: RowReader, slot: number, uid: string, wallMs: number): UserAccess {
    const { sinceMs, isTenantBan, notBeforeMs, endedSignIns } = this.ofSlot(rows, slot, uid)
    return {
      bannedSinceMs: sinceMs,
      isTenantBan,
      notBeforeMs,
      endedSignIns,
      guest: this.guestStatus(rows, slot, uid, wallMs)
    }
  }

  /**
   * Revokes the tokens with these issue times. If the list grows too long, its oldest entries are
   * folded into `notBeforeMs`. That also revokes older sign-ins, but never reinstates a revoked
   * sign-in.
   * @param beforeMs a cutoff time. All tokens issued before it are revoked too.
   */
  endSignIns(
    rows: RowReader,
    slot: number,
    uid: string,
    ids: readonly number[],
    beforeMs = 0
  ): void {
    const row = this.ofSlot(rows, slot, uid)
    row.notBeforeMs = Math.max(row.notBeforeMs, beforeMs)
    const all = [...new Set([...row.endedSignIns, ...ids])].filter(id => id >= row.notBeforeMs)
    const excess = all.sort((a, b) => a - b).splice(0, Math.max(0, all.length - signInLimits.ended))
    if (excess.length > 0) row.notBeforeMs = excess.at(-1)! + 1
    row.endedSignIns = all
    this.touch(row)
  }

  /** Number of changes so far. */
  changes(rows: RowReader, slot: number, uid: string): number {
    return this.ofSlot(rows, slot, uid).changes
  }

  /** Whether contacts of the user see when the user is online. */
  visibility(rows: RowReader, slot: number, uid: string): Visibility {
    return this.ofSlot(rows, slot, uid).visibility
  }

  /** Changes a user's visibility. A delayed request is ignored, as its change count is stale. */
  setVisibility(
    rows: RowReader,
    slot: number,
    uid: string,
    { visible, changes }: Visibility
  ): Visibility {
    const row = this.ofSlot(rows, slot, uid)
    if (changes === row.visibility.changes && visible !== row.visibility.visible) {
      row.visibility = { visible, changes: changes + 1 }
      this.touch(row)
    }
    return row.visibility
  }

  /**
   * Applies a change, or returns USER_CHANGED if another change followed change number `after`.
   * @param disconnect closes the user's connections, and returns how many there were.
   */
  change(
    rows: RowReader,
    slot: number,
    uid: string,
    { change, after, wallMs }: { change: AnyUserChange; after: number; wallMs: number },
    disconnect: () => number
  ): Answer | 'USER_CHANGED' | 'BANNED_BY_OPERATOR' {
    const row = this.ofSlot(rows, slot, uid)
    if (row.changes !== after) {
      // A retry must not undo a later change.
      const repeated = row.changes === after + 1 && row.change === change
      return repeated ? row.answer : 'USER_CHANGED'
    }
    const before = row.sinceMs
    const hasOperatorBan = before > 0 && !row.isTenantBan
    if (change === 'tenant-unban' && hasOperatorBan) return 'BANNED_BY_OPERATOR'
    const isUnban = change === 'unban' || change === 'tenant-unban'
    if (isUnban || isBan(change)) {
      row.sinceMs = isUnban ? 0 : before || wallMs
      row.isTenantBan = change === 'tenant-ban' && !hasOperatorBan
    }
    if (isBan(change) || change === 'sign-out') {
      row.notBeforeMs = Math.max(row.notBeforeMs, wallMs)
      row.endedSignIns = row.endedSignIns.filter(id => id >= row.notBeforeMs)
    }
    const connections = isUnban ? 0 : disconnect()
    const changed =
      change === 'kick' ? connections > 0 : change === 'sign-out' || row.sinceMs !== before
    row.answer = { changed, connections }
    row.changes++
    row.change = change
    this.touch(row)
    return row.answer
  }
}

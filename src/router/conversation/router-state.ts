import type { Route } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import { commandsFor } from '#kernel/state/commands/command.ts'
import type { KernelListener } from '#kernel/state/kernel-state.ts'
import { KernelState } from '#kernel/state/kernel-state.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { Groups } from './groups/state/groups.ts'
import type { Member } from './groups/state/member.ts'
import { isPresent } from './groups/state/member.ts'
import type { ErasureView, Hooks, JournalView } from './hooks.ts'
import { StoredOrders } from './inbox/state/stored-orders.ts'
import { UserSettings } from './inbox/state/user-settings.ts'
import { Amendments } from './messages/state/amendments.ts'
import { Permits } from './records/state/permits.ts'
import type { RecordListener } from './records/state/records.ts'
import { Records } from './records/state/records.ts'
import { Retention } from './retention/state/retention.ts'
import { StoredBytes } from './retention/state/stored-bytes.ts'
import { TenantBytes } from './retention/state/tenant-bytes.ts'
import { RevocationLog } from './revocations/state/revocation-log.ts'
import { Tenants } from './tenants/state/tenants.ts'
import { Access } from './users/state/access.ts'
import { LockOuts } from './users/state/lock-outs.ts'
import { Presence } from './users/state/presence.ts'
import { Transfers } from './users/state/transfers.ts'

/** Observes entries while they are applied. Must not change rows. */
export interface MachineListener extends KernelListener, RecordListener {
  /**
   * Called when a connection is registered.
   * @param replaced the connections that it has replaced.
   */
  readonly registered?: (route: Route, replaced: readonly Route[]) => void
  /** Called when an operator closes these connections. */
  readonly ended?: (
    routes: readonly Route[],
    reason: 'kicked' | 'banned' | 'signed-out' | 'role-changed'
  ) => void
  /** Called when the other sets must be told of a ban or its end. */
  readonly noticeQueued?: () => void
  /** Called when a connection closes, whether or not it still had a route. */
  readonly unregistered?: (route: Route) => void
  /** Called when a user gains or loses a connection. */
  readonly connectionsChanged?: (slot: number, uid: string) => void
  /** Called when a user connects or disconnects, and on the leader for each heartbeat. */
  readonly wasConnected?: (uid: string, wallMs: number) => void
  /** Called on the leader before a message for this user is proposed, to prefetch rows. */
  readonly planRecipient?: (uid: string) => void
  /**
   * Called when users join, leave or are introduced to a group. `uids` is undefined if any member
   * may have changed.
   */
  readonly membersChanged?: (row: SessionRow, uids: readonly string[] | undefined) => void
  /** Called when a message or a new user is counted for a tenant that has a separator. */
  readonly tenantCounted?: (prefix: string) => void
  /** Called when a large group receives a message. */
  readonly largeGroupChanged?: () => void
  /** Called for a change that only this user sees: new settings, or a group's read state. */
  readonly ownChanged?: (row: SessionRow, uid: string) => void
  /** Called when messages are scheduled for deletion at this wall-clock time. */
  readonly scheduled?: (dueMs: number) => void
}

/** The tables of the kernel and the conversation. */
export abstract class RouterState extends KernelState {
  declare listener: MachineListener
  /** The modules provide these three. */
  abstract readonly hooks: Hooks
  declare readonly journalView: JournalView
  declare readonly erasureView: ErasureView

  // Users.
  readonly transfers: Transfers = new Transfers(this.catalog)
  readonly presence: Presence = new Presence(this.catalog, this.transfers, (slot, uid) =>
    this.listener.connectionsChanged?.(slot, uid)
  )
  readonly access: Access = new Access(this.catalog)
  readonly lockOuts: LockOuts = new LockOuts(this.catalog)
  readonly settings: UserSettings = new UserSettings(this.catalog)

  // What is derived from messages.
  readonly groups: Groups = new Groups(this.catalog)
  readonly amendments: Amendments = new Amendments(this.catalog)
  readonly orders: StoredOrders = new StoredOrders(this)

  // Retention and quotas.
  readonly retention: Retention = new Retention(this.catalog)
  readonly tenants: Tenants = new Tenants(this.catalog, this.ownership)
  readonly tenantBytes: TenantBytes = new TenantBytes(this.catalog, this.ownership, this.tenants)
  readonly storedBytes: StoredBytes = new StoredBytes(
    this.catalog,
    this.ownership,
    this.tenantBytes
  )

  // Records.
  readonly records: Records = new Records(this.catalog, this.keys, this.tenantBytes, this)
  readonly permits: Permits = new Permits(this.records)
  readonly revocations: RevocationLog = new RevocationLog(this.catalog, this)

  /** Records that the current entry changed one member's settings or group read state. */
  ownChanged(row: SessionRow, uid: string): void {
    this.changes.addOwn(this.index, uid, row.session)
    this.orders.note(row, uid)
    this.listener.ownChanged?.(row, uid)
  }

  /** Records that `uids` joined or left a group. Undefined means any member may have changed. */
  rosterChanged(
    entry: { rows: Rows; space: SlotSpace },
    row: SessionRow,
    uids: readonly string[] | undefined
  ): void {
    const { groups } = this
    const { rows } = entry
    // The members in replaced buckets are indexed later.
    const all = groups.info(rows, row).isLarge ? [] : groups.members(rows, row)
    for (const member of uids?.map(uid => groups.member(rows, row, uid)) ?? all) {
      if (member !== undefined) this.indexMember(entry, row, member)
    }
    this.listener.membersChanged?.(row, uids)
  }

  /**
   * Syncs a user's indexes with the roster.
   * @returns true if the group was marked as left before.
   */
  indexMember(
    { rows, space }: { rows: Rows; space: SlotSpace },
    row: SessionRow,
    member: Member
  ): boolean {
    this.orders.note(row, member.uid)
    if (!isPresent(member)) return false
    const slot = slotOfKey(member.uid, space)
    const state = this.ownership.state(rows, slot)
    if (state !== 'owned' && state !== 'sealed') return false
    return this.users.unmarkLeft(rows, slot, member.uid, row.session)
  }
}

/** Declare commands that need the conversation's tables. */
export const { command, ownerCommand } = commandsFor<RouterState>()

/*
 * How the conversation reaches the modules without importing them. It reports events to their
 * hooks, and reads two of their tables through narrow views.
 */

import type { DisconnectReason, EventFact, Route } from '@ringset/protocol/packets'
import type { AppliedEntry, Planning } from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow, UserRef } from '#kernel/state/sessions/sessions.ts'

/**
 * Events of an entry that is being applied. A hook runs on every replica and may change its
 * module's rows, so it must be deterministic, and must not depend on the order of the modules.
 */
export interface Hooks {
  /** A session whose home is this set has a new newest message, of any kind. */
  readonly messageAdded?: (entry: AppliedEntry, row: SessionRow) => void
  /** A sender's content message was stored in its home set. */
  readonly contentAccepted?: (entry: AppliedEntry, session: string, senderOf: () => string) => void
  /** Prefetches the rows that the two hooks above read for a message in this slot. */
  readonly planMessage?: (planning: Planning, slot: number) => void
  /** A user in this slot has read a session up to `msgid`. */
  readonly read?: (
    entry: AppliedEntry,
    slot: number,
    cursor: { readonly session: string; readonly uid: string; readonly msgid: number }
  ) => void
  /** A user of this set has got a first conversation. */
  readonly userAdded?: (entry: AppliedEntry, uid: string) => void
  readonly connected?: (entry: AppliedEntry, user: UserRef) => void
  /**
   * A user now has these connections. Any that has closed since the last call did so for `reason`.
   */
  readonly connectionsChanged?: (
    entry: AppliedEntry,
    user: UserRef,
    routes: readonly Route[],
    reason: DisconnectReason
  ) => void
  /** A split slot has become independent of `source`. */
  readonly slotDivided?: (rows: RowReader, source: number, slot: number) => void
}

/** What retention and splits must know of the journal, whose events have no message bodies. */
export interface JournalView {
  /** The positions of a slot's newest event, and of the newest that was deleted. */
  head(rows: RowReader, slot: number): { readonly latest: number; readonly deleted: number }
  /** The position of the last event before a time. */
  positionBefore(rows: RowReader, slot: number, timeMs: number): number
  /** The position up to which all sinks have a slot's events. */
  exportedTo(rows: RowReader, slot: number): number
  /** The time before which all sinks have a slot's events. */
  exportedBeforeMs(rows: RowReader, slot: number): number
  /** The events that a sink has refused, and that may be sent again. */
  deadLetters(
    rows: RowReader,
    slot: number
  ): readonly { readonly item: { readonly fact: EventFact } }[]
  hasArchive(rows: RowReader): boolean
  /** The time before which the archive has a slot's messages. */
  archivedBeforeMs(rows: RowReader, slot: number): number
}

/** What bans and revocations must know of erasures. */
export interface ErasureView {
  /** The user's erasure, if one is unfinished. */
  of(rows: RowReader, user: UserRef): object | undefined
  /** When the user's last erasure finished; 0 if there was none. */
  finishedAtMs(rows: RowReader, user: UserRef): number
}

/** The rooms' kind of row whose ids are the names of the rooms with settings. NAMES lists them. */
export const roomSettingsRows = 'room-settings'

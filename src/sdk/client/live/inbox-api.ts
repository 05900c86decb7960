/// <reference lib="esnext.disposable" preserve="true" />
import type { RingsetError } from '@ringset/base'
import type { Conversation } from '../conversations/conversation-api.ts'
import type { ConversationRange, UnreadTotals } from '../message-api.ts'

/** Selects the conversations of a live inbox. By default, it has all. */
export type InboxOptions = Pick<ConversationRange, 'prefix' | 'unreadOnly'>

/** The state of a live inbox. It is immutable, and the same object until something changes. */
export interface InboxSnapshot {
  /** The loaded conversations: pinned ones first, then by their newest message. */
  readonly items: readonly Conversation[]
  /**
   * What is unread in the whole inbox. While `hasMore` is true, the cluster does the counting, and
   * the totals follow `items` within a few seconds.
   */
  readonly totals: UnreadTotals
  /** Whether the first page has arrived. Until then, `items` has what the device has stored. */
  readonly loaded: boolean
  /** Whether a page is being read. */
  readonly loading: boolean
  /** Whether `loadMore` may find older conversations. */
  readonly hasMore: boolean
  /** Why the last read failed. The inbox retries by itself, unless the cluster has refused it. */
  readonly error: RingsetError | undefined
}

/**
 * The user's conversation list as an application shows it. While it is open, it follows messages,
 * reads and settings on all devices, also across outages and resets.
 */
export interface LiveInbox extends Disposable {
  readonly snapshot: InboxSnapshot

  /**
   * Adds a listener and returns a function that removes it. Changes that happen together cause one
   * call.
   */
  on(event: 'change', listener: (snapshot: InboxSnapshot) => unknown): () => void

  /**
   * Reads the first 50 conversations and the totals. It may be called before `connect`. Like the
   * other methods, it resolves after the first attempt, and reports a failure in `snapshot.error`.
   */
  open(): Promise<void>

  /**
   * Reads the next page.
   * @param limit default 50, at most 200.
   * @throws INVALID_ARGUMENT
   */
  loadMore(limit?: number): Promise<void>

  /** Retries a failed read at once. */
  reload(): Promise<void>

  /** Stops following changes, and empties the snapshot. The inbox can be opened again. */
  close(): void
}

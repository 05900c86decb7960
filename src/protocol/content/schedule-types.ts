import type { Content } from './content-types.ts'

/** When a reminder or scheduled message is due. It can be at most 366 days ahead. */
export type ScheduleTime =
  /** An absolute time, in milliseconds since 1970. */
  | { readonly atMs: number }
  /**
   * A local time in a time zone, such as `2027-03-28T09:00` in `Europe/Berlin`. A time that
   * daylight saving time skips moves forward by the gap. An ambiguous time resolves to its first
   * occurrence.
   */
  | { readonly localTime: string; readonly timeZone: string }

/** Identifies a message. `history` returns its content, if the user may still read it. */
export interface MessageRef {
  readonly session: string
  readonly msgid: number
}

/** A reminder or a scheduled message that has not been sent. */
export interface Scheduled {
  readonly id: string
  readonly kind: 'message' | 'reminder'
  /** A `failed` message is kept until it is changed or cancelled. */
  readonly state: 'waiting' | 'failed'
  /** The time at which the item is due, in milliseconds since 1970. */
  readonly atMs: number
  /** The conversation to send to. For a reminder, this is the user's own notes. */
  readonly session: string
  readonly content: Content
  /** The message to which a reminder refers. */
  readonly about?: MessageRef | undefined
  /** The error code if the item failed, such as `NOT_MEMBER`. */
  readonly error?: string | undefined
}

/** The `customType` of the notices that the schedule adds to a user's own notes. */
export const scheduleNotices = {
  /** Sent when a reminder is due. `fields` holds its `id`, and `about`'s `session` and `msgid`. */
  reminder: 'ringset.reminder',
  /** Sent when a scheduled message fails. `fields` holds its `id`, `session` and `error`. */
  unsent: 'ringset.unsent'
} as const

import type { Content } from './content-types.ts'

/** The time of a reminder or a scheduled message. It is at most 366 days ahead. */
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
  /** A message that has `failed` stays until it is changed or cancelled. */
  readonly state: 'waiting' | 'failed'
  /** The time at which the item is due, in milliseconds since 1970. */
  readonly atMs: number
  /** The conversation of a message. For a reminder, the user's own notes. */
  readonly session: string
  readonly content: Content
  /** The message to which a reminder refers. */
  readonly about?: MessageRef | undefined
  /** The error code if the item failed, such as `NOT_MEMBER`. */
  readonly error?: string | undefined
}

/** The `customType` of the notices that the schedule adds to a user's own notes. */
export const scheduleNotices = {
  /** A reminder is due. Its `fields` have the `id`, and the `session` and `msgid` of `about`. */
  reminder: 'ringset.reminder',
  /** A message has failed. Its `fields` have the `id`, the `session` and the `error`. */
  unsent: 'ringset.unsent'
} as const

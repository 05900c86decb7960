/** A notification's JSON payload. It replaces the previous notification for the same session. */
export interface PushPayload {
  /** `withdrawn` means that the previous notification's message was recalled or disappeared. */
  readonly type: 'message' | 'withdrawn' | 'test'
  /** The user who is notified. */
  readonly uid: string
  /** Empty for a test notification. */
  readonly session: string
  readonly msgid: number
  readonly atMs: number
  /** The unread count of the conversation and its followed threads, at its notification level. */
  readonly unread: number
  /** The group's title, if it has one. */
  readonly title?: string | undefined
  readonly from?: string | undefined
  /** The name in the sender's profile. */
  readonly fromName?: string | undefined
  /** The thread root, if the message appears only in its thread. */
  readonly thread?: number | undefined
  /**
   * Set for a call invitation. `over` is sent with `withdrawn` when the call was answered or
   * declined.
   */
  readonly call?: 'ringing' | 'over' | undefined
  readonly mentioned?: boolean | undefined
  /** The content of a text or URL message, ending with … if truncated. */
  readonly text?: string | undefined
  /** For other types, the type number and the Base64 body, if they fit. */
  readonly bodyType?: number | undefined
  readonly body?: string | undefined
}

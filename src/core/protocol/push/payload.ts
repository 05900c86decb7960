/** The JSON of a notification. It replaces the previous one of its session. */
export interface PushPayload {
  /** `withdrawn`: the message of the previous notification was recalled, or has disappeared. */
  readonly type: 'message' | 'withdrawn' | 'test'
  /** The user who is notified. */
  readonly uid: string
  /** Empty for a test notification. */
  readonly session: string
  readonly msgid: number
  readonly atMs: number
  /** Unread messages of the conversation and its followed threads that its level includes. */
  readonly unread: number
  /** The group's title, if it has one. */
  readonly title?: string | undefined
  readonly from?: string | undefined
  /** The name in the sender's profile. */
  readonly fromName?: string | undefined
  /** The thread root, if the message appears only in its thread. */
  readonly thread?: number | undefined
  /** Set for a call invitation. `over` comes with `withdrawn`: it was answered or declined. */
  readonly call?: 'ringing' | 'over' | undefined
  readonly mentioned?: boolean | undefined
  /** The content of a text or URL message, ending with … if truncated. */
  readonly text?: string | undefined
  /** For other types, the type number and the Base64 body, if they fit. */
  readonly bodyType?: number | undefined
  readonly body?: string | undefined
}

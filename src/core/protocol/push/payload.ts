/** The JSON of a notification. It replaces the previous one of its session. */
export interface PushPayload {
  /** `withdrawn`: the message of the previous notification was recalled, or has disappeared. */
  readonly type: 'message' | 'withdrawn' | 'test'
  /** The user who is notified. */
  readonly uid: string
  /** Empty in a test. */
  readonly session: string
  readonly msgid: number
  readonly atMs: number
  /** Unread messages of the conversation and its followed threads that its level includes. */
  readonly unread: number
  /** Of a group that has one. */
  readonly title?: string | undefined
  readonly from?: string | undefined
  /** The name in the sender's profile. */
  readonly fromName?: string | undefined
  /** The root, if only its thread shows the message. */
  readonly thread?: number | undefined
  /** Of an invitation to a call. `over` comes with `withdrawn`: it was answered or declined. */
  readonly call?: 'ringing' | 'over' | undefined
  readonly mentioned?: boolean | undefined
  /** Of a text or a URL. It ends with … if it was cut. */
  readonly text?: string | undefined
  /** Of other types, if it fits: the number of the type, and the body in Base64. */
  readonly bodyType?: number | undefined
  readonly body?: string | undefined
}

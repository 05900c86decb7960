/** A completed call to a handler or the server API, without its content. */
export interface RequestRecord {
  readonly type: 'request.handler' | 'request.api'
  /** The name of the handler, or of the method. */
  readonly name: string
  /** The outcome of the call: `ok`, or an error code. */
  readonly outcome: string
  readonly durationMs: number
  /** The calling user or bot, if any. */
  readonly uid?: string | undefined
  readonly device?: string | undefined
  /** The name of the calling API key or operator, if any. */
  readonly caller?: string | undefined
  readonly tenant?: string | undefined
  /** The handler's rejection code. */
  readonly reason?: string | undefined
  /** The instance that received the request, and its version. */
  readonly instance?: string | undefined
  readonly version?: string | undefined
}

/** Accepts a record. Never blocks or throws. */
export type RecordRequest = (record: RequestRecord) => void

/** A finished call of a handler or of the server API, without its content. */
export interface RequestRecord {
  readonly type: 'request.handler' | 'request.api'
  /** The name of the handler, or of the method. */
  readonly name: string
  /** The outcome of the call: `ok`, or an error code. */
  readonly outcome: string
  readonly durationMs: number
  /** The user, if a user or a bot has called. */
  readonly uid?: string | undefined
  readonly device?: string | undefined
  /** The name of the API key or of the operator, if one has called. */
  readonly caller?: string | undefined
  readonly tenant?: string | undefined
  /** The code with which a handler has refused. */
  readonly reason?: string | undefined
  /** The instance that has got the request, and its version. */
  readonly instance?: string | undefined
  readonly version?: string | undefined
}

/** Takes a record without waiting, and never throws. */
export type RecordRequest = (record: RequestRecord) => void

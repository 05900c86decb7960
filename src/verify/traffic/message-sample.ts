/** Sender and receiver of a message, and the sets on its path when it was due. */
export interface MessagePath {
  readonly session: string
  readonly sender: string
  readonly receiver: string
  /** The sender's set. */
  readonly senderSet: string
  /** The session's home set. */
  readonly homeSet: string
  /** The receiver's set. */
  readonly receiverSet: string
}

/** A read of history, or a lookup. Times are `performance.now` timestamps. */
export interface ReadSample {
  readonly uid: string
  readonly isBackend?: boolean
  /** The reader's set. */
  readonly set: string
  readonly atMs: number
  readonly ms: number
  readonly error?: string | undefined
}

/** When a message was due, acknowledged and delivered. Times are `performance.now` timestamps. */
export interface MessageSample extends MessagePath {
  /** The message's clientMsgId in the history. */
  readonly number: number
  readonly dueMs: number
  /** When the message was acknowledged, or 0 if it has not been yet. */
  ackedMs: number
  /** When the sender got an error instead of the acknowledgement. */
  readonly failedMs?: number | undefined
  /** The msgid from the acknowledgement, or 0 if there is none yet. */
  readonly msgid: number
  deliveredMs: number
  /** Longest time that a connected device waited for the message after its acknowledgement. */
  readonly liveWaitMs: number
  /** Whether the device that waited longest belongs to the sender. */
  readonly ownWait: boolean
}

export const operationNames = [
  'send to a user',
  'receive from a user',
  'send to a group',
  'read history',
  'edit',
  'sign in',
  'share a file',
  'event at the sink'
] as const

/** One attempt at a user operation. Times are `performance.now` timestamps. */
export interface OperationSample {
  readonly name: (typeof operationNames)[number]
  /** The sets of its users, and the conversation's home set. */
  readonly sets: readonly string[]
  readonly atMs: number
  readonly ms: number
  /** The error code, or undefined if the operation succeeded. */
  readonly error?: string | undefined
}

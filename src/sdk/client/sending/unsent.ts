import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import { messageTypes } from '@ringset/protocol/content'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'
import { binaryText, bytesOf } from '../store/wire-text.ts'
import type { Outgoing } from './outbox.ts'

/** A message that was sent by an earlier run, or before `connect`. */
export type Unsent = Pick<
  Outgoing,
  'clientMsgId' | 'key' | 'session' | 'type' | 'body' | 'atMs'
> & {
  /** Whether the message is kept after a failure, as messages sent from a conversation are. */
  readonly outlastsFailure?: boolean | undefined
  readonly failure?: RingsetError | undefined
}

const unsentPrefix = 'unsent/'
/** Messages under these keys are not sent again automatically. */
const failedPrefix = 'failed/'

/** Extracts the message id from a store key. Returns undefined for other keys. */
export function unsentIdOf(key: string): number | undefined {
  const prefix = [unsentPrefix, failedPrefix].find(prefix => key.startsWith(prefix))
  return prefix === undefined ? undefined : Number(key.slice(prefix.length))
}

/** Whether the stored form of a message can be decoded. */
export const isReadableUnsent = (value: string): boolean => decode(0, value) !== undefined

/** Keeps unsent messages in the store. Each has an id that is unique among all devices. */
export class UnsentMessages {
  readonly #saved: SavedState

  constructor(saved: SavedState) {
    this.#saved = saved
  }

  /** Returns the stored messages, oldest first. Corrupt entries are dropped. */
  restore(values: StoredValues): Unsent[] {
    const found: Unsent[] = []
    for (const [key, value] of values) {
      const clientMsgId = unsentIdOf(key)
      if (clientMsgId === undefined) continue
      const message = decode(clientMsgId, value)
      if (message === undefined) this.#saved.set(key, undefined)
      else found.push(message)
    }
    return found.sort((a, b) => a.atMs - b.atMs)
  }

  /** Persists a message. If the store is failing, the message is lost when this run ends. */
  keep(message: Unsent): void {
    this.#saved.save({ [`${unsentPrefix}${message.clientMsgId}`]: encode(message) }).catch(() => {})
  }

  /** Like `drop`, but later runs see the message as failed. */
  keepFailed(message: Unsent, { code, message: text, facts }: RingsetError): Promise<boolean> {
    this.#saved.set(`${failedPrefix}${message.clientMsgId}`, encode(message, { code, text, facts }))
    return this.drop(message.clientMsgId)
  }

  dropFailed(clientMsgId: number): void {
    this.#saved.remove(`${failedPrefix}${clientMsgId}`).catch(() => {})
  }

  /** Resolves with false if a later run may still send the message. */
  drop(clientMsgId: number): Promise<boolean> {
    return this.#saved.remove(`${unsentPrefix}${clientMsgId}`).then(
      () => true,
      () => false
    )
  }
}

interface StoredMessage extends Omit<Unsent, 'clientMsgId' | 'body' | 'failure'> {
  readonly text: string
  readonly error?:
    | { readonly code: ErrorCode; readonly text: string; readonly facts: RingsetError['facts'] }
    | undefined
}

function encode(message: Unsent, error?: StoredMessage['error']): string {
  const { key, session, type, body, atMs, outlastsFailure } = message
  const text = isBinary(type) ? binaryText(body) : platformBytes.decode(body)
  const stored: StoredMessage = { key, session, type, text, atMs, outlastsFailure, error }
  return JSON.stringify(stored)
}

function decode(clientMsgId: number, value: string): Unsent | undefined {
  try {
    const { key, session, type, text, atMs, outlastsFailure, error }: StoredMessage =
      JSON.parse(value)
    // The code may be unknown if a newer release stored it.
    const failure =
      error &&
      new RingsetError(error.code in errorCodes ? error.code : 'INTERNAL', error.text, error.facts)
    const body = isBinary(type) ? bytesOf(text) : platformBytes.encode(text)
    return { clientMsgId, key, session, type, body, atMs, outlastsFailure, failure }
  } catch {
    return undefined
  }
}

function isBinary(type: number): boolean {
  return type === messageTypes.bytes || type === messageTypes.structured
}

/** Returns the ids of the unsent messages in a store that the client has not restored. */
export async function storedUnsentIds(saved: SavedState | undefined): Promise<number[]> {
  return ((await saved?.keys()) ?? []).flatMap(key => unsentIdOf(key) ?? [])
}

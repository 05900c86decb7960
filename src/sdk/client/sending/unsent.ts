import { platformBytes } from '../../../base/platform-bytes.ts'
import { messageTypes } from '../../../protocol/content/message-check.ts'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'
import type { Outgoing } from './outbox.ts'

/** A message that was sent by an earlier run, or before `connect`. */
export type Unsent = Pick<Outgoing, 'clientMsgId' | 'key' | 'session' | 'type' | 'body' | 'atMs'>

export const unsentPrefix = 'unsent/'

/** Keeps unsent messages in the store. Each has an id that is unique among all devices. */
export class UnsentMessages {
  readonly #saved: SavedState

  constructor(saved: SavedState) {
    this.#saved = saved
  }

  /** Oldest first. Damaged entries are dropped. */
  restore(values: StoredValues): Unsent[] {
    const found: Unsent[] = []
    for (const [key, value] of values) {
      if (!key.startsWith(unsentPrefix)) continue
      const message = decode(Number(key.slice(unsentPrefix.length)), value)
      if (message === undefined) this.#saved.set(key, undefined)
      else found.push(message)
    }
    return found.sort((a, b) => a.atMs - b.atMs)
  }

  /** While the store fails, the message would be lost with this run. */
  keep({ clientMsgId, key, session, type, body, atMs }: Unsent): void {
    const text = isBinary(type) ? binaryText(body) : platformBytes.decode(body)
    const value = JSON.stringify({ key, session, type, text, atMs })
    this.#saved.save({ [`${unsentPrefix}${clientMsgId}`]: value }).catch(() => {})
  }

  /** Resolves with false if a later run may still send the message. */
  drop(clientMsgId: number): Promise<boolean> {
    return this.#saved.remove(`${unsentPrefix}${clientMsgId}`).then(
      () => true,
      () => false
    )
  }
}

function decode(clientMsgId: number, value: string): Unsent | undefined {
  try {
    const { key, session, type, text, atMs } = JSON.parse(value) as Omit<Unsent, 'body'> & {
      readonly text: string
    }
    const body = isBinary(type)
      ? platformBytes.view(Uint8Array.from(text, character => character.charCodeAt(0)))
      : platformBytes.encode(text)
    return { clientMsgId, key, session, type, body, atMs }
  } catch {
    return undefined
  }
}

function isBinary(type: number): boolean {
  return type === messageTypes.bytes || type === messageTypes.structured
}

/** One character for each byte. */
function binaryText(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += String.fromCharCode(byte)
  return text
}

/** The requests to the cluster that carry out one entry of an outbox. Each can be repeated. */

import { RingsetError } from '@ringset/base'
import type { Content, MessageRef } from '@ringset/protocol/content'
import type { BasicClient, Message, Sent } from '../api.ts'
import { forwardedContent } from '../files/copy-files.ts'
import { binaryText, bytesOf } from '../store/wire-text.ts'
import type { OutboxChange, OutboxEntry, OutboxForward, OutboxMessage } from './outbox-api.ts'
import type { Entry } from './outbox-entries.ts'
import type { OutboxRecords, StoredBody } from './outbox-records.ts'

/**
 * Sent in place of a removed message. If the cluster has the message, it refuses the reused key.
 * If not, this takes the key, so that a transmission still on its way cannot be stored either.
 */
const placeholder: Content = { text: '…' }
/** A message that has waited this long does not mark the messages before it as read. */
export const promptMs = 2_000

export interface Attempt {
  readonly client: BasicClient
  readonly records: OutboxRecords
  readonly signal: AbortSignal
  /** Records `Progress.tried`. */
  setTried(bodies: readonly StoredBody[] | undefined): void
}

export interface Stored {
  readonly msgid: number
  /** The body that the cluster has. Undefined if it may be any of those that were tried. */
  readonly body: StoredBody | undefined
}

export function contentOf({ content, uploads }: OutboxEntry<OutboxMessage>): Content {
  const files = [...(content.files ?? []), ...uploads.flatMap(({ attachment }) => attachment ?? [])]
  return files.length > 0 ? { ...content, files } : content
}

/** Sends a message or a forward, or finds the one that an earlier attempt has stored. */
export async function store(
  entry: Entry & (OutboxMessage | OutboxForward),
  attempt: Attempt
): Promise<Stored> {
  const { client, records, signal } = attempt
  const { id: key, session, isRemoved, isTried, isDeferred, atMs } = entry
  const tried = records.get('progress', key)?.tried ?? []
  const wanted = isRemoved
    ? placeholder
    : entry.kind === 'message'
      ? contentOf(entry)
      : (tried[0] ?? (await copyOf(entry, attempt)))
  const others = tried.filter(body => JSON.stringify(body) !== JSON.stringify(wanted))
  const deferred = isTried || isDeferred || Date.now() - atMs > promptMs
  const send = (body: StoredBody): Promise<Sent> => {
    const options = { key, signal, deferred, keep: false }
    const live = client.conversation({ session })
    if (!('binary' in body)) return live.send(body, options)
    return live.send(bytesOf(body.binary), { ...options, type: body.type })
  }
  signal.throwIfAborted()
  attempt.setTried([...others, wanted])
  // Another body is sent only once the key is known to be taken, so it is never stored anew.
  for (const body of [wanted, ...others]) {
    try {
      const { msgid, duplicate } = await send(body)
      // The cluster cannot compare a body with one that a hook has rewritten.
      return { msgid, body: duplicate && others.length > 0 ? undefined : body }
    } catch (error) {
      if ((error as RingsetError).code === 'MESSAGE_ID_REUSED') continue
      if (!isTemporary(error) && !signal.aborted)
        attempt.setTried(others.length > 0 ? others : undefined)
      throw error
    }
  }
  throw new RingsetError('MESSAGE_ID_REUSED')
}

export async function apply(change: OutboxChange, attempt: Attempt): Promise<void> {
  const { client, signal } = attempt
  const { session, msgid } = change
  const live = client.conversation({ session })
  const before = change.kind === 'edit' ? (await read(change, attempt)).content : undefined
  if (change.kind === 'edit' && change.replaces) {
    const editedTo = before!.text
    if (![...change.replaces, change.text].includes(editedTo))
      throw new RingsetError('MESSAGE_REFUSED', 'the message was edited meanwhile', { editedTo })
  }
  signal.throwIfAborted()
  attempt.setTried([])
  if ('emoji' in change) return await live[change.kind](msgid, change.emoji, { signal })
  if (change.kind !== 'edit') return await live[change.kind](msgid, { signal })
  const { text, mentions } = change
  await live.edit(msgid, { ...before, text, mentions, forwarded: undefined }, { signal })
}

const temporaryCodes =
  /^(TIMEOUT|NO_ENTRY_POINT|UNREACHABLE|NOT_CONNECTED|SET_UNAVAILABLE|(SET_)?OVERLOADED|NO_LEADER|RATE_LIMITED|SET_INTERRUPTED|CANCELLED)$/

/** Whether another attempt may succeed, or is needed to learn the outcome. */
export function isTemporary(error: unknown): boolean {
  return error instanceof RingsetError && temporaryCodes.test(error.code)
}

async function copyOf(forward: OutboxForward, attempt: Attempt): Promise<StoredBody> {
  const { client, signal } = attempt
  const message = await read(forward.original, attempt)
  const { type, body } = message
  if (type === 'bytes' || type === 'url') return { type, binary: binaryText(body as Buffer) }
  if (type === 'other') throw new RingsetError('INVALID_ARGUMENT', 'the message has no content')
  const route = { from: forward.original.session, to: forward.session }
  return await forwardedContent(client, message, route, { signal })
}

async function read({ session, msgid }: MessageRef, { client, signal }: Attempt): Promise<Message> {
  const { messages, stale } = await client.history(session, { from: msgid, limit: 1 }, { signal })
  // A stale page may lack a deletion or an edit.
  if (stale) throw new RingsetError('SET_UNAVAILABLE')
  const [message] = messages
  if (message?.msgid !== msgid) throw new RingsetError('MESSAGE_NOT_FOUND')
  if (message.recalled) throw new RingsetError('MESSAGE_RECALLED')
  return message
}

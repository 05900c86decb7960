/*
 * A message whose position is already imported is never stored, because msgids cannot be inserted.
 * That is right for a retry, and a loss for anything else. The import keeps no digests, which would
 * outlive an erasure, so it compares with the stored messages themselves.
 */

import { isDeepStrictEqual } from 'node:util'
import { getOrInsert } from '@ringset/base/collections'
import { decodeBody, type Encoded } from '@ringset/protocol/content'
import { isContent, type Message, messageKinds } from '@ringset/protocol/packets'
import type { ImportPart } from './import-part.ts'

export interface Replayed {
  readonly position: number
  readonly from: string
  readonly atMs: number
  readonly isReply: boolean
  /** Undefined if the message cannot be stored at all. */
  readonly encoded: Encoded | undefined
}

/** Returns the positions at which the part has a different message. `given` is ascending. */
export async function differingIn(part: ImportPart, given: readonly Replayed[]): Promise<number[]> {
  const entries = (await part.indexOver(given.map(({ position }) => position))) ?? []
  const index = new Map(entries)
  const known = given.filter(({ position }) => index.get(position))
  if (known.length === 0) return []
  // For a reply, the index has the msgid of the root. So it gives only a lower bound.
  const notBefore = (position: number): number =>
    entries.reduce((most, [at, msgid]) => (at <= position ? Math.max(most, msgid) : most), 0)
  const first = notBefore(known[0]!.position)
  const last = notBefore(known.at(-1)!.position)
  const stored = new Map<number, Message>()
  const senders = new Map<string, Message[]>()
  // The times of imported messages never decrease, so the replies end where later times begin.
  let untilMs = Math.max(...known.map(({ atMs }) => atMs))
  for await (const message of part.messages(first, (await part.progress()).msgid)) {
    if (isContent(message) && message.atMs > untilMs) {
      if (message.msgid > last) break
      untilMs = message.atMs
    }
    stored.set(message.msgid, message)
    getOrInsert(senders, message.from, () => []).push(message)
  }
  const isReplay = (one: Replayed): boolean => {
    if (!one.isReply) return mayBe(stored.get(index.get(one.position)!), one)
    const candidates = (senders.get(one.from) ?? []).filter(({ atMs }) => atMs >= one.atMs)
    // Retention deletes the oldest messages first.
    return !stored.has(first) || candidates.some(message => mayBe(message, one))
  }
  return known.filter(one => !isReplay(one)).map(({ position }) => position)
}

/** A message that has since been edited, recalled or deleted may have been anything. */
function mayBe(stored: Message | undefined, { from, encoded }: Replayed): boolean {
  if (stored === undefined || stored.header?.kind === messageKinds.hidden) return true
  if (!isContent(stored)) return false
  const { editedAtMs = 0, recalledAtMs = 0 } = stored.header?.status ?? {}
  if (editedAtMs + recalledAtMs > 0) return true
  return (
    stored.from === from && encoded !== undefined && isDeepStrictEqual(gist(stored), gist(encoded))
  )
}

/** The content without the msgids that the import has filled in. */
function gist(encoded: Encoded): unknown {
  const { type, content } = decodeBody(encoded)
  return type === 'bytes' ? [...encoded.body] : [content.text, content.customType, content.fields]
}

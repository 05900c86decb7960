import { createHash, randomBytes } from 'node:crypto'
import { errorCodeOf, errorCodes, isFinalRefusal, RingsetError } from '@ringset/base'
import { hookWants } from '@ringset/control/config'
import { isGroup, parseSession } from '@ringset/protocol'
import { interruptedType } from '@ringset/protocol/content'
import { type RecordChange, recordLimits, signalPieceBytes } from '@ringset/protocol/packets'
import type { ServiceContext } from '@ringset/services/foundation'
import { type Collection, compareAndSet, conflict, type Item } from '@ringset/services/records'
import { botRecords, type PieceHashes, type StoredStream, type StreamEnd } from './records.ts'

export const streamLimits = {
  /** @limit Bots and link previews: characters per piece of a streamed message → `BAD_REQUEST` */
  pieceLength: 16_384,
  /**
   * The maximum open streams per bot and conversation.
   * @limit Bots and link previews: open streams per bot in a conversation → `RATE_LIMITED`
   */
  open: 4,
  /** The maximum streams per conversation shown to a reader. */
  shown: 16,
  idleMs: 30_000,
  /** @limit Bots and link previews: stream duration (ms) → the stream is interrupted */
  lifeMs: 1_800_000,
  /** How long a stream's id is remembered after the stream ends. */
  endedMs: 3_600_000
} as const

/** The chunk length. A chunk fits into a record even if JSON escapes every character. */
const chunkLength = 400
const hashesPerBlock = 32
/** The bytes reserved for everything in a message body except its text. */
const envelopeBytes = 128

export interface Piece {
  readonly session: string
  readonly from: string
  readonly id: string
  readonly index: number
  readonly text: string
  readonly last: boolean
  readonly replyTo?: number | undefined
  readonly thread?: number | undefined
  readonly idleMs: number
}

type Place = Pick<Item<unknown>, 'owner' | 'key'>

const chunkKey = (id: string, index: number): string => `${id}/${`${index}`.padStart(6, '0')}`
const blockOf = (index: number): number => Math.floor(index / hashesPerBlock)
const lengthOf = ({ chunks, tail }: StoredStream): number => chunks * chunkLength + tail.length

function hashOf(streamId: string, { index, text, last, replyTo, thread }: Piece): string {
  const content = [streamId, text, last, index === 0 && [replyTo, thread]]
  return createHash('sha256').update(JSON.stringify(content)).digest('base64url').slice(0, 8)
}

/**
 * Returns the text that a piece adds. A trailing high surrogate is returned separately as `half`,
 * and held back for the next piece. Throws BAD_REQUEST for a lone surrogate that no piece can
 * complete.
 */
function wholeCharacters(before: StoredStream, piece: Piece): { text: string; half?: string } {
  const joined = (before.half ?? '') + piece.text
  const half = piece.last ? undefined : /[\ud800-\udbff]$/.exec(joined)?.[0]
  const text = half ? joined.slice(0, -1) : joined
  if (text.isWellFormed()) return { text, ...(half && { half }) }
  throw new RingsetError('BAD_REQUEST', 'the text contains an unpaired surrogate')
}

/**
 * Streamed messages. The text so far is stored as records in the conversation's home set, and
 * signals carry the pieces to connected readers. No process has state of its own. Pieces are not
 * edits, because edits are permanent, limited in number, and reach every sink.
 */
export class Streams {
  readonly #context: ServiceContext
  readonly #streams: Collection<StoredStream>
  readonly #chunks: Collection<string>
  readonly #hashes: Collection<PieceHashes>
  readonly #ends: Collection<StreamEnd>

  constructor(context: ServiceContext) {
    this.#context = context
    this.#streams = context.records.collection(botRecords.stream)
    this.#chunks = context.records.collection(botRecords.streamChunk)
    this.#hashes = context.records.collection(botRecords.streamHashes)
    this.#ends = context.records.collection(botRecords.streamEnd)
  }

  /** Registers the task that ends streams whose sender has stopped. */
  handleTasks(): void {
    this.#context.records.onDue(this.#streams, async ({ owner, key, value, version, dueAtMs }) => {
      const ended = {
        ...value,
        state: value.state === 'open' ? 'interrupted' : value.state
      } as const
      if (await this.#streams.put(owner, key, ended, { version, dueAtMs }))
        await this.#end({ owner, key }, ended)
    })
  }

  /**
   * Adds a piece; a retry has no effect. Returns the message after the last piece. Rejects with
   * IDEMPOTENCY_KEY_REUSED, STREAM_ENDED, BAD_REQUEST, BODY_TOO_LARGE, and any error with which a
   * message can be refused.
   * @param onSignal receives the number of members to whom the piece is sent.
   */
  async add(piece: Piece, onSignal: (memberCount: number) => void): Promise<StreamEnd['sent']> {
    const { session, from, id, index } = piece
    await this.#context.asUser(from).check(session)
    const owner = parseSession(session).routingKey
    const key = `${session}\n${from}\n${id}`
    const end = await compareAndSet<StreamEnd | undefined>(async () => {
      const stored = await this.#streams.get(owner, key)
      const earlier = stored ? undefined : await this.#ends.get(owner, key)
      const known = (stored ?? earlier)?.value
      if (known !== undefined) await this.#refuseOtherContent(owner, known, piece)
      if (earlier !== undefined) return earlier.value
      let stream = stored?.value ?? (await this.#begin(owner, piece))
      if (stream.state === 'open' && (index >= stream.pieces || piece.last)) {
        const extended = await this.#extend({ owner, key }, stored?.version ?? 0, stream, piece)
        if (extended === conflict) return conflict
        stream = extended
        onSignal(stream.memberCount)
      }
      return stream.state === 'open' ? undefined : await this.#end({ owner, key }, stream)
    })
    if (end === undefined) return undefined
    if (end.sent && piece.last && index === end.pieces - 1) return end.sent
    throw new RingsetError(end.refusal === undefined ? 'STREAM_ENDED' : errorCodeOf(end.refusal))
  }

  /** The open streams of a conversation that a user may see, oldest first. */
  async of(uid: string, session: string) {
    const parts = parseSession(session)
    const owner = parts.routingKey
    const { items } = await this.#streams.list(owner, {
      prefix: `${session}\n`,
      limit: streamLimits.shown
    })
    const open = items.map(({ value }) => value).filter(({ state }) => state === 'open')
    if (open.length === 0) return []
    const mayRead =
      parts.type === 'group'
        ? await this.#context.asUser(uid).roleIn(owner)
        : await this.#context
            .asUser(uid)
            .check(session)
            .then(
              () => true,
              () => false
            )
    if (!mayRead) return []
    open.sort((a, b) => a.beganAtMs - b.beganAtMs)
    return await Promise.all(
      open.map(async stream => ({
        ...stream,
        text: this.#isWithheld(stream) ? '' : await this.#textOf(owner, stream)
      }))
    )
  }

  /**
   * Refuses other content for an index that the stream has passed. The index alone makes a retry
   * harmless; the hashes keep a sender that reuses an id from losing its text without an error.
   */
  async #refuseOtherContent(
    owner: string,
    { id, pieces, digests }: Pick<StreamEnd, 'id' | 'pieces' | 'digests'>,
    piece: Piece
  ): Promise<void> {
    const { index } = piece
    if (id === undefined || index >= pieces) return
    const hash =
      digests?.[index] ??
      (await this.#hashes.get(owner, chunkKey(id, blockOf(index))))?.value[index]
    if (hash === undefined || hash === hashOf(id, piece)) return
    const text = `piece ${index} of the stream ${piece.id} was already sent with different content`
    throw new RingsetError('IDEMPOTENCY_KEY_REUSED', text)
  }

  /**
   * Adds a piece's hash to the stream. If a block of hashes is complete, returns the write for it.
   */
  #addHash(stream: StoredStream, piece: Piece): RecordChange[] {
    const { id, digests = {} } = stream
    const block = blockOf(Number(Object.keys(digests)[0] ?? piece.index))
    const isSameBlock = block === blockOf(piece.index)
    stream.digests = { ...(isSameBlock && digests), [piece.index]: hashOf(id, piece) }
    const dueAtMs = this.#context.clock.wallMs() + streamLimits.lifeMs + streamLimits.endedMs
    return isSameBlock ? [] : [this.#hashes.putting(chunkKey(id, block), digests, { dueAtMs })]
  }

  async #begin(owner: string, { session, from, replyTo, thread }: Piece): Promise<StoredStream> {
    const { asBackend, clock } = this.#context
    const { items } = await this.#streams.list(owner, {
      prefix: `${session}\n${from}\n`,
      limit: streamLimits.open
    })
    if (items.length === streamLimits.open) {
      throw new RingsetError(
        'RATE_LIMITED',
        `the bot already has ${items.length} open streams in this conversation`
      )
    }
    await this.#context.asUser(from).check(session, { text: ' ', replyTo, thread })
    return {
      session,
      from,
      replyTo,
      thread,
      id: randomBytes(9).toString('base64url'),
      beganAtMs: clock.wallMs(),
      memberCount: isGroup(session) ? (await asBackend().group(owner).info()).memberCount : 2,
      pieces: 0,
      sizeBytes: 0,
      chunks: 0,
      tail: '',
      state: 'open'
    }
  }

  async #extend({ owner, key }: Place, version: number, before: StoredStream, piece: Piece) {
    const { clock, config, records } = this.#context
    if (piece.index !== before.pieces) {
      throw new RingsetError('BAD_REQUEST', `the next piece must have index ${before.pieces}`)
    }
    const { text, half } = wholeCharacters(before, piece)
    if (config.limits.storedBytesPerUser > 0)
      await this.#context.asUser(piece.from).check(piece.session, text)
    const addedBytes = Buffer.byteLength(text)
    const stream: StoredStream = {
      ...before,
      pieces: before.pieces + 1,
      sizeBytes: before.sizeBytes + addedBytes,
      tail: before.tail + text,
      half,
      state: piece.last ? 'complete' : 'open'
    }
    if (stream.sizeBytes + envelopeBytes > config.limits.bodyBytes)
      throw new RingsetError('BODY_TOO_LARGE')
    if (!piece.last && clock.wallMs() > stream.beganAtMs + streamLimits.lifeMs)
      stream.state = 'interrupted'
    const changes = this.#addHash(stream, piece)
    for (; stream.tail.length >= chunkLength; stream.tail = stream.tail.slice(chunkLength)) {
      changes.push(
        this.#chunks.putting(
          chunkKey(stream.id, stream.chunks++),
          stream.tail.slice(0, chunkLength)
        )
      )
    }
    changes.push(
      this.#streams.putting(key, stream, { version, dueAtMs: clock.wallMs() + piece.idleMs })
    )
    if (!(await records.write(owner, changes))) return conflict
    if (this.#isWithheld(stream)) this.#signal(stream, 0, '')
    // A piece too large for a signal is omitted. Readers notice the gap and fetch the text.
    else if (addedBytes > signalPieceBytes) this.#signal(stream, lengthOf(stream), '')
    else this.#signal(stream, lengthOf(before), text)
    return stream
  }

  /**
   * Ends a stream. Each step is idempotent, and the stream's record remains a task until the last
   * step.
   */
  async #end({ owner, key }: Place, stream: StoredStream): Promise<StreamEnd> {
    const { clock, records } = this.#context
    // Chunks are deleted only after the end is stored, so until then this text is complete.
    const text = await this.#textOf(owner, stream)
    const { id, pieces, digests } = stream
    const end = await this.#ends.update(
      owner,
      key,
      async known => known ?? { id, pieces, digests, ...(await this.#store(stream, text)) },
      clock.wallMs() + streamLimits.endedMs
    )
    this.#signal(stream, 0, undefined)
    const changes = Array.from({ length: stream.chunks }, (_, i) =>
      this.#chunks.deleting(chunkKey(id, i))
    )
    changes.push(this.#streams.deleting(key))
    while (changes.length > 0) await records.write(owner, changes.splice(0, recordLimits.changes))
    return end
  }

  async #store(stream: StoredStream, text: string): Promise<Pick<StreamEnd, 'sent' | 'refusal'>> {
    const { session, from: uid, id, replyTo, thread } = stream
    const isComplete = stream.state === 'complete'
    const content = isComplete
      ? { text }
      : { text: `${text} […]`.trimStart(), customType: interruptedType }
    try {
      const body = { ...content, replyTo, thread }
      const { msgid, atMs } = await this.#context.asUser(uid).append({
        session,
        body,
        key: `stream ${id}`
      })
      return isComplete ? { sent: { session, msgid, atMs } } : {}
    } catch (error) {
      if (!isFinalRefusal(error)) throw error
      return isComplete ? { refusal: errorCodes[error.code].number } : {}
    }
  }

  /**
   * Whether the partial text is hidden from readers. The hook runs only on the complete message.
   * Until then, readers see only that the bot is writing.
   */
  #isWithheld({ from }: StoredStream): boolean {
    return hookWants(this.#context.config.hook, 'message', from)
  }

  async #textOf(owner: string, { id, chunks, tail }: StoredStream): Promise<string> {
    let text = ''
    if (chunks > 0) for await (const { value } of this.#chunks.all(owner, `${id}/`)) text += value
    return text.slice(0, chunks * chunkLength) + tail
  }

  #signal(
    { session, from, id, thread }: StoredStream,
    offset: number,
    text: string | undefined
  ): void {
    this.#context.signal({
      uid: from,
      session,
      name: 'stream',
      piece: { id, offset, text, thread }
    })
  }
}

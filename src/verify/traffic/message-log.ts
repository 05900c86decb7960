import type { MessagePath, MessageSample } from './message-sample.ts'

interface Piece {
  readonly dueMs: Float64Array
  readonly ackedMs: Float64Array
  readonly msgid: Float64Array
  readonly deliveredMs: Float64Array
  readonly liveWaitMs: Float64Array
  /** 1 if `MessageSample.ownWait` is true. */
  readonly ownWait: Uint8Array
  readonly number: Float64Array
  readonly path: Uint32Array
}

const rowsInPiece = 8_192

/**
 * Records when each message was due, acknowledged and delivered. Stored in columns: with millions
 * of objects, garbage collections would stop this process repeatedly and distort its measurements.
 */
export class MessageLog {
  readonly #pieces: Piece[] = []
  readonly #paths: MessagePath[] = []
  readonly #indexes = new Map<MessagePath, number>()
  /** Row → the time of its error. Errors are too rare for a column. */
  readonly #failedMs = new Map<number, number>()
  #count = 0

  get count(): number {
    return this.#count
  }

  /**
   * Adds a message.
   * @param path the message's path. Pass the same object for all messages with the same path.
   * @param number the message's clientMsgId in the history.
   * @returns the message's row.
   */
  add(path: MessagePath, number: number, dueMs: number): number {
    const row = this.#count++
    const at = row % rowsInPiece
    if (at === 0) this.#pieces.push(emptyPiece())
    const piece = this.#pieceOf(row)
    piece.path[at] = this.#indexOf(path)
    piece.number[at] = number
    piece.dueMs[at] = dueMs
    return row
  }

  pathOf(row: number): MessagePath {
    return this.#paths[this.#pieceOf(row).path[row % rowsInPiece]!]!
  }

  acked(row: number, atMs: number, msgid: number): void {
    const { ackedMs, msgid: msgids } = this.#pieceOf(row)
    ackedMs[row % rowsInPiece] = atMs
    msgids[row % rowsInPiece] = msgid
  }

  failed(row: number, atMs: number): void {
    this.#failedMs.set(row, atMs)
  }

  /** Records that the receiver has the message. Returns whether this is the first time. */
  delivered(row: number, atMs: number): boolean {
    const { deliveredMs } = this.#pieceOf(row)
    const at = row % rowsInPiece
    if (deliveredMs[at] !== 0) return false
    deliveredMs[at] = atMs
    return true
  }

  /**
   * Records that a device connected since `onlineMs` received the message. Messages from before
   * that time are not delivered live.
   * @param own whether the device belongs to the sender.
   */
  reached(row: number, onlineMs: number, atMs: number, own: boolean): void {
    const { ackedMs, liveWaitMs, ownWait } = this.#pieceOf(row)
    const at = row % rowsInPiece
    if (ackedMs[at] === 0 || ackedMs[at]! < onlineMs) return
    const waitedMs = atMs - ackedMs[at]!
    if (waitedMs <= liveWaitMs[at]!) return
    liveWaitMs[at] = waitedMs
    ownWait[at] = own ? 1 : 0
  }

  /** The row of a message by its number. Numbers must be added in ascending order. */
  rowOf(number: number): number | undefined {
    let low = 0
    let high = this.#count
    while (low < high) {
      const row = (low + high) >> 1
      if (this.#pieceOf(row).number[row % rowsInPiece]! < number) low = row + 1
      else high = row
    }
    const found = low < this.#count && this.#pieceOf(low).number[low % rowsInPiece] === number
    return found ? low : undefined
  }

  /** All messages in the order of their rows. Each call creates a new array. */
  samples(): MessageSample[] {
    const samples: MessageSample[] = []
    for (let row = 0; row < this.#count; row++) samples.push(this.#sampleOf(row))
    return samples
  }

  /**
   * Copies each field, because spreading `path` takes four times the memory and, with millions of
   * messages, 30 times as long.
   */
  #sampleOf(row: number): MessageSample {
    const piece = this.#pieceOf(row)
    const at = row % rowsInPiece
    const path = this.pathOf(row)
    return {
      session: path.session,
      sender: path.sender,
      receiver: path.receiver,
      senderSet: path.senderSet,
      homeSet: path.homeSet,
      receiverSet: path.receiverSet,
      number: piece.number[at]!,
      dueMs: piece.dueMs[at]!,
      ackedMs: piece.ackedMs[at]!,
      failedMs: this.#failedMs.get(row),
      msgid: piece.msgid[at]!,
      deliveredMs: piece.deliveredMs[at]!,
      liveWaitMs: piece.liveWaitMs[at]!,
      ownWait: piece.ownWait[at] === 1
    }
  }

  #pieceOf(row: number): Piece {
    return this.#pieces[Math.floor(row / rowsInPiece)]!
  }

  #indexOf(path: MessagePath): number {
    const known = this.#indexes.get(path)
    if (known !== undefined) return known
    const index = this.#paths.push(path) - 1
    this.#indexes.set(path, index)
    return index
  }
}

function emptyPiece(): Piece {
  return {
    dueMs: new Float64Array(rowsInPiece),
    ackedMs: new Float64Array(rowsInPiece),
    msgid: new Float64Array(rowsInPiece),
    deliveredMs: new Float64Array(rowsInPiece),
    liveWaitMs: new Float64Array(rowsInPiece),
    ownWait: new Uint8Array(rowsInPiece),
    number: new Float64Array(rowsInPiece),
    path: new Uint32Array(rowsInPiece)
  }
}

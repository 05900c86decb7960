import {
  type ByteWriter,
  id48,
  optional,
  record,
  uint,
  uintTo,
  type ValueOf
} from '@ringset/base/encoding'

/**
 * Deduplication window per device and session, for messages without a `MessageOrder`.
 * @limit Messages: message ids remembered per device and session, for messages without `order` → a
 * lower id is refused with `DUPLICATE_EXPIRED`
 */
export const defaultWindow = 64
/**
 * Maximum of `MessageOrder.window`.
 * @limit Messages: largest deduplication window that a sender can request with `order` →
 * `BAD_PACKET`; in the SDK further messages wait
 */
export const windowMax = 512

const fields = { stream: id48(), position: uint(), after: uint(), window: uintTo(windowMax) }
// Hand-coded, like the layouts in packets/message-codecs.ts.
export const orderRecord = record(fields, 'order', {
  write: writeOrder,
  read: r => ({
    stream: r.u48(),
    position: r.varint(),
    after: r.varint(),
    window: fields.window.read(r)
  })
})
export const appendOrderRecord = record({ ...fields, connSeq: uint() }, 'appendOrder', {
  write(w, value) {
    writeOrder(w, value)
    w.varint(value.connSeq)
  },
  read: r => ({
    stream: r.u48(),
    position: r.varint(),
    after: r.varint(),
    window: fields.window.read(r),
    connSeq: r.varint()
  })
})

function writeOrder(w: ByteWriter, value: Record<keyof typeof fields, number>): void {
  w.u48(value.stream)
  w.varint(value.position)
  w.varint(value.after)
  w.varint(value.window)
}

/**
 * Ordering metadata for one sender's messages to one session (ADR 70). A message is *open* until
 * the sender has its result or gives up on it.
 *
 * - `stream`: a random id of one run of the sender.
 * - `position`: a positive number that increases with each message that the stream sends to the
 *   session.
 * - `after`: position of the nearest earlier open message; 0 if there is none.
 * - `window`: number of positions from the oldest open message to this one, both included. The
 *   router remembers that many message ids.
 *
 * A retry has the same stream and position, and the current `after` and `window`.
 */
export type MessageOrder = ValueOf<typeof orderRecord>

/** `connSeq` identifies the device's connection, and is set by the gateway. 0 for a back end. */
export type AppendOrder = ValueOf<typeof appendOrderRecord>

/** Wire layout of `MessageOrder`. Messages without it are stored in arrival order. */
export const messageOrder = optional(orderRecord)
export const appendOrder = optional(appendOrderRecord)

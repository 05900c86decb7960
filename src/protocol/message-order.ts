import { id48, optional, record, uint, uintTo, type ValueOf } from '../base/fields.ts'

/** Number of message ids of a device in a session that are remembered without an order. */
export const defaultWindow = 64
/** Maximum of `MessageOrder.window`. */
export const windowMax = 512

const fields = { stream: id48(), position: uint(), after: uint(), window: uintTo(windowMax) }
const order = record(fields, 'order')
const connectedOrder = record({ ...fields, connSeq: uint() }, 'appendOrder')

/**
 * The place of a message among those of its sender to one session (ADR 70). A message is *open*
 * until the sender has its result or gives it up.
 *
 * - `stream`: a random id of one run of the sender.
 * - `position`: above 0, and above that of all earlier messages of the stream to the session.
 * - `after`: position of the nearest earlier open message; 0 if there is none.
 * - `window`: number of positions from the oldest open message to this one, both included. The
 *   router remembers that many message ids.
 *
 * A retry has the same stream and position, and the present `after` and `window`.
 */
export type MessageOrder = ValueOf<typeof order>

/** `connSeq`: of the device's connection, added by the gateway; 0 for a back end. */
export type AppendOrder = ValueOf<typeof connectedOrder>

/** A message without an order is stored when it arrives. */
export const messageOrder = optional(order)
export const appendOrder = optional(connectedOrder)

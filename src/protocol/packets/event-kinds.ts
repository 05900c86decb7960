import {
  added,
  bool,
  type Field,
  id48,
  list,
  oneOf,
  optional,
  record,
  struct,
  text,
  u8,
  u16,
  uint,
  uintTo,
  type ValueOf,
  variant
} from '@ringset/base/encoding'
import { notification, notificationFields } from '../push/notification-kinds.ts'
import { request } from './kind.ts'
import { device, deviceId, hardLimits, name, session, storedMessage, uid } from './layouts.ts'

/** Limits on the journal and its readers. */
export const eventLimits = {
  /**
   * A page ends when it reaches either limit, but always contains at least one event.
   * @limit Events and push: events per batch → the rest follows in the next batch
   */
  pageEvents: 5_000,
  /** @limit Events and push: size of a batch (bytes) → the rest follows in the next batch */
  pageBytes: 1024 * 1024,
  /** Maximum concurrent batches per sink and set. */
  lanes: 16,
  slots: 0xffff,
  errorBytes: 512,
  reasonBytes: 64,
  /**
   * Maximum dead-lettered events per sink and slot. At the limit, the slot's delivery pauses.
   * @limit Events and push: events that are dead-lettered, for one sink and slot → the later events
   * of the slot wait
   */
  deadLetters: 100,
  /** @limit Events and push: largest group whose messages cause `message.unread` → no event */
  remindedMembers: 100
} as const

/** Why a device disconnected. `lost` means that its gateway failed or the user's slot moved. */
const disconnectReasons = ['closed', 'replaced', 'kicked', 'banned', 'signed-out', 'lost'] as const
export type DisconnectReason = (typeof disconnectReasons)[number]

/** `devices` lists the user's devices that are connected after the change. */
const presence = { uid, device, devices: list(deviceId, 255) }

/**
 * The payload of an event. The journal stores this form, so a new type or enum value needs a
 * feature level. `gap` is never stored: it stands for events that were deleted before a reader got
 * them.
 */
const eventFact = variant({
  message: struct({ session, msgid: uint() }),
  read: struct({ session, uid, msgid: uint() }),
  connected: struct(presence),
  disconnected: struct({ ...presence, reason: oneOf(disconnectReasons) }),
  gap: struct({ missed: uint() }),
  push: struct(notificationFields),
  erased: struct({ uid })
})
export type EventFact = ValueOf<typeof eventFact>

/** `atMs` never decreases within a slot. `era` is the slot's era when the event was added. */
const plainItem = struct({ atMs: uint(), era: uint(), fact: eventFact }, 'journalItem')

/**
 * An event in the journal. `branch` is the branch of the log entry that added it, and is absent
 * before version 2.2.0. The branch keeps event ids unique when a set starts from older data and
 * reuses positions.
 */
export type JournalItem = ValueOf<typeof plainItem> & { branch?: number | undefined }

/**
 * A flag that is added to `era` to indicate that the item includes a branch. The flag is needed
 * because items have no length prefix.
 */
const branchFlag = 2 ** 20

export const journalItem: Field<JournalItem> = {
  ...plainItem,
  write(writer, item) {
    const { atMs, era, fact, branch } = item
    plainItem.write(writer, branch === undefined ? item : { atMs, era: era + branchFlag, fact })
    if (branch !== undefined) writer.u48(branch)
  },
  read(reader) {
    const item = plainItem.read(reader)
    if (item.era < branchFlag) return item
    return { ...item, era: item.era - branchFlag, branch: reader.u48() }
  }
}

/**
 * An item in a slot's journal, with the stored message that it refers to.
 * - `position`: the item's 1-based position in the slot, or 0 for a message found by a scan.
 * - `message`: the message as currently stored; absent if it has been deleted.
 * - `notification`: the current notification for a `push`; none if it is no longer wanted.
 * - `archivedFrom`: replaces `message` in a scan. The archive must contain the messages from this
 *   msgid up to the fact's `msgid`.
 * - `recipients`: for a delayed sink, the users who may need a reminder of the message.
 */
const journalEvent = record(
  {
    slot: u16(),
    position: uint(),
    item: journalItem,
    message: optional(storedMessage),
    notification: optional(notification),
    archivedFrom: optional(uint()),
    recipients: added(optional(list(uid, eventLimits.remindedMembers)), undefined)
  },
  'journalEvent'
)
export type JournalEvent = ValueOf<typeof journalEvent>

const scanAfter = optional(text(hardLimits.rowKeyBytes))
export const progressFields = {
  slot: u16(),
  slotEpoch: uint(),
  generation: uint(),
  position: uint(),
  scanAfter
}

/**
 * A sink's resume point in a slot. Only the archive reads it.
 * - `generation`: increases when the cursor is moved by other means, which invalidates batches in
 *   flight.
 * - `scanAfter`: the last key of an unfinished scan of the slot's messages.
 * - `start`: for the archive, the cursor before the batch.
 */
const sinkProgress = record(
  {
    ...progressFields,
    start: added(optional(record({ era: uint(), position: uint(), scanAfter })), undefined)
  },
  'sinkProgress'
)
export type SinkProgress = ValueOf<typeof sinkProgress>

const events = list(journalEvent, eventLimits.pageEvents)
const progress = list(sinkProgress, eventLimits.pageEvents)
const limit = uintTo(eventLimits.pageEvents)
const slotPosition = record({ slot: u16(), position: uint() }, 'slotPosition')
export type SlotPosition = ValueOf<typeof slotPosition>
const positions = list(slotPosition, eventLimits.slots)
const reason = text(eventLimits.reasonBytes)

/**
 * The outcome of an event that was not delivered normally.
 * - `refused`: the receiver rejected its content.
 * - `missed`: the receiver got it without its message, which had been deleted.
 * - `resent`: it had been dead-lettered, and has now been delivered.
 */
export const eventOutcome = struct(
  { slot: u16(), position: uint(), outcome: oneOf(['refused', 'missed', 'resent']), reason },
  'eventOutcome'
)
export type EventOutcome = ValueOf<typeof eventOutcome>

/** A dead-lettered event. `isDue` is true if it is queued for redelivery. */
export const deadLetterFields = { position: uint(), item: journalItem, reason, isDue: bool() }
const deadLetter = record({ slot: u16(), ...deadLetterFields }, 'deadLetter')
export type DeadLetter = ValueOf<typeof deadLetter>
export const deadLetterActions = ['list', 'resend', 'discard'] as const
export type DeadLetterAction = (typeof deadLetterActions)[number]

const exporter = { sink: name, bootId: id48() }
const fromNodes = { clients: false, gateways: false, users: false, waits: true } as const

/** Requests to the leader of a set for its events; see docs/build/events.md. */
export const eventKinds = {
  /**
   * Acquires or renews the lease to export to a sink. `error` comes from the last attempt, and
   * `warning` from the last check of the receiver.
   */
  ...request(
    'EVENTS_LEASE',
    220,
    struct({
      ...exporter,
      error: text(eventLimits.errorBytes),
      warning: optional(text(eventLimits.errorBytes))
    }),
    struct({ granted: bool() }),
    { ...fromNodes, effect: 'data', routing: 'explicit' }
  ),
  /**
   * Commits `delivered`, which is the previous response's `progress`. Returns the next events from
   * the slots where `slot % lanes` equals `lane`. `resent` holds the redelivered dead letters.
   * With `delayMs`, events are held back until they are that old, and have `recipients`.
   */
  ...request(
    'EVENTS_PULL',
    222,
    struct({
      ...exporter,
      lane: u8(),
      lanes: u8(),
      limit,
      delivered: progress,
      outcomes: optional(list(eventOutcome, eventLimits.pageEvents)),
      delayMs: added(optional(uint()), undefined)
    }),
    struct({ events, progress, resent: optional(positions) }),
    { ...fromNodes, effect: 'data', routing: 'explicit' }
  ),
  /**
   * Returns the events after the given positions in time order, skipping any before `fromMs`.
   * `more` is true if later events exist, or if a slot was omitted because this set does not
   * currently own it.
   */
  ...request(
    'EVENTS_READ',
    224,
    struct({ fromMs: uint(), after: positions, limit }),
    struct({ events, more: bool() }),
    { ...fromNodes, effect: 'none', routing: 'explicit' }
  ),
  /**
   * Seeks a sink to the given position in each slot. Position 0 means the first event at or after
   * `fromMs`. Only this set's slots are affected, and the response lists them.
   */
  ...request(
    'EVENTS_REPLAY',
    226,
    struct({ sink: name, fromMs: uint(), from: positions }),
    struct({ slots: list(u16(), eventLimits.slots) }),
    { ...fromNodes, effect: 'data', routing: 'explicit' }
  ),
  /**
   * Acts on the dead-lettered events at these positions; 0 means all events in a slot. The response
   * contains this set's slots, their number of dead letters, and the first of those dead letters.
   */
  ...request(
    'EVENTS_ASIDE',
    228,
    struct({ sink: name, action: oneOf(deadLetterActions), positions }),
    struct({
      slots: list(u16(), eventLimits.slots),
      count: uint(),
      events: list(deadLetter, eventLimits.pageEvents)
    }),
    { ...fromNodes, effect: 'data', routing: 'explicit' }
  )
} as const

import { RingsetError } from '@ringset/base'
import type { Cursor, LogPosition } from '@ringset/protocol/packets'
import { markOf, type StoredMark } from '../receiving/high-water-mark.ts'
import type { StoredValues } from './store.ts'

/** What a device has received. */
export interface Progress {
  readonly cursors: readonly Cursor[]
  /** The cursors include all messages up to this position; undefined if none is known. */
  readonly position: LogPosition | undefined
  /** The device has skipped the messages up to this time, even in sessions without a cursor. */
  readonly startMs?: number
  readonly highWaterMark?: StoredMark | undefined
}

/** The stored identity and progress of one device. */
export interface DeviceState extends Progress {
  /** The owner of the state: cursors and ids are only valid for one user. */
  readonly uid: string | undefined
  readonly deviceId: string | undefined
  /** Id of the cluster that the cursors belong to. */
  readonly cluster: string | undefined
  /** Ids of the clusters to which the device was connected before `cluster`. */
  readonly formerClusters: readonly string[]
  /** Lower bound of the unused message ids. */
  readonly nextClientMsgId: number
  /** The last connection's sequence number, or 0 if the device has not started yet. */
  readonly connSeq: number
}

/**
 * Unknown keys are ignored and kept. A later SDK that changes the meaning of a key stores a higher
 * number at the key `format`; without that key the format is 1.
 */
const storeFormat = 1
const cursorPrefix = 'cursor/'

/** The addresses of the server to which the store belongs. */
export const serverKey = 'server'
export const startKey = 'startMs'
export const positionKey = 'position'
export const markKey = 'highWaterMark'

export function positionText({ slotEpoch, index }: LogPosition): string {
  return `${slotEpoch}/${index}`
}

/** Parses a position. If it is invalid, the device just has to compare all its cursors. */
function positionOf(text = ''): LogPosition | undefined {
  const [, slotEpoch, index] = /^(\d{1,15})\/(\d{1,15})$/.exec(text) ?? []
  return index === undefined ? undefined : { slotEpoch: Number(slotEpoch), index: Number(index) }
}

export function cursorKey(session: string): string {
  return cursorPrefix + session
}

/** Whether a key that must hold a number holds something else. */
export function isDamagedCount(key: string, value: string): boolean {
  const isCount =
    ['nextClientMsgId', 'connSeq', startKey].includes(key) || key.startsWith(cursorPrefix)
  return isCount && !isCountText(value)
}

const isCountText = (text: string): boolean =>
  text !== '' && Number.isSafeInteger(Number(text)) && Number(text) >= 0

/** Throws STORE_DAMAGED or FORMAT_TOO_NEW. */
export function deviceState(values: StoredValues): DeviceState {
  const format = count(values, 'format', 1)
  if (format > storeFormat) {
    const text = `the store has format ${format}; this SDK reads format ${storeFormat}`
    throw new RingsetError('FORMAT_TOO_NEW', text, { format })
  }
  const cursors: Cursor[] = []
  for (const key of values.keys()) {
    if (!key.startsWith(cursorPrefix)) continue
    cursors.push({ session: key.slice(cursorPrefix.length), msgid: count(values, key, 0) })
  }
  return {
    uid: values.get('uid'),
    deviceId: values.get('deviceId'),
    cluster: values.get('cluster'),
    formerClusters: values.get('formerClusters')?.split(' ') ?? [],
    nextClientMsgId: count(values, 'nextClientMsgId', 1),
    connSeq: count(values, 'connSeq', 0),
    cursors,
    startMs: count(values, startKey, 0),
    position: positionOf(values.get(positionKey)),
    highWaterMark: markOf(values.get(markKey))
  }
}

function count(values: StoredValues, key: string, fallback: number): number {
  const value = values.get(key)
  if (value === undefined || isCountText(value)) return Number(value ?? fallback)
  throw new RingsetError(
    'STORE_DAMAGED',
    `the stored value at ${key.slice(0, 100)} is not a number`
  )
}

import { createHmac, timingSafeEqual } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import type { LogPosition } from '@ringset/protocol/packets'
import type { SessionValue } from '@ringset/protocol/records'
import { markOf, markText, type StoredMark } from '@ringset/sdk/internal/client'

/** The maximum size of a position's cursors, which must fit in an HTTP header. */
export const cursorsBytesMax = 1_350

/** What a client has received beyond its stored session (ADR 126). */
export interface SyncPosition {
  /** Identifies the `SyncDevice` that issued this position. */
  readonly issuer: number
  readonly cursors: ReadonlyMap<string, number>
  /** The state that the cursors are relative to; undefined in the positions of version 2.0.0. */
  readonly basis: Basis | undefined
  /** The position in the `include` events. Undefined unless the call had `include`. */
  readonly states?: StatesPosition | undefined
}

/** Tracks which `include` events a client has received. */
export interface StatesPosition {
  /** How many of the device's responses contained such events. */
  readonly answers: number
  /** The client has all conversation changes up to this position in its set's log. */
  readonly log: LogPosition | undefined
  /** The sum of the checksums of the client's profiles. */
  readonly profiles: number
}

/** The maximum number of bytes that a `StatesPosition` adds to a position. */
export const statesBytesMax = 80

/** The state to which the cursors of a position must be added. */
export interface Basis {
  readonly clusterId: number
  readonly revision: Revision
  readonly mark: StoredMark | undefined
}

export type Revision = NonNullable<SessionValue['revision']>

export function encodePosition(secret: string, position: SyncPosition): string {
  const { issuer, cursors, basis, states } = position
  const { clusterId, revision, mark } = basis!
  const items = [issuer, [...cursors], clusterId, revision.count, revision.digest]
  const log = states?.log ? markText({ position: states.log, atMs: 0 }) : ''
  const ofStates = states ? [states.answers, log, states.profiles] : []
  const json = JSON.stringify([...items, mark ? markText(mark) : '', ...ofStates])
  const text = Buffer.from(json).toString('base64url')
  return `${text}.${macOf(secret, text)}`
}

/** Checks the form of a position that a client has sent. Throws BAD_REQUEST. */
export function checkPosition(given: string): void {
  if (/^[\w-]{1,1977}\.[\w-]{22}$/.test(given)) return
  throw new RingsetError(
    'BAD_REQUEST',
    '`since` must be the unmodified position from a previous response; omit it to resume after the last acknowledged event'
  )
}

/**
 * Decodes a position; undefined if another stored session has signed it.
 * @param given the encoded position, which must have passed `checkPosition`.
 */
export function decodePosition(secret: string, given: string): SyncPosition | undefined {
  const [text = '', mac = ''] = given.split('.')
  if (!timingSafeEqual(Buffer.from(mac), Buffer.from(macOf(secret, text)))) return undefined
  const json = Buffer.from(text, 'base64url').toString()
  const [issuer, cursors, clusterId, count, digest, mark, answers, log, profiles] = JSON.parse(json)
  const basis = { clusterId, revision: { count, digest }, mark: markOf(mark) }
  return {
    issuer,
    cursors: new Map(cursors),
    basis: clusterId === undefined ? undefined : basis,
    states: answers === undefined ? undefined : { answers, log: markOf(log)?.position, profiles }
  }
}

/**
 * Returns the time of a position's log mark, or 0 if it has none. Does not verify the signature.
 */
export function claimedTimeMs(given: string): number {
  try {
    const [, , , , , mark] = JSON.parse(Buffer.from(given.split('.')[0]!, 'base64url').toString())
    return markOf(mark)?.atMs ?? 0
  } catch {
    return 0
  }
}

const macOf = (secret: string, text: string): string =>
  createHmac('sha256', secret).update(text).digest('base64url').slice(0, 22)

import { randomBytes } from 'node:crypto'
import type { Generation } from '@ringset/protocol/records'

export const firstGeneration: Generation = { step: 0, id: '', atMs: 0 }

/**
 * A secret younger than this does not invalidate other secrets, so concurrent requests from several
 * tabs are safe.
 */
const settleMs = 60_000

export function newGeneration(step: number, nowMs: number): Generation {
  return { step, id: randomBytes(8).toString('hex'), atMs: Math.floor(nowMs) }
}

export function isSettled({ atMs }: Generation, nowMs: number): boolean {
  return nowMs - atMs >= settleMs
}

/**
 * Whether a renewal secret has been replaced. Any step later than `used` is valid, because a
 * restored backup has an earlier `used`.
 * @param used the newest secret that was exchanged for another.
 */
export function isReplaced(given: Generation, used = firstGeneration): boolean {
  return given.step <= used.step && given.id !== used.id
}

/** The origin of a renewal secret. The first secret of a user who is not a guest has none. */
export function renewalOrigin({ step, id, atMs } = firstGeneration, isGuest = false) {
  if (isGuest) return `${step}-${id}-${atMs}-guest`
  return step === 0 ? undefined : `${step}-${id}-${atMs}`
}

/** The inverse of `renewalOrigin`. */
export function parseRenewalOrigin(text: string | undefined): {
  generation: Generation
  isGuest?: true
} {
  if (text === undefined) return { generation: firstGeneration }
  const [step, id = '', atMs, mark] = text.split('-')
  const generation = { step: Number(step), id, atMs: Number(atMs) }
  return { generation, ...(mark === 'guest' && { isGuest: true }) }
}

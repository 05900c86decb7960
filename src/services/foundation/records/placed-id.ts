import { randomInt } from 'node:crypto'

/**
 * A random 12-digit hex id that makes a name hash to a desired slot. If that is impossible, as in
 * another tenant, returns any id.
 */
export function placedId(slotCount: number, hasWantedSlot: (id: string) => boolean): string {
  for (let attemptsLeft = 32 * slotCount; ; attemptsLeft--) {
    const id = randomInt(2 ** 48 - 1)
      .toString(16)
      .padStart(12, '0')
    if (attemptsLeft === 0 || hasWantedSlot(id)) return id
  }
}

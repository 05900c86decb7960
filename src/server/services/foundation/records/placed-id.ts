import { randomInt } from 'node:crypto'

/**
 * A random id of 12 hex digits, with which a name gets a wanted slot. If the name cannot have such
 * a slot, as in another tenant, any id.
 */
export function placedId(slotCount: number, hasWantedSlot: (id: string) => boolean): string {
  for (let attemptsLeft = 32 * slotCount; ; attemptsLeft--) {
    const id = randomInt(2 ** 48 - 1)
      .toString(16)
      .padStart(12, '0')
    if (attemptsLeft === 0 || hasWantedSlot(id)) return id
  }
}

import { hash } from 'node:crypto'
import { expect, it } from 'vitest'
import { sha256 } from './sha256.ts'

it("equals Node's SHA-256 at every length around the block boundaries", () => {
  for (let length = 0; length <= 1_100; length++) {
    const message = Uint8Array.from({ length }, (_, i) => i * 131 + length)
    expect(Buffer.from(sha256(message)).toString('hex')).toBe(hash('sha256', message))
  }
})

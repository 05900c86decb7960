/**
 * Eight tables of 256 numbers, so that eight bytes take eight lookups without an inner loop
 * ("slicing by 8", Kounavis and Berry 2005).
 */
const tables = new Int32Array(8 * 256)
for (let i = 0; i < 256; i++) {
  let c = i
  for (let k = 0; k < 8; k++) c = c & 1 ? 0x82f63b78 ^ (c >>> 1) : c >>> 1
  tables[i] = c
}
for (let i = 256; i < tables.length; i++) {
  const before = tables[i - 256]!
  tables[i] = tables[before & 0xff]! ^ (before >>> 8)
}

/** CRC-32C (Castagnoli) of bytes[from … to), as in LevelDB's files. */
export function crc32c(bytes: Uint8Array, from = 0, to = bytes.length): number {
  const table = tables
  let c = -1
  let at = from
  const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (; at + 8 <= to; at += 8) {
    const low = c ^ words.getInt32(at, true)
    const high = words.getInt32(at + 4, true)
    c =
      table[0x700 | (low & 0xff)]! ^
      table[0x600 | ((low >>> 8) & 0xff)]! ^
      table[0x500 | ((low >>> 16) & 0xff)]! ^
      table[0x400 | (low >>> 24)]! ^
      table[0x300 | (high & 0xff)]! ^
      table[0x200 | ((high >>> 8) & 0xff)]! ^
      table[0x100 | ((high >>> 16) & 0xff)]! ^
      table[high >>> 24]!
  }
  for (; at < to; at++) c = table[(c ^ bytes[at]!) & 0xff]! ^ (c >>> 8)
  return ~c >>> 0
}

/** A checksum as LevelDB stores it: see `unmasked`. */
export function masked(checksum: number): number {
  return (((checksum >>> 15) | (checksum << 17)) + 0xa282ead8) >>> 0
}

/**
 * Reverses LevelDB's checksum masking. LevelDB stores checksums rotated and shifted, because a
 * checksum over bytes that contain checksums is weak.
 */
export function unmasked(stored: number): number {
  const rotated = (stored - 0xa282ead8) >>> 0
  return ((rotated >>> 17) | (rotated << 15)) >>> 0
}

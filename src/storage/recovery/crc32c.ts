/**
 * Eight tables, so that eight bytes take eight look-ups without an inner loop ("slicing by 8",
 * Kounavis and Berry 2005).
 */
const tables = Array.from({ length: 8 }, () => new Int32Array(256))
for (let i = 0; i < 256; i++) {
  let c = i
  for (let k = 0; k < 8; k++) c = c & 1 ? 0x82f63b78 ^ (c >>> 1) : c >>> 1
  tables[0]![i] = c
}
for (let i = 0; i < 256; i++) {
  for (let t = 1; t < 8; t++) {
    const before = tables[t - 1]![i]!
    tables[t]![i] = tables[0]![before & 0xff]! ^ (before >>> 8)
  }
}
const [t0, t1, t2, t3, t4, t5, t6, t7] = tables as [
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array
]

/** CRC-32C (Castagnoli) of bytes[from … to), as in LevelDB's files. */
export function crc32c(bytes: Uint8Array, from = 0, to = bytes.length): number {
  let c = -1
  let at = from
  for (; at + 8 <= to; at += 8) {
    c ^= bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    c =
      t7[c & 0xff]! ^
      t6[(c >>> 8) & 0xff]! ^
      t5[(c >>> 16) & 0xff]! ^
      t4[c >>> 24]! ^
      t3[bytes[at + 4]!]! ^
      t2[bytes[at + 5]!]! ^
      t1[bytes[at + 6]!]! ^
      t0[bytes[at + 7]!]!
  }
  for (; at < to; at++) c = t0[(c ^ bytes[at]!) & 0xff]! ^ (c >>> 8)
  return ~c >>> 0
}

/**
 * LevelDB stores checksums rotated and shifted, because a checksum over bytes that contain
 * checksums is weak.
 */
export function unmasked(stored: number): number {
  const rotated = (stored - 0xa282ead8) >>> 0
  return ((rotated >>> 17) | (rotated << 15)) >>> 0
}

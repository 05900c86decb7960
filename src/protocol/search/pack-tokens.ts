interface Token {
  readonly kind: 'scalar' | 'string' | 'array' | 'map'
  readonly headBytes: number
  /** The number of bytes, elements or pairs that follow the head. */
  readonly length: number
}

const fixed = (kind: Token['kind'], length: number): Token => ({ kind, headBytes: 1, length })

function sized(bytes: Uint8Array, at: number, kind: Token['kind'], sizeBytes: number): Token {
  const end = Math.min(at + 1 + sizeBytes, bytes.length)
  let length = 0
  for (let i = at + 1; i < end; i++) length = length * 256 + bytes[i]!
  return { kind, headBytes: 1 + sizeBytes, length }
}

/**
 * Reads the MessagePack token at `at`. Returns undefined for extensions and at the end of input.
 */
export function tokenAt(bytes: Uint8Array, at: number): Token | undefined {
  const first = bytes[at]
  if (first === undefined || first === 0xc1) return undefined
  if (first < 0x80 || first >= 0xe0) return fixed('scalar', 0)
  if (first < 0xa0) return fixed(first < 0x90 ? 'map' : 'array', first & 0x0f)
  if (first < 0xc0) return fixed('string', first & 0x1f)
  if (first < 0xc4) return fixed('scalar', 0)
  if (first < 0xc7) return sized(bytes, at, 'scalar', 1 << (first - 0xc4))
  if (first < 0xca) return undefined
  // Floats, then unsigned and signed integers.
  if (first < 0xd4) return fixed('scalar', 1 << (first & 3))
  if (first < 0xd9) return undefined
  if (first < 0xdc) return sized(bytes, at, 'string', 1 << (first - 0xd9))
  return sized(bytes, at, first < 0xde ? 'array' : 'map', 2 << (first & 1))
}

/** Extracts the string bytes for an ASCII key from a MessagePack map without decoding the rest. */
export function stringAtKey(bytes: Uint8Array, key: string): Uint8Array | undefined {
  return stringAt(bytes, valueAtKey(bytes, 0, key))
}

/** Like `stringAtKey`, but extracts `field` from the first `count` maps in the array at `key`. */
export function stringsInList(
  bytes: Uint8Array,
  key: string,
  field: string,
  count: number
): Uint8Array[] {
  const found: Uint8Array[] = []
  const start = valueAtKey(bytes, 0, key) ?? bytes.length
  const array = tokenAt(bytes, start)
  // Call `endOf` only to enforce its work limit.
  if (array?.kind !== 'array' || endOf(bytes, start) === undefined) return found
  let at = start + array.headBytes
  for (let i = 0; i < Math.min(array.length, count); i++, at = endOf(bytes, at)!) {
    const value = stringAt(bytes, valueAtKey(bytes, at, field))
    if (value !== undefined) found.push(value)
  }
  return found
}

/** Returns the offset of `key`'s value in the map that begins at `start`. */
function valueAtKey(bytes: Uint8Array, start: number, key: string): number | undefined {
  const map = tokenAt(bytes, start)
  if (map?.kind !== 'map') return undefined
  let at: number | undefined = start + map.headBytes
  for (let pair = 0; pair < Math.min(map.length, pairsMax) && at !== undefined; pair++) {
    const name = stringAt(bytes, at)
    at = endOf(bytes, at)
    if (at === undefined) break
    const isKey = name?.length === key.length && name.every((b, i) => b === key.charCodeAt(i))
    if (isKey) return at
    at = endOf(bytes, at)
  }
  return undefined
}

/** Work limits for one map: the number of pairs, and tokens per value. */
const pairsMax = 16
const tokensMax = 2_500

function stringAt(bytes: Uint8Array, at = bytes.length): Uint8Array | undefined {
  const token = tokenAt(bytes, at)
  if (token?.kind !== 'string') return undefined
  return bytes.subarray(at + token.headBytes, at + token.headBytes + token.length)
}

function endOf(bytes: Uint8Array, start: number): number | undefined {
  let at = start
  for (let open = 1, count = 0; open > 0; open--) {
    const token = count++ < tokensMax ? tokenAt(bytes, at) : undefined
    if (token === undefined) return undefined
    at += token.headBytes
    if (token.kind === 'map') open += 2 * token.length
    else if (token.kind === 'array') open += token.length
    else at += token.length
  }
  return at
}

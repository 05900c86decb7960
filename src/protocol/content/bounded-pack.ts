import { Packr } from 'msgpackr/pack'
import { tokenAt } from '../search/pack-tokens.ts'

/** Bounds of one MessagePack value. Each key of a map counts as a value too. */
export interface PackLimits {
  readonly depth: number
  readonly values: number
}

const packr = new Packr({ useRecords: false, mapsAsObjects: true, int64AsType: 'number' })

/** @param value has a `Map` for each map, so that no key has a special meaning. */
export function pack(value: unknown): Uint8Array {
  // The result shares its memory with other results.
  return new Uint8Array(packr.pack(value))
}

/**
 * Decodes the bytes of another user; undefined unless they are one plain value within the limits.
 * msgpackr has no option that refuses extensions: its records compile code, and its references make
 * cycles. So the tokens are checked before it sees them.
 */
export function unpack(bytes: Uint8Array, limits: PackLimits): unknown {
  // msgpackr adds a property to its input.
  return isPlain(bytes, limits) ? packr.unpack(bytes.subarray()) : undefined
}

/** The values that `unpack` examines at most. */
export function countValues(bytes: Uint8Array, limits: PackLimits): number {
  let values = 0
  for (let at = 0; values < limits.values; values++) {
    const token = tokenAt(bytes, at)
    if (token === undefined) break
    at += token.headBytes + (token.kind === 'map' || token.kind === 'array' ? 0 : token.length)
  }
  return values
}

/** Whether the bytes are exactly one value without extensions, and all keys are strings. */
function isPlain(bytes: Uint8Array, limits: PackLimits): boolean {
  const open = [{ remaining: 1, isMap: false }]
  let at = 0
  for (let values = 0; values < limits.values; values++) {
    const parent = open.at(-1)!
    const token = tokenAt(bytes, at)
    const isKey = parent.isMap && parent.remaining % 2 === 0
    if (token === undefined || (isKey && token.kind !== 'string')) return false
    const { kind, headBytes, length } = token
    parent.remaining--
    at += headBytes
    if (kind === 'map') open.push({ remaining: 2 * length, isMap: true })
    else if (kind === 'array') open.push({ remaining: length, isMap: false })
    else at += length
    if (open.length > limits.depth + 1) return false
    while (open.at(-1)?.remaining === 0) open.pop()
    if (open.length === 0) return at === bytes.length
  }
  return false
}

import { platformBytes } from '@ringset/base/encoding'
import { tokenAt } from '../search/pack-tokens.ts'
import { scalarOf } from './pack-values.ts'

/** Limits on one MessagePack value. Map keys count as values too. */
export interface PackLimits {
  readonly depth: number
  readonly values: number
}

/**
 * Decodes untrusted bytes. Returns undefined unless they are a single plain value within the
 * limits. Keys must be strings, strings must be UTF-8, and integers must fit in a double.
 * Extensions are refused, because in libraries they can compile code or create cycles.
 */
export function unpack(bytes: Uint8Array, limits: PackLimits): unknown {
  let at = 0
  let values = 0
  const read = (depth: number, isKey = false): unknown => {
    const token = values++ < limits.values ? tokenAt(bytes, at) : undefined
    if (token === undefined || (isKey && token.kind !== 'string')) throw new RangeError()
    const { kind, headBytes, length } = token
    const start = at
    at += headBytes
    if (kind === 'array' || kind === 'map') {
      if (depth >= limits.depth || length > limits.values) throw new RangeError()
      if (kind === 'array') return Array.from({ length }, () => read(depth + 1))
      const readPair = () => [keyOf(read(depth + 1, true)), read(depth + 1)]
      return Object.fromEntries(Array.from({ length }, readPair))
    }
    at += length
    if (at > bytes.length) throw new RangeError()
    return kind === 'string'
      ? stringOf(bytes.subarray(start + headBytes, at))
      : scalarOf(bytes.subarray(start, at))
  }
  try {
    const value = read(0)
    return at === bytes.length ? value : undefined
  } catch {
    return undefined
  }
}

/** An upper bound on the number of values that `unpack` examines. */
export function countValues(bytes: Uint8Array, limits: PackLimits): number {
  let values = 0
  for (let at = 0; values < limits.values; values++) {
    const token = tokenAt(bytes, at)
    if (token === undefined) break
    at += token.headBytes + (token.kind === 'map' || token.kind === 'array' ? 0 : token.length)
  }
  return values
}

/** Renames `__proto__`, which would change the prototype of any object that it is copied to. */
const keyOf = (key: unknown): unknown => (key === '__proto__' ? '__proto_' : key)

function stringOf(bytes: Uint8Array): string {
  const text = platformBytes.decode(platformBytes.view(bytes))
  if (text.includes('\ufffd') && !platformBytes.isUtf8(bytes)) throw new RangeError()
  return text
}

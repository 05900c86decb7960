import { platformBytes } from '@ringset/base/encoding'
import { parseExactJson } from '@ringset/base/input'
import { admitJson, type ShapeLimits } from '../work/json-shape.ts'
import { handlerLimits } from './handler-kinds.ts'

/* Ensures that request data and handler results are either delivered unchanged or refused. */

/**
 * Limits the number of values in request data, which is user-supplied. Results have no such limit,
 * because they come from the operator's code.
 */
export const dataShape: ShapeLimits = { values: handlerLimits.values, depth: handlerLimits.depth }
export const resultShape: ShapeLimits = { ...dataShape, values: Number.POSITIVE_INFINITY }

/**
 * Serializes a value as JSON, with `null` for undefined. A property whose value is undefined is
 * omitted. Throws a TypeError for a value that JSON would change, such as a Map, a Date or NaN.
 */
export function exactJson(value: unknown): string {
  return JSON.stringify(value ?? null, function (this: Record<string, unknown>, key, converted) {
    const given = this[key]
    const isOmitted = given === undefined && !Array.isArray(this)
    if (isOmitted || (given === converted && isJsonValue(given))) return converted
    const type = typeof given === 'object' ? given?.constructor?.name : typeof given
    const what = typeof given === 'number' ? given : `a value of type ${type}`
    throw new TypeError(`${what}${key && ` at ${JSON.stringify(key)}`} is not JSON`)
  })
}

function isJsonValue(value: unknown): boolean {
  if (typeof value !== 'object') {
    return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)
  }
  if (value === null || Array.isArray(value)) return true
  const prototype = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/**
 * Parses UTF-8 JSON. Throws REQUEST_TOO_LARGE, and a SyntaxError for bytes that are not JSON or
 * whose value would change: see `parseExactJson`.
 */
export function exactValue(bytes: Buffer, shape: ShapeLimits): unknown {
  const text = platformBytes.decode(bytes, 0, bytes.length)
  if (text.includes('\ufffd') && !platformBytes.isUtf8(bytes)) {
    throw new SyntaxError('the text is not UTF-8')
  }
  admitJson(text, shape)
  return parseExactJson(text)
}

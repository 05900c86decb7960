import { RingsetError } from '@ringset/base'
import { endOfString } from '@ringset/base/input'

/** Structural limits of a document. Object keys do not count as values. */
export interface ShapeLimits {
  readonly values: number
  readonly depth: number
}

const quote = 0x22
const comma = 0x2c
/** Setting this ASCII bit turns a bracket into a brace. */
const braceBit = 0x20
const openBrace = 0x7b
const closeBrace = 0x7d

/**
 * Counts the values of a JSON text without parsing it, in one pass that allocates nothing. The
 * count is exact for a valid text, except that an empty list or object counts twice.
 * Throws REQUEST_TOO_LARGE as soon as a limit is exceeded.
 */
export function admitJson(json: string, limits: ShapeLimits): number {
  let values = 1
  let depth = 0
  for (let at = 0; at < json.length; at++) {
    const code = json.charCodeAt(at)
    if (code === quote) at = endOfString(json, at)
    else if ((code | braceBit) === closeBrace) depth--
    else if (code === comma || (code | braceBit) === openBrace) {
      if (code !== comma) depth++
      checkShape(++values, depth, limits)
    }
  }
  return values
}

/** Throws REQUEST_TOO_LARGE if a document has too many values, or is nested too deeply. */
export function checkShape(values: number, depth: number, limits: ShapeLimits): void {
  if (values <= limits.values && depth <= limits.depth) return
  const limit = depth > limits.depth ? `${limits.depth} levels` : `${limits.values} values`
  throw new RingsetError('REQUEST_TOO_LARGE', `a request may have at most ${limit}`)
}

import { RingsetError } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import { hardLimits } from './packets/layouts.ts'
import { checkUid, parseSession } from './session.ts'

/**
 * Validates an application-supplied value and converts it to the internal form. `name` is the path
 * of the value, such as `append.body`. Throws INVALID_ARGUMENT or a more specific code (BAD_UID,
 * BAD_SESSION, BODY_TOO_LARGE).
 */
export type Rule<T> = (value: unknown, name: string) => T

type Rules = Readonly<Record<string, Rule<unknown>>>
type Checked<R extends Rules> = { readonly [K in keyof R]: ReturnType<R[K]> }

/** The longest delay that Node.js timers support. */
const maxTimerMs = 2 ** 31 - 1

/**
 * Checks an object with named fields. Rejects unknown fields: they are typos or options from
 * another version, and would have no effect.
 */
export function fields<R extends Rules>(rules: R): Rule<Checked<R>> {
  const names = Object.keys(rules)
  return (value, name) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      throw invalid(name, 'an object', value)
    }
    const given = value as Readonly<Record<string, unknown>>
    for (const key of Object.keys(given)) {
      if (Object.hasOwn(rules, key) || given[key] === undefined) continue
      const text = `${name} has no field ${key}; its fields are ${names.join(', ')}`
      throw new RingsetError('INVALID_ARGUMENT', text, { argument: `${name}.${key}` })
    }
    const checked: Record<string, unknown> = {}
    for (const key of names) checked[key] = rules[key]!(given[key], `${name}.${key}`)
    return checked as Checked<R>
  }
}

/** Makes a rule optional. `undefined` selects the default; `null` does not. */
export function optional<T>(rule: Rule<T>): Rule<T | undefined>
export function optional<T>(rule: Rule<T>, fallback: T): Rule<T>
export function optional<T>(rule: Rule<T>, fallback?: T): Rule<T | undefined> {
  return (value, name) => (value === undefined ? fallback : rule(value, name))
}

/** A non-empty string. */
export function text(limitBytes: number): Rule<string> {
  return (value, name) => {
    if (typeof value !== 'string' || value === '') throw invalid(name, 'a non-empty string', value)
    // Reject lone surrogates, which have no UTF-8 form and would be replaced silently.
    if (!value.isWellFormed()) throw invalid(name, 'well-formed Unicode', value)
    if (platformBytes.encodedLength(value) > limitBytes) {
      throw invalid(name, `at most ${limitBytes} bytes of UTF-8`, value)
    }
    return value
  }
}

export const uid: Rule<string> = (value, name) => {
  if (typeof value !== 'string') throw invalid(name, 'a string', value)
  checkUid(value)
  return value
}

/** A message's idempotency key. */
export const key: Rule<string> = text(1_024)

export const session: Rule<string> = (value, name) => {
  if (typeof value !== 'string') throw invalid(name, 'a session id', value)
  parseSession(value)
  return value
}

/** An integer in an inclusive range. */
export function integer(min: number, max: number = Number.MAX_SAFE_INTEGER): Rule<number> {
  return (value, name) => {
    if (Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max) {
      return value as number
    }
    const upTo = max === Number.MAX_SAFE_INTEGER ? ' or more' : ` to ${max}`
    throw invalid(name, `a whole number, ${min}${upTo}`, value)
  }
}

/** A duration for a timer, 1 ms to 24 days. */
export const durationMs: Rule<number> = (value, name) => {
  if (typeof value === 'number' && value >= 1 && value <= maxTimerMs) return value
  throw invalid(name, `a number of milliseconds from 1 to ${maxTimerMs}`, value)
}

/** A message body: bytes, or a string that is encoded as UTF-8. */
export const body: Rule<Buffer> = (value, name) => {
  let bytes: Buffer
  if (typeof value === 'string') {
    if (!value.isWellFormed()) throw invalid(name, 'well-formed Unicode', value)
    bytes = platformBytes.encode(value)
  } else if (value instanceof Uint8Array) {
    bytes = platformBytes.view(value)
  } else {
    throw invalid(name, 'a string or a Uint8Array', value)
  }
  if (bytes.length > hardLimits.bodyBytes) {
    const message = `${name} is ${bytes.length} bytes; the limit is ${hardLimits.bodyBytes}`
    throw new RingsetError('BODY_TOO_LARGE', message, { bytes: bytes.length })
  }
  return bytes
}

export function list<T>(rule: Rule<T>, minItems: number, maxItems: number): Rule<T[]> {
  return (value, name) => {
    if (!Array.isArray(value)) throw invalid(name, 'an array', value)
    if (value.length < minItems || value.length > maxItems) {
      throw invalid(name, `an array of ${minItems} to ${maxItems} items`, value)
    }
    return Array.from(value, (item, i) => rule(item, `${name}[${i}]`))
  }
}

export function oneOf<T extends string>(values: readonly T[]): Rule<T> {
  return (value, name) => {
    if (values.includes(value as T)) return value as T
    throw invalid(name, `one of ${values.join(', ')}`, value)
  }
}

const maxAddresses = 1_000

/**
 * A string in a given format.
 * @param parse must throw if the text is not in that format.
 */
export function parsed(form: string, parse: (text: string) => unknown): Rule<string> {
  return (value, name) => {
    if (typeof value !== 'string') throw invalid(name, form, value)
    try {
      parse(value)
    } catch (cause) {
      throw invalid(name, form, value, cause)
    }
    return value
  }
}

/**
 * Addresses in a given format.
 * @param parse must throw if an address is not in that format.
 */
export function addresses(form: string, parse: (text: string) => unknown): Rule<string[]> {
  return list(parsed(form, parse), 1, maxAddresses)
}

export const flag: Rule<boolean> = (value, name) => {
  if (typeof value === 'boolean') return value
  throw invalid(name, 'true or false', value)
}

export const signal: Rule<AbortSignal> = (value, name) => {
  if (value instanceof AbortSignal) return value
  throw invalid(name, 'an AbortSignal', value)
}

/** A function. Its parameters and its result cannot be checked here. */
export function callable<T extends (...parameters: never[]) => unknown>(): Rule<T> {
  return (value, name) => {
    if (typeof value === 'function') return value as T
    throw invalid(name, 'a function', value)
  }
}

/** An object with the given methods. */
export function instance<T>(...methods: (keyof T & string)[]): Rule<T> {
  return (value, name) => {
    const given = value as Record<string, unknown> | null | undefined
    if (methods.every(method => typeof given?.[method] === 'function')) return value as T
    throw invalid(name, `an object with the methods ${methods.join(', ')}`, value)
  }
}

/** The error for an argument that does not match `wanted`. */
export function invalid(
  name: string,
  wanted: string,
  value: unknown,
  cause?: unknown
): RingsetError {
  const message = `${name} must be ${wanted}, not ${describeValue(value)}`
  return new RingsetError('INVALID_ARGUMENT', message, { argument: name }, cause)
}

function describeValue(value: unknown): string {
  if (typeof value === 'string')
    return value === '' ? 'an empty string' : JSON.stringify(truncateText(value))
  if (Array.isArray(value)) return `an array of ${value.length} items`
  if (typeof value === 'object' && value !== null) return 'an object'
  return typeof value === 'function' ? 'a function' : String(value)
}

function truncateText(value: string): string {
  return value.length > 60 ? `${value.slice(0, 60)}…` : value
}

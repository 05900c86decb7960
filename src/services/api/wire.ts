import {
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  isFieldSet,
  type JsonObject,
  type JsonValue,
  type Message,
  ScalarType,
  toBinary,
  toJson
} from '@bufbuild/protobuf'
import { type Value, ValueSchema } from '@bufbuild/protobuf/wkt'
import { RingsetError } from '@ringset/base'
import { parseExactJson, withSortedKeys } from '@ringset/base/input'
import { textOfBody } from '@ringset/net/http'
import { StreamMessageRequestSchema } from '@ringset/net/proto/api'
import { type Fields, isStruct, isValue } from '@ringset/net/rpc'
import { admitJson, type ShapeLimits } from '@ringset/protocol/packets'
import { withBase64 } from '@ringset/protocol/server'
import { admitBinary, admitParsed, checkItems, rulesOf } from './admission.ts'

/** Defaults for omitted string fields, by name. */
export type Defaults = Readonly<Record<string, string>>

/** A request whose structure is within the limits. */
export interface AdmittedRequest {
  readonly values: number
  /** Throws BAD_REQUEST. */
  convert(defaults: Defaults): Fields
}

/** How a port encodes requests. Rejects with REQUEST_TOO_LARGE and BAD_REQUEST. */
export type RequestFormat = (
  schema: DescMessage,
  body: Buffer,
  limits: ShapeLimits
) => Promise<AdmittedRequest>

/** @param contentType the `Content-Type` header, which may specify a charset. */
export function jsonRequests(contentType?: string): RequestFormat {
  return async (schema, body, limits) => {
    const json = await textOfBody(body, contentType)
    const values = admitJson(json, limits)
    return { values, convert: defaults => requestOfJson(schema, json, defaults) }
  }
}

export const binaryRequests: RequestFormat = async (schema, body, limits) => {
  const values = wellFormed(() => admitBinary(schema, body, limits))
  return { values, convert: defaults => requestOfBinary(schema, body, defaults) }
}

const shownChars = 300

/** Throws BAD_REQUEST. An empty body is an empty object. */
export function requestOfJson(schema: DescMessage, json: string, defaults?: Defaults): Fields {
  return checked(schema, defaults, () => {
    const given = parseExactJson(json || '{}') as JsonObject | null
    admitParsed(schema, given)
    if (schema !== StreamMessageRequestSchema || typeof given?.text !== 'string') {
      return fromJson(schema, given)
    }
    // Copy the text separately, because a piece may begin or end with half of a surrogate pair,
    // which `fromJson` rejects.
    return Object.assign(fromJson(schema, { ...given, text: '' }), { text: given.text })
  })
}

/** Throws BAD_REQUEST. */
export function requestOfBinary(schema: DescMessage, body: Buffer, defaults?: Defaults): Fields {
  return checked(schema, defaults, () => fromBinary(schema, body))
}

function checked(
  schema: DescMessage,
  defaults: Defaults | undefined,
  decode: () => Message
): Fields {
  const message = wellFormed(decode)
  for (const [name, value] of Object.entries(defaults ?? {})) {
    if (Reflect.get(message, name) === '') Reflect.set(message, name, value)
  }
  return plainMessage(schema, message, '')
}

function wellFormed<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (error instanceof RingsetError) throw error
    throw malformed((error as Error).message.replaceAll('ringset.api.v1.', '').slice(0, shownChars))
  }
}

const malformed = (text: string): RingsetError => new RingsetError('BAD_REQUEST', text)

function plainMessage(schema: DescMessage, message: Message, path: string): Fields {
  const unknown = message.$unknown?.[0]
  if (unknown !== undefined) throw malformed(`${schema.name} has no field number ${unknown.no}`)
  const entries = schema.fields.map(field => {
    const name = path + field.jsonName
    const value = (message as unknown as Fields)[field.localName]
    if (rulesOf(field).isRequired && !isFieldSet(message, field)) {
      throw malformed(`${name} is required`)
    }
    if (!Array.isArray(value)) return [field.localName, plainValue(field, value, name)]
    checkItems(field, value.length)
    return [field.localName, value.map((item, i) => plainValue(field, item, `${name}[${i}]`))]
  })
  return Object.fromEntries(entries)
}

/**
 * Detects integers too large for a double. A `Struct` holds doubles, so the sender's library may
 * already have rounded them.
 */
function hasLongInteger(struct: unknown): boolean {
  if (typeof struct === 'object') return Object.values(struct ?? {}).some(hasLongInteger)
  const size = typeof struct === 'number' ? Math.abs(struct) : 0
  return size > Number.MAX_SAFE_INTEGER && size <= 2 ** 64
}

function plainValue(field: DescField, value: unknown, name: string): unknown {
  if (value === undefined) return value
  if (isStruct(field)) {
    const json = isValue(field) ? wellFormed(() => toJson(ValueSchema, value as Value)) : value
    // Sort the keys, so that a retry has the same content even if Go or PostgreSQL's `jsonb` has
    // reordered them.
    if (!hasLongInteger(json)) return withSortedKeys(json)
    throw malformed(`${name} has an integer above 2^53 − 1; send it as a string`)
  }
  if (field.message !== undefined) return plainMessage(field.message, value as Message, `${name}.`)
  if (value instanceof Uint8Array) return Buffer.from(value)
  if (typeof value === 'bigint') {
    if (value > Number.MAX_SAFE_INTEGER) throw malformed(`${name} is too large`)
    return Number(value)
  }
  const { words } = rulesOf(field)
  if (words !== undefined && !words.includes(value as string)) {
    throw malformed(`${name} must be one of: ${words.join(' ')}`)
  }
  return value
}

/**
 * The JSON form of a response, with only the fields of the schema. It differs from the standard
 * mapping in two ways that its parsers accept: defaults are present, and 64-bit integers are
 * numbers. All such integers are below 2^53.
 */
export function jsonOf(schema: DescMessage, message: object): JsonObject {
  const json: JsonObject = {}
  for (const field of schema.fields) {
    const value = (message as Fields)[field.localName]
    if (value === undefined) continue
    json[field.jsonName] = Array.isArray(value)
      ? value.map(item => jsonValue(field, item))
      : jsonValue(field, value)
  }
  return json
}

function jsonValue(field: DescField, value: unknown): JsonValue {
  if (isStruct(field) || field.scalar === ScalarType.BYTES) return withBase64(value) as JsonValue
  if (field.message !== undefined) return jsonOf(field.message, value as object)
  return typeof value === 'string' ? value.toWellFormed() : (value as JsonValue)
}

export function binaryOf(schema: DescMessage, json: JsonObject): Buffer {
  return Buffer.from(toBinary(schema, fromJson(schema, json)))
}

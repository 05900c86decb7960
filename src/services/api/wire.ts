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
  toBinary
} from '@bufbuild/protobuf'
import { RingsetError } from '../../base/errors.ts'
import { type Fields, isStruct } from '../../net/rpc/plain.ts'
import { withBase64 } from '../../protocol/content/content-json.ts'
import { admitJson, type ShapeLimits } from '../../protocol/work/json-shape.ts'
import { admitBinary, admitParsed, checkItems, rulesOf } from './admission.ts'

/** Values for the texts that a request omits, by their names. */
export type Defaults = Readonly<Record<string, string>>

/** How a port encodes requests. */
export interface RequestFormat {
  /** Returns the number of values, before `decode`. Throws REQUEST_TOO_LARGE and BAD_REQUEST. */
  admit(schema: DescMessage, body: Buffer, limits: ShapeLimits): number
  decode(schema: DescMessage, body: Buffer, defaults: Defaults): Fields
}

export const jsonRequests: RequestFormat = {
  admit: (_, body, limits) => admitJson(body, limits),
  decode: requestOfJson
}

export const binaryRequests: RequestFormat = {
  admit: (schema, body, limits) => wellFormed(() => admitBinary(schema, body, limits)),
  decode: requestOfBinary
}

const utf8 = new TextDecoder('utf-8', { fatal: true })
const shownChars = 300

/** Throws BAD_REQUEST. An empty body is an empty object. */
export function requestOfJson(schema: DescMessage, body: Buffer, defaults?: Defaults): Fields {
  return checked(schema, defaults, () => {
    const json = JSON.parse(utf8.decode(body) || '{}')
    admitParsed(schema, json)
    return fromJson(schema, json)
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

function plainValue(field: DescField, value: unknown, name: string): unknown {
  if (value === undefined || isStruct(field)) return value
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
 * The JSON form of an answer, with only the fields of the schema. It differs from the standard
 * mapping in two ways that its parsers accept: defaults are present, and 64-bit integers are
 * numbers. All are below 2^53.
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

import { type DescField, type DescMessage, getOption, ScalarType } from '@bufbuild/protobuf'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { ValueSchema } from '@bufbuild/protobuf/wkt'
import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { max_items, required, values } from '@ringset/net/proto/api'
import { isStruct } from '@ringset/net/rpc'
import { checkShape, type ShapeLimits } from '@ringset/protocol/packets'

/* Cheap checks on a request before its much more expensive conversion (ADR 310). */

/** Shape limits for user requests. They are enough to list all members of a regular-size group. */
export const userShape: ShapeLimits = {
  /** @limit Server API: values per request from a user or bot → `REQUEST_TOO_LARGE` */
  values: 6_000,
  depth: 32
}
/**
 * Shape limits for requests made with an API key. At three bytes each, that many values fill the
 * largest allowed request.
 */
export const keyShape: ShapeLimits = {
  /** @limit Server API: values per request with an API key → `REQUEST_TOO_LARGE` */
  values: 262_144,
  /** @limit Server API: nesting depth of a request with an API key → `REQUEST_TOO_LARGE` */
  depth: 32
}

/** The options of a field in api.proto. */
export interface FieldRules {
  readonly isRequired: boolean
  /** The allowed values. Undefined if any string is allowed. */
  readonly words: readonly string[] | undefined
  /** The maximum number of list items or `Struct` values. */
  readonly itemsMax: number
}

const rulesByField = new Map<DescField, FieldRules>()

/** Caches the rules, because `getOption` decodes the option on every call. */
export function rulesOf(field: DescField): FieldRules {
  return getOrInsert(rulesByField, field, () => {
    const words = getOption(field, values)
    return {
      isRequired: getOption(field, required),
      words: words === '' ? undefined : words.split(' '),
      itemsMax: getOption(field, max_items)
    }
  })
}

/** Throws BAD_REQUEST. A list that declares no limit must be empty. */
export function checkItems(field: DescField, count: number): void {
  const { itemsMax } = rulesOf(field)
  if (count <= itemsMax) return
  const items = isStruct(field) ? 'values' : 'items'
  throw new RingsetError('BAD_REQUEST', `${field.jsonName} may have at most ${itemsMax} ${items}`)
}

/**
 * Checks the lists in a parsed request. Other errors are detected later, when the request is
 * converted.
 */
export function admitParsed(schema: DescMessage, json: unknown): void {
  if (typeof json !== 'object' || json === null) return
  for (const field of schema.fields) {
    if (field.fieldKind !== 'list' && field.message === undefined) continue
    for (const name of new Set([field.jsonName, field.name])) {
      const value: unknown = Reflect.get(json, name)
      if (isStruct(field)) checkItems(field, valuesIn(value))
      else if (Array.isArray(value) && field.fieldKind === 'list') {
        checkItems(field, value.length)
        if (field.message) for (const item of value) admitParsed(field.message, item)
      } else if (field.message) admitParsed(field.message, value)
    }
  }
}

function valuesIn(json: unknown): number {
  if (typeof json !== 'object' || json === null) return 0
  return Object.values(json).reduce<number>((sum, item) => sum + 1 + valuesIn(item), 0)
}

/** A value in a `Struct` has up to four fields, in three levels. */
const fieldsPerStructValue = 4
const levelsPerStructLevel = 3

/**
 * The same as `admitJson` and `admitParsed`, for the bytes of a protobuf message. Returns the
 * number of its values. Also throws the errors of `BinaryReader`.
 */
export function admitBinary(schema: DescMessage, bytes: Uint8Array, limits: ShapeLimits): number {
  const reader = new BinaryReader(bytes)
  let count = 1
  const endOfField = (): number => reader.uint32() + reader.pos

  const scanStruct = (owner: DescField, struct: DescMessage, end: number): void => {
    let fields = 0
    /** @param type the message type, or undefined for a map entry with a `Value` as field 2. */
    const scan = (type: DescMessage | undefined, to: number, depth: number): void => {
      while (reader.pos < to) {
        checkItems(owner, Math.floor(++fields / fieldsPerStructValue))
        checkShape(count + fields / fieldsPerStructValue, depth / levelsPerStructLevel, limits)
        const [number, wireType] = reader.tag()
        const field = type && fieldOf(type, number)
        checkWireType(field, wireType)
        if (field?.fieldKind === 'map') scan(undefined, endOfField(), depth + 1)
        else if (field?.message) scan(field.message, endOfField(), depth + 1)
        else if (field !== undefined || number === 1) reader.skip(wireType)
        else if (number === 2) scan(ValueSchema, endOfField(), depth + 1)
        else throw new RingsetError('BAD_REQUEST', `${owner.jsonName} is malformed`)
      }
    }
    scan(struct, end, 0)
    count += fields / fieldsPerStructValue
  }

  const scanMessage = (message: DescMessage, end: number): void => {
    const items = new Map<DescField, number>()
    const add = (field: DescField): void => {
      checkShape(++count, 0, limits)
      if (field.fieldKind !== 'list') return
      items.set(field, (items.get(field) ?? 0) + 1)
      checkItems(field, items.get(field)!)
    }
    while (reader.pos < end) {
      const [number, wireType] = reader.tag()
      const field = fieldOf(message, number)
      if (isPacked(field, wireType)) {
        for (const to = endOfField(); reader.pos < to; reader.skip(WireType.Varint)) add(field)
        continue
      }
      add(field)
      checkWireType(field, wireType)
      if (field.message === undefined) reader.skip(wireType)
      else if (isStruct(field)) scanStruct(field, field.message, endOfField())
      else scanMessage(field.message, endOfField())
    }
  }

  scanMessage(schema, bytes.length)
  return count
}

function fieldOf(message: DescMessage, number: number): DescField {
  const field = message.fields.find(one => one.number === number)
  if (field !== undefined) return field
  throw new RingsetError('BAD_REQUEST', `${message.name} has no field number ${number}`)
}

function isPacked(field: DescField, wireType: WireType): boolean {
  const hasNumbers = field.fieldKind === 'list' && wireTypeOf(field) === WireType.Varint
  return hasNumbers && wireType === WireType.LengthDelimited
}

/** The wire type that a field must have. The only fixed-width type in requests is `double`. */
function wireTypeOf(field: DescField | undefined): WireType {
  if (field?.scalar === ScalarType.DOUBLE) return WireType.Bit64
  const hasLength = field?.scalar === ScalarType.STRING || field?.scalar === ScalarType.BYTES
  return field && !field.message && !hasLength ? WireType.Varint : WireType.LengthDelimited
}

/**
 * Rejects a mismatched wire type. The decoder trusts the declared type, so it would find fields in
 * bytes that this scan skipped.
 */
function checkWireType(field: DescField | undefined, wireType: WireType): void {
  if (wireType === wireTypeOf(field)) return
  throw new RingsetError('BAD_REQUEST', `${field?.jsonName ?? 'a key'} has the wrong wire type`)
}

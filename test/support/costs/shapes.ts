import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { ByteReader, ByteWriter, type Field } from '@ringset/base/encoding'
import { isStruct } from '@ringset/net/rpc'
import { type KindName, kinds } from '@ringset/protocol/packets'
import { rulesOf } from '../../../src/services/api/admission.ts'

/** The declared shape of one value in an operation's request. */
export type Shape =
  | { readonly type: 'text' | 'bytes' | 'number'; readonly max: number; readonly plain?: unknown }
  | { readonly type: 'list'; readonly max: number; readonly item: Shape }
  | { readonly type: 'object'; readonly fields: Fields; readonly required: readonly string[] }
  /** `json`: any object. `fixed`: a flag or a word, which has no large form. */
  | { readonly type: 'json' }
  | { readonly type: 'fixed'; readonly plain: unknown }

type Fields = Readonly<Record<string, Shape>>

const unlimited = Number.POSITIVE_INFINITY

/** The shape of a server API request. */
export function shapeOfMessage({ fields }: DescMessage): Shape {
  const shapeOf = (field: DescField): Shape => {
    const { words } = rulesOf(field)
    if (isStruct(field)) return { type: 'json' }
    if (field.message) return shapeOfMessage(field.message)
    if (words || field.scalar === ScalarType.BOOL)
      return { type: 'fixed', plain: words?.[0] ?? true }
    if (field.scalar === ScalarType.STRING) return { type: 'text', max: unlimited }
    return { type: field.scalar === ScalarType.BYTES ? 'bytes' : 'number', max: unlimited }
  }
  const entries = fields.map((field): [string, Shape] => [
    field.jsonName,
    field.fieldKind === 'list'
      ? { type: 'list', max: rulesOf(field).itemsMax, item: shapeOf(field) }
      : shapeOf(field)
  ])
  const required = fields.filter(field => rulesOf(field).isRequired).map(field => field.jsonName)
  return { type: 'object', fields: Object.fromEntries(entries), required }
}

export interface JsonSchema {
  readonly type?: string
  readonly enum?: readonly unknown[]
  readonly anyOf?: readonly JsonSchema[]
  readonly oneOf?: readonly JsonSchema[]
  readonly items?: JsonSchema
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly required?: readonly string[]
  readonly maxLength?: number
  readonly maxItems?: number
  readonly maximum?: number
}

/** The shape of an entry point request. */
export function shapeOfSchema(schema: JsonSchema): Shape {
  const { type, items, properties, required = [] } = schema
  const [first] = schema.anyOf ?? schema.oneOf ?? []
  if (first) return shapeOfSchema(first)
  if (schema.enum || type === 'boolean') return { type: 'fixed', plain: schema.enum?.[0] ?? true }
  if (type === 'string') return { type: 'text', max: schema.maxLength ?? unlimited }
  if (type === 'integer' || type === 'number')
    return { type: 'number', max: schema.maximum ?? unlimited }
  if (items) return { type: 'list', max: schema.maxItems ?? unlimited, item: shapeOfSchema(items) }
  if (!properties) return { type: 'json' }
  const fields = Object.entries(properties).map(([name, one]) => [name, shapeOfSchema(one)])
  return { type: 'object', fields: Object.fromEntries(fields), required }
}

/**
 * The shape of a packet. The limits are the largest values in the sample that its codec can
 * round-trip.
 */
export function shapeOfPacket(kind: KindName, sample: unknown): Shape {
  const codec = kinds[kind].payload as Field<unknown>
  const isRead = (payload: unknown): boolean => {
    try {
      const writer = new ByteWriter()
      codec.write(writer, payload)
      codec.read(new ByteReader(writer.finish()))
      return true
    } catch {
      return false
    }
  }
  /** @param within builds the payload with a different value at this position. */
  const shapeOf = (plain: unknown, within: (value: unknown) => unknown): Shape => {
    const largest = (make: (size: number) => unknown): number => {
      let low = 0
      for (let step = 2 ** 16; step >= 1; step /= 2)
        if (isRead(within(make(low + step)))) low += step
      return low
    }
    if (typeof plain === 'number') return { type: 'number', max: largest(size => size), plain }
    if (plain instanceof Uint8Array) return { type: 'bytes', max: largest(Buffer.alloc), plain }
    if (typeof plain === 'string') {
      const max = largest(size => 'a'.repeat(size))
      // A word with a fallback accepts any text.
      return max === 0 || max > 2 ** 16 ? { type: 'fixed', plain } : { type: 'text', max, plain }
    }
    if (Array.isArray(plain) && plain.length > 0) {
      const item = shapeOf(plain[0], value => within([value]))
      return { type: 'list', max: largest(size => Array(size).fill(plain[0])), item }
    }
    if (typeof plain !== 'object' || plain === null || Array.isArray(plain))
      return { type: 'fixed', plain }
    const fields = Object.entries(plain).map(([name, value]) => [
      name,
      shapeOf(value, other => within({ ...plain, [name]: other }))
    ])
    return { type: 'object', fields: Object.fromEntries(fields), required: Object.keys(plain) }
  }
  return shapeOf(sample, value => value)
}

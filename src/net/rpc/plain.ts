import {
  create,
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonObject,
  type JsonValue,
  type Message,
  type MessageShape,
  toBinary,
  toJson
} from '@bufbuild/protobuf'
import { type Value, ValueSchema } from '@bufbuild/protobuf/wkt'
import { platformBytes } from '@ringset/base/encoding'

/**
 * A protobuf message as a plain object, with numbers instead of bigints. All integers are below
 * 2^53.
 */
export type Plain<T> = T extends bigint
  ? number
  : T extends Uint8Array
    ? Buffer
    : T extends string | number | boolean | undefined
      ? T
      : T extends readonly (infer Item)[]
        ? readonly Plain<Item>[]
        : T extends Value
          ? unknown
          : T extends Message
            ? { readonly [K in keyof T as Exclude<K, '$typeName' | '$unknown'>]: PlainField<T, K> }
            : JsonObject extends T
              ? Fields
              : Readonly<T>

type PlainField<T, K extends keyof T> =
  Plain<T[K]> | (object extends Pick<T, K> ? undefined : never)

export type Fields = Readonly<Record<string, unknown>>

export type InputOf<M extends { input: DescMessage }> = Plain<MessageShape<M['input']>>
export type OutputOf<M extends { output: DescMessage }> = Plain<MessageShape<M['output']>>

/**
 * Whether a field holds any JSON value. Such fields are allowed only at the top level of a request
 * or response.
 */
export const isValue = (field: DescField): boolean =>
  field.message?.typeName === ValueSchema.typeName

/** Whether a field's plain form is schemaless JSON. */
export const isStruct = (field: DescField): boolean =>
  field.message?.typeName === 'google.protobuf.Struct' || isValue(field)

export const grpcPathOf = ({ parent, name }: DescMethod): string => `/${parent.typeName}/${name}`

/** Encodes a plain object as protobuf. Absent fields get their defaults. */
export function encodePlain(schema: DescMessage, plain: object): Buffer {
  const fields: Record<string, unknown> = { ...plain }
  for (const { localName } of schema.fields.filter(isValue)) {
    const json = fields[localName] as JsonValue | undefined
    if (json !== undefined) fields[localName] = fromJson(ValueSchema, json)
  }
  return platformBytes.view(toBinary(schema, create(schema, fields)))
}

/**
 * Decodes protobuf into a plain object, ignoring unknown fields. Throws on malformed input or an
 * integer beyond 2^53.
 */
export function decodePlain<S extends DescMessage>(
  schema: S,
  bytes: Buffer
): Plain<MessageShape<S>> {
  return plainMessage(schema, fromBinary(schema, bytes)) as Plain<MessageShape<S>>
}

function plainMessage(schema: DescMessage, message: object): Fields {
  const plain: Record<string, unknown> = {}
  for (const field of schema.fields) {
    plain[field.localName] = plainValue(field, (message as Fields)[field.localName])
  }
  return plain
}

function plainValue(field: DescField, value: unknown): unknown {
  if (value !== undefined && isValue(field)) return toJson(ValueSchema, value as Value)
  if (value === undefined || field.fieldKind === 'map' || isStruct(field)) return value
  if (Array.isArray(value)) return value.map(item => plainValue(field, item))
  if (field.message !== undefined) return plainMessage(field.message, value as object)
  if (value instanceof Uint8Array) return platformBytes.view(value)
  if (typeof value !== 'bigint') return value
  if (Number.isSafeInteger(Number(value))) return Number(value)
  throw new RangeError(`${field.jsonName} is too large`)
}

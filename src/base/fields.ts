import { atMost, type ByteReader, type ByteWriter } from './bytes.ts'
import { assert, RingsetError } from './errors.ts'

export interface Codec<T> {
  write(writer: ByteWriter, value: T): void
  /** Throws BAD_PACKET for a value out of range. */
  read(reader: ByteReader): T
}

/**
 * Field types of packets, log entries and tables. Each type has its own limit. A count is checked
 * against the remaining bytes before anything is allocated, so a decoder cannot allocate much for a
 * short packet.
 */
export interface Field<T> extends Codec<T> {
  /** Minimum size of a value in bytes. */
  readonly minBytes: number
  /**
   * The type's name in docs/reference/protocol.md, such as `text ≤ 64`. A struct uses its name, or
   * its fields in braces.
   */
  readonly type: string
  /** A struct's fields in wire order, such as `deviceId: text ≤ 64`. Empty for other types. */
  readonly parts: readonly string[]
  /** Whether the value is, or ends with, a field that may be missing: see `added`. */
  readonly openEnded?: boolean
  /** The derived codec of a struct that has a handwritten one. A test compares the two. */
  readonly derived?: Codec<unknown> | undefined
  /** The fields that it is made of. A test generates values at their limits. */
  readonly of?: {
    readonly item?: Field<unknown>
    readonly shape?: Readonly<Record<string, Field<unknown>>>
    readonly wire?: Field<unknown>
  }
}

const noParts: readonly string[] = []

export type ValueOf<F> = F extends Field<infer T> ? T : never

const writeUint = (w: ByteWriter, value: number): void => w.varint(value)
const readUint = (r: ByteReader): number => r.varint()

/** Unsigned integer up to 2^53 − 1, as a varint. */
export function uint(): Field<number> {
  return {
    minBytes: 1,
    type: 'uint',
    parts: noParts,
    write: writeUint,
    read: readUint
  }
}

/** Unsigned integer up to `limit`, as a varint. */
export function uintTo(limit: number): Field<number> {
  return {
    ...uint(),
    type: `uint ≤ ${limit}`,
    read: r => atMost(r.varint(), limit)
  }
}

/** A number with two decimal places, encoded in hundredths. */
export function hundredths(): Field<number> {
  return {
    ...uint(),
    write: (w, v) => w.varint(Math.round(v * 100)),
    read: r => r.varint() / 100
  }
}

/** One byte. */
export function u8(): Field<number> {
  return {
    minBytes: 1,
    type: 'u8',
    parts: noParts,
    write: (w, v) => w.u8(v),
    read: r => r.u8()
  }
}

/** Two bytes. */
export function u16(): Field<number> {
  return {
    minBytes: 2,
    type: 'u16',
    parts: noParts,
    write: (w, v) => w.u16(v),
    read: r => r.u16()
  }
}

/** 48-bit id (boot ids). */
export function id48(): Field<number> {
  return {
    minBytes: 6,
    type: 'u48',
    parts: noParts,
    write: (w, v) => w.u48(v),
    read: r => r.u48()
  }
}

export function bool(): Field<boolean> {
  return {
    minBytes: 1,
    type: 'bool',
    parts: noParts,
    write: (w, v) => w.u8(v ? 1 : 0),
    read: r => atMost(r.u8(), 1) === 1
  }
}

/** UTF-8 text of at most `limitBytes`. */
export function text(limitBytes: number): Field<string> {
  return {
    minBytes: 1,
    type: `text ≤ ${limitBytes}`,
    parts: noParts,
    write: (w, v) => w.string(v),
    read: r => r.string(limitBytes)
  }
}

/**
 * Opaque bytes of at most `limitBytes`. Read as a view of the received buffer: copy it before
 * storing it.
 */
export function blob(limitBytes: number): Field<Buffer> {
  return {
    minBytes: 1,
    type: `bytes ≤ ${limitBytes}`,
    parts: noParts,
    write: (w, v) => w.bytes(v),
    read: r => r.bytes(limitBytes)
  }
}

/**
 * A string enum, encoded as its index in one byte. The order of the list is part of the protocol;
 * append new values.
 *
 * @param fallback returned for an unknown value from a newer version. If omitted, such a value
 *   throws BAD_PACKET.
 */
export function oneOf<const T extends readonly string[]>(
  words: T,
  fallback?: T[number]
): Field<T[number]> {
  return {
    minBytes: 1,
    type: `one of ${words.join(', ')}${fallback === undefined ? '' : ` (else ${fallback})`}`,
    parts: noParts,
    write: (w, v) => w.u8(words.indexOf(v)),
    read: r => {
      const word = words[r.u8()] ?? fallback
      if (word === undefined) throw new RingsetError('BAD_PACKET', 'unknown enum value')
      return word
    }
  }
}

/**
 * A list of at most `limit` items, prefixed with a varint count. Only lists that this process has
 * written itself may omit the limit.
 */
export function list<T>(item: Field<T>, limit = Number.MAX_SAFE_INTEGER): Field<T[]> {
  assert(!item.openEnded, 'a nested structure with added fields is a record')
  return {
    minBytes: 1,
    type: `list ≤ ${limit} of ${item.type}`,
    of: { item },
    parts: noParts,
    write: (w, values) => {
      w.varint(values.length)
      for (const value of values) item.write(w, value)
    },
    read: r => {
      const count = r.varint()
      if (count > limit || count * item.minBytes > r.remaining) {
        throw new RingsetError('BAD_PACKET', 'a list exceeds its limit', { count, limit })
      }
      if (count === 0) return []
      // Allocate the exact size: most lists are short, and `push` would reserve 17 elements.
      if (count === 1) return [item.read(r)]
      const values = new Array<T>(count)
      for (let i = 0; i < count; i++) values[i] = item.read(r)
      return values
    }
  }
}

/** An optional value: one byte 0 or 1, then the value. */
export function optional<T>(item: Field<T>): Field<T | undefined> {
  return {
    minBytes: 1,
    type: `optional ${item.type}`,
    of: { item },
    parts: noParts,
    openEnded: item.openEnded === true,
    write: (w, value) => {
      w.u8(value === undefined ? 0 : 1)
      if (value !== undefined) item.write(w, value)
    },
    read: r => (r.u8() === 0 ? undefined : item.read(r))
  }
}

/**
 * A field that was added to a released payload or record, after all its other fields. Older senders
 * omit it; the reader then gets `fallback`. Older readers ignore it. Do not use it in a command:
 * commands have no length prefix, so the reader would mistake the next command for the field.
 */
export function added<T>(field: Field<T>, fallback: T): Field<T> {
  return {
    ...field,
    minBytes: 0,
    type: `added ${field.type}`,
    parts: noParts,
    openEnded: true,
    read: r => (r.remaining === 0 ? fallback : field.read(r))
  }
}

/** The names of the fields whose value may be undefined. A writer may omit them. */
type OptionalIn<S> = { [K in keyof S]: undefined extends ValueOf<S[K]> ? K : never }[keyof S]
type StructOf<S> = { [K in Exclude<keyof S, OptionalIn<S>>]: ValueOf<S[K]> } & {
  [K in OptionalIn<S>]?: ValueOf<S[K]>
}

/**
 * Named fields, in the order written here; the names are not transmitted.
 *
 * @param name names a layout that several packet kinds share.
 * @param codec a faster codec to use instead of the derived one.
 */
export function struct<const S extends Record<string, Field<never> | Field<unknown>>>(
  shape: S,
  name?: string,
  codec?: Codec<StructOf<S>>
): Field<StructOf<S>> {
  const names = Object.keys(shape)
  const fields = names.map(name => shape[name] as Field<unknown>)
  const parts = fields.map((field, i) => `${names[i]}: ${field.type}`)
  let minBytes = 0
  let openEnded = false
  for (const field of fields) {
    const isAdded = field.type.startsWith('added ')
    assert(isAdded || !openEnded, 'only added fields follow an added field')
    assert(isAdded || !field.openEnded, 'a nested structure with added fields is a record')
    minBytes += field.minBytes
    openEnded = isAdded
  }
  // Special-case numeric fields, the most common kind, to avoid an indirect call.
  const derived: Codec<StructOf<S>> = {
    write: (w, value) => {
      const source = value as Record<string, unknown>
      for (let i = 0; i < fields.length; i++) {
        const field = fields[i]!
        if (field.write === writeUint) w.varint(source[names[i]!] as number)
        else field.write(w, source[names[i]!])
      }
    },
    read: r => {
      const value: Record<string, unknown> = {}
      for (let i = 0; i < fields.length; i++) {
        const field = fields[i]!
        value[names[i]!] = field.read === readUint ? r.varint() : field.read(r)
      }
      return value as StructOf<S>
    }
  }
  return {
    minBytes,
    openEnded,
    type: name ?? `{ ${parts.join(', ')} }`,
    parts,
    of: { shape },
    derived: codec && derived,
    ...(codec ?? derived)
  }
}

/** A structure that can gain fields even when nested. */
export interface RecordField<T> extends Field<T> {
  /** The same fields without the length prefix, for use as a packet's entire payload. */
  readonly body: Field<T>
}

/**
 * A `struct` that is preceded by its length in bytes. The reader skips unknown fields at its end.
 */
export function record<const S extends Record<string, Field<never> | Field<unknown>>>(
  shape: S,
  name?: string,
  codec?: Codec<StructOf<S>>
): RecordField<StructOf<S>> {
  const body = struct(shape, name, codec)
  return {
    body,
    minBytes: 1 + body.minBytes,
    type: name ?? `record ${body.type}`,
    parts: body.parts,
    of: { shape },
    write: (w, value) => {
      const start = w.beginSized()
      body.write(w, value)
      w.endSized(start)
    },
    read: r => {
      const outerEnd = r.beginSized()
      const value = body.read(r)
      r.endSized(outerEnd)
      return value
    }
  }
}

/** A field whose in-memory form differs from its wire form. */
export function converted<Wire, T>(
  field: Field<Wire>,
  toWire: (value: T) => Wire,
  fromWire: (value: Wire) => T
): Field<T> {
  return {
    ...field,
    of: { wire: field },
    write: (w, value) => field.write(w, toWire(value)),
    read: r => fromWire(field.read(r))
  }
}

type VariantOf<S> = { [K in keyof S]: { readonly type: K } & ValueOf<S[K]> }[keyof S]

/**
 * A value whose `type` selects its fields. The position of the type in `shapes` is written first,
 * in one byte.
 */
export function variant<const S extends Record<string, Field<never> | Field<unknown>>>(
  shapes: S,
  numbers: { readonly [Type in keyof S]?: number } = {}
): Field<VariantOf<S>> {
  // Types without an explicit number are numbered by position.
  const words = Object.keys(shapes).filter(type => numbers[type] === undefined)
  for (const [type, number] of Object.entries(numbers)) words[number!] = type
  const types = oneOf(words)
  const fieldsOf = (type: string) => shapes[type] as Field<unknown>
  return {
    ...types,
    of: { shape: shapes },
    openEnded: Object.values(shapes).some(shape => shape.openEnded),
    write: (w, value) => {
      const { type } = value as { readonly type: string }
      types.write(w, type)
      fieldsOf(type).write(w, value)
    },
    read: r => {
      const type = types.read(r)
      return { type, ...(fieldsOf(type).read(r) as object) } as VariantOf<S>
    }
  }
}

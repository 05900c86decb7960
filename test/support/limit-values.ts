import { ByteReader, ByteWriter, type Field } from '@ringset/base/encoding'
import { encodeMessage } from '@ringset/protocol/content'
import { groupData } from '../../src/protocol/packets/group-layouts.ts'
import { storedMessageCodec } from '../../src/protocol/packets/message-codecs.ts'

/** A value in which one field is at its limit, or one past it. */
export interface LimitValue {
  readonly path: string
  readonly value: unknown
  readonly isPast: boolean
}

interface Values {
  /** A small value in which every list has an item and every optional field is present. */
  readonly usual: unknown
  readonly limits: readonly LimitValue[]
}

/** The length that stands in for a list without a limit. It exceeds every fixed-width count. */
const longList = 0x1_0000
const widths: Record<string, number> = { u8: 8, u16: 16, u48: 48, uint: 53 }
const storedMessage = encodeMessage({
  msgid: 1,
  from: 'a',
  deviceId: 'a',
  clientMsgId: 1,
  type: 1,
  atMs: 1,
  body: Buffer.from('a')
})

const at = (value: unknown): LimitValue => ({ path: '', value, isPast: false })
const past = (value: unknown): LimitValue => ({ path: '', value, isPast: true })
const around = (limit: number, make: (size: number) => unknown): Values => ({
  usual: make(Math.min(1, limit)),
  limits: [at(make(limit)), past(make(limit + 1))]
})
const within = (name: string, { limits }: Values, wrap: (value: unknown) => unknown) =>
  limits.map(it => ({ ...it, path: `${name}${it.path}`, value: wrap(it.value) }))

/** Takes each field of a layout to the limit that its `type` documents, and one past it. */
export function limitValuesOf(field: Field<unknown>): Values {
  const type = field.type.replace(/^added /, '')
  const limit = Number(/^\w+ ≤ (\d+)/.exec(type)?.[1])
  const { item, shape, wire } = field.of ?? {}
  if (field.read === storedMessageCodec.read) return { usual: storedMessage, limits: [] }
  if (wire === groupData.of!.wire)
    return around(limit - '{"a":""}'.length, size => ({ a: 'a'.repeat(size) }))
  if (wire !== undefined) return ofConverted(field, limitValuesOf(wire), wire)
  if (shape !== undefined) return type.startsWith('one of') ? ofVariant(shape) : ofStruct(shape)
  if (item !== undefined) {
    const items = limitValuesOf(item)
    return type.startsWith('list')
      ? ofList(items, limit)
      : { usual: items.usual, limits: [at(undefined), ...items.limits] }
  }
  if (type in widths) return around(2 ** widths[type]! - 1, size => size)
  if (type.startsWith('uint')) return around(limit, size => size)
  if (type.startsWith('text')) return around(limit, size => 'a'.repeat(size))
  if (type.startsWith('bytes')) return around(limit, size => Buffer.alloc(size, 1))
  if (type === 'bool') return { usual: true, limits: [at(false)] }
  if (type.startsWith('one of')) {
    const words = type.replace(/^one of | \(else .*/g, '').split(', ')
    return { usual: words[0], limits: [...words.filter(Boolean).map(at), past('unknown word')] }
  }
  throw new Error(`no values are known for the type ${type}`)
}

function ofList(items: Values, limit: number): Values {
  const repeated = (count: number): unknown[] => Array(count).fill(items.usual)
  const isLimited = limit < Number.MAX_SAFE_INTEGER
  const own = isLimited ? around(limit, repeated).limits : [at(repeated(longList))]
  return { usual: [items.usual], limits: [...own, ...within('[]', items, value => [value])] }
}

function ofStruct(shape: Readonly<Record<string, Field<unknown>>>): Values {
  const all = Object.entries(shape).map(([name, field]) => [name, limitValuesOf(field)] as const)
  const usual = Object.fromEntries(all.map(([name, values]) => [name, values.usual]))
  const limits = all.flatMap(([name, values]) =>
    within(`.${name}`, values, value => ({ ...usual, [name]: value }))
  )
  return { usual, limits }
}

function ofVariant(shapes: Readonly<Record<string, Field<unknown>>>): Values {
  const limits = Object.entries(shapes).flatMap(([type, field]) => {
    const { usual, limits } = limitValuesOf(field)
    const values = { usual, limits: [at(usual), ...limits] }
    return within(`.${type}`, values, value => ({ type, ...(value as object) }))
  })
  return { usual: limits[0]!.value, limits }
}

/** Only values that can be encoded have a known form in memory. */
function ofConverted(field: Field<unknown>, values: Values, wire: Field<unknown>): Values {
  const convert = (value: unknown): unknown => {
    const writer = new ByteWriter()
    wire.write(writer, value)
    return field.read(new ByteReader(writer.finish()))
  }
  const limits = values.limits.filter(({ isPast }) => !isPast)
  return {
    usual: convert(values.usual),
    limits: limits.map(it => ({ ...it, value: convert(it.value) }))
  }
}

import { isIP } from 'node:net'
import { isAbsolute } from 'node:path'
import { parseQuantity, sizeUnits, timeUnits, type Units } from '@ringset/base'
import { z } from 'zod'

/** Documentation of a field, for `ringset config explain` and docs/reference/configuration.md. */
export interface FieldNote {
  /** One sentence that defines the field. */
  readonly about: string
  /** The cost of a larger or smaller value. */
  readonly tradeOff: string
  /** See `settable`. */
  readonly isSettable?: boolean
}

export type Unit = 'milliseconds' | 'bytes' | 'count' | 'port' | 'text' | 'yes or no'

interface NumberNote extends FieldNote {
  readonly range: { readonly initial: number; readonly min: number; readonly max: number }
}

interface QuantityNote<U extends Units> extends NumberNote {
  /**
   * The least and the greatest value that an operator is likely to mean. Any other value but 0
   * suggests a wrong unit: `config set` refuses it unless forced, and a file gets a warning.
   */
  readonly plausible: readonly [min: Quantity<U>, max: Quantity<U>]
}

type Quantity<U extends Units> = `${number}${keyof U & string}`

export const kib = 1024
export const mib = 1024 * kib

const meta = (unit: Unit, note: FieldNote) => ({
  description: note.about,
  unit,
  tradeOff: note.tradeOff,
  ...(note.isSettable && { settable: true })
})

/** Documents a field of another form than those below. */
export const withNote = <T extends z.ZodType>(schema: T, note: FieldNote): T =>
  schema.meta(meta('text', note))

const optionalMeta = (note: FieldNote) => ({ ...meta('text', note), optional: true })

/**
 * Marks all fields of a section as cluster-wide settings, which `ringset config set` can change at
 * runtime. See "Add a limit" in docs/internals/extending.md.
 */
export const settable = <T extends z.ZodType>(schema: T): T =>
  schema.meta({ ...schema.meta(), settable: true })

/**
 * Makes a numeric field also accept a string with a unit.
 * @param scale the unit in which a bare number is interpreted.
 */
export const withUnits = (units: Units, schema: z.ZodNumber, scale = 1) =>
  z.preprocess((written: number | string, context) => {
    if (typeof written !== 'string') return written
    const value = parseQuantity(written, units)
    if (value !== undefined) return value / scale
    const message = `must be a number, optionally with one of the units ${Object.keys(units).join(', ')}`
    context.issues.push({ code: 'custom', message, input: written })
    return z.NEVER
  }, schema)

const bounded = ({ range }: NumberNote) => z.int().min(range.min).max(range.max)

/** A preprocessed field loses its default in the JSON schema, so `initial` repeats the default. */
const quantity =
  <U extends Units>(unit: Unit, units: U) =>
  (note: QuantityNote<U>) =>
    withUnits(units, bounded(note))
      .default(note.range.initial)
      .meta({ ...meta(unit, note), initial: note.range.initial, plausible: note.plausible })

export const milliseconds = quantity('milliseconds', timeUnits)
export const bytes = quantity('bytes', sizeUnits)
export const count = (note: NumberNote) =>
  bounded(note).default(note.range.initial).meta(meta('count', note))

export const yesOrNo = (initial: boolean, note: FieldNote) =>
  z.boolean().default(initial).meta(meta('yes or no', note))

export const yesNoOrAuto = (note: FieldNote) =>
  z.literal([true, false, 'auto']).default('auto').meta(meta('yes or no', note))

export const word = <const T extends readonly [string, ...string[]]>(
  words: T,
  initial: T[number],
  note: FieldNote
) =>
  z
    .enum(words)
    .default(initial as never)
    .meta(meta('text', note))

const portNumber = z.int().min(1).max(65_535)

/** A required port. Ports have no sensible default. */
export const port = (note: FieldNote) => portNumber.meta(meta('port', note))

/** A port for a listener that is off by default. */
export const optionalPort = (note: FieldNote) =>
  portNumber.optional().meta({ ...meta('port', note), optional: true })

export const clientAddress = (pattern: RegExp, note: FieldNote) =>
  z
    .string()
    .regex(pattern, { error: 'must be an address that clients can connect to' })
    .optional()
    .meta(optionalMeta(note))

export const absolutePath = (note: FieldNote) =>
  z
    .string()
    .max(1_024)
    .regex(/^\/[^\p{Cc}]+$/u, { error: 'must be an absolute path' })
    .optional()
    .meta(optionalMeta(note))

/** A replica id. It is limited to 1–255, because it takes one byte in packets. */
export const replicaNumber = (note: FieldNote) => z.int().min(1).max(255).meta(meta('count', note))

const printable = /^[^\p{Cc}\p{Cs}]+$/u
const labelPattern = /^[A-Za-z0-9._:+-]+$/

/** An id. Its characters are restricted, because ids appear in endpoint names and folder names. */
export const id = (note: FieldNote) =>
  z
    .string()
    .regex(/^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$/, {
      error: 'must be 1 to 63 letters, digits, - or _, and start with a letter or digit'
    })
    .meta(meta('text', note))

/** Like `text`, but optional. */
export const label = (limit: number, note: FieldNote) =>
  z
    .string()
    .max(limit)
    .regex(labelPattern, { error: 'may contain only letters, digits and . _ : + -' })
    .optional()
    .meta(optionalMeta(note))

/** An optional single line of printable text. */
export const line = (limit: number, note: FieldNote) =>
  z
    .string()
    .min(1)
    .max(limit)
    .regex(printable, { error: 'must be text without control characters' })
    .optional()
    .meta(optionalMeta(note))

/** An optional absolute file path. */
export const file = (note: FieldNote) =>
  z
    .string()
    .max(1_000)
    .refine(value => isAbsolute(value), { error: 'must be an absolute path' })
    .optional()
    .meta(optionalMeta(note))

/** An optional HTTP or HTTPS URL. */
export const webAddress = (note: FieldNote) =>
  z
    .url({ protocol: /^https?$/, error: 'must be an http or https URL' })
    .max(1_000)
    .optional()
    .meta(optionalMeta(note))

/** An IP address, or a network in CIDR notation. */
export const networkText = z
  .string()
  .refine(isNetwork, { error: 'must be an IP address or a network like 10.0.0.0/8' })

function isNetwork(value: string): boolean {
  const [address = '', bits, ...rest] = value.split('/')
  const version = isIP(address)
  if (version === 0 || rest.length > 0) return false
  return (
    bits === undefined || (/^\d{1,3}$/.test(bits) && Number(bits) <= (version === 4 ? 32 : 128))
  )
}

/** A list that is empty by default. The note describes a single item. */
export const listOf = (item: z.ZodString, limit: number, { isSettable, ...note }: FieldNote) => {
  const list = z
    .array(item.meta(optionalMeta(note)))
    .max(limit)
    .default([])
  return isSettable ? settable(list) : list
}

/**
 * A cluster-wide setting that is a list, and empty by default. The item documents its own fields.
 * @param note describes the whole list. The example is YAML, as `ringset config set` takes it.
 */
export const settableList = <T extends z.ZodType>(
  item: T,
  limit: number,
  note: { readonly about: string; readonly example: string }
) =>
  z
    .array(item)
    .max(limit)
    .default([])
    .meta({ description: note.about, example: note.example, settable: true })

/** The allow list wildcard that matches all users. */
export const everyone = '*'

/** A required uid prefix. */
export const prefix = (limitBytes: number, note: FieldNote) =>
  z
    .string()
    .refine(value => printable.test(value) && Buffer.byteLength(value, 'utf8') <= limitBytes, {
      error: `must be 1 to ${limitBytes} bytes without control characters`
    })
    .meta(meta('text', note))

/** Printable text of at most `limit` ASCII characters without spaces. */
export const text = (initial: string, limit: number, note: FieldNote) =>
  z
    .string()
    .max(limit)
    .regex(/^[A-Za-z0-9._:-]+$/, { error: 'may contain only letters, digits and . _ : -' })
    .default(initial)
    .meta(meta('text', note))

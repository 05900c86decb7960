import { z } from 'zod'
import { configSchema } from './feature-settings.ts'
import { nearest } from './nearest.ts'
import { settableFields } from './settings.ts'

/** Documentation for one configuration field. */
export interface FieldDoc {
  /**
   * The field's name, such as `raft.heartbeatMs`. List items are written as `nodes[].host`, and
   * role-specific fields as `nodes[].roles[transfer].tcpPort`.
   */
  readonly field: string
  readonly about: string
  readonly unit: string
  /** The default value. Undefined if the field is required or `optional`. */
  readonly initial: string | number | boolean | undefined
  /** Whether the field may be omitted and has no constant default. */
  readonly optional?: boolean
  /**
   * The allowed values, such as `1 to 255` or `debug, info, warn or error`. Empty if the unit says
   * enough.
   */
  readonly allowed: string
  /** For a duration or size, the range outside of which a value other than 0 must be forced. */
  readonly plausible?: readonly [min: string, max: string]
  /** Whether `ringset config set` can change the field, or the list that contains it. */
  readonly settable?: boolean
  readonly tradeOff: string
}

interface JsonSchema {
  readonly properties?: Record<string, JsonSchema>
  readonly items?: JsonSchema
  readonly oneOf?: readonly JsonSchema[]
  readonly enum?: readonly string[]
  readonly const?: string
  readonly default?: string | number | boolean
  readonly initial?: string | number
  readonly minimum?: number
  readonly maximum?: number
  readonly description?: string
  readonly unit?: string
  readonly plausible?: readonly [string, string]
  readonly tradeOff?: string
  readonly optional?: boolean
}

/** Every field, in schema order. */
export function fieldDocs(): FieldDoc[] {
  const docs: FieldDoc[] = []
  collect('', z.toJSONSchema(configSchema(), { io: 'input' }) as JsonSchema, docs)
  return docs.map(doc => ({
    ...doc,
    settable: settableFields().includes(doc.field.split('[')[0]!)
  }))
}

/**
 * Returns the field `name` and its nested fields, or a `suggestion` if nothing matches. List
 * indices may be omitted (`nodes.host`).
 */
export function explainField(name: string): {
  readonly docs: readonly FieldDoc[]
  readonly suggestion: string | undefined
} {
  const plain = (field: string) => field.replaceAll(/\[[^\]]*\]/g, '')
  const wanted = plain(name)
  const all = fieldDocs()
  const docs = all.filter(
    doc => plain(doc.field) === wanted || plain(doc.field).startsWith(`${wanted}.`)
  )
  if (docs.length > 0) return { docs, suggestion: undefined }
  const lastPart = (field: string) => field.slice(field.lastIndexOf('.') + 1)
  const lastName = nearest(
    lastPart(wanted),
    all.map(doc => lastPart(doc.field))
  )
  const byLastPart = all.find(doc => lastPart(doc.field) === lastName)
  const near = nearest(
    wanted,
    all.map(doc => plain(doc.field))
  )
  return { docs: [], suggestion: near ?? byLastPart?.field }
}

/** The page docs/reference/configuration.md. */
export function configurationPage(): string {
  const sections = new Map<string, FieldDoc[]>()
  for (const doc of fieldDocs()) {
    const section = doc.field.split(/[.[]/, 1)[0]!
    sections.set(section, [...(sections.get(section) ?? []), doc])
  }
  const parts = [pageHead]
  for (const [section, docs] of sections) {
    parts.push(`## ${section}\n\n${tableHead}\n${docs.map(row).join('\n')}\n`)
  }
  return parts.join('\n')
}

const pageHead = `# Configuration

One YAML file describes the whole cluster, and every node reads the same file. \`ringset config check FILE\` checks a file,
and \`ringset config explain [FIELD]\` also explains the trade-off of each value. An invalid file is rejected with file, line, field and
rule. Unknown fields are errors. Defaults are in **bold**, and a field is optional unless it is marked as required. Durations and sizes may have [units](../operate/settings.md#units), such as \`90d\` or \`16MiB\`. Fields that are marked *live* can be [changed for the whole cluster](../operate/settings.md) without a restart. This page is generated from the schema (\`ringset config explain --markdown\`).
`

const tableHead = `| field | meaning | values |
|---|---|---|`

/** The units that the meaning, the default or the range of a field already makes clear. */
const obviousUnits = new Set(['text', 'count', 'port'])

function row(doc: FieldDoc): string {
  const absent = doc.optional ? '' : 'required'
  const initial = doc.initial === undefined ? absent : `**\`${doc.initial}\`**`
  const allowed = doc.unit === 'port' ? '' : doc.allowed
  const isObvious = obviousUnits.has(doc.unit) || typeof doc.initial === 'boolean'
  const range = `${allowed} ${isObvious ? '' : doc.unit}`.trim()
  const usual = doc.plausible && `usually ${doc.plausible.join(' to ')}`
  const name = `\`${doc.field}\`${doc.settable ? ' *live*' : ''}`
  return `| ${name} | ${doc.about} | ${[initial, range, usual].filter(Boolean).join('; ')} |`
}

function collect(field: string, schema: JsonSchema, docs: FieldDoc[]): void {
  if (schema.properties !== undefined) {
    for (const [name, child] of Object.entries(schema.properties)) {
      collect(field === '' ? name : `${field}.${name}`, child, docs)
    }
  } else if (schema.items?.oneOf !== undefined) {
    for (const option of schema.items.oneOf) {
      const kind = option.properties?.role?.const ?? ''
      const about = option.description ?? ''
      const tradeOff = schema.tradeOff ?? ''
      const word = { about, unit: 'text', initial: undefined, allowed: kind, tradeOff }
      docs.push({ field: `${field}[${kind}].role`, ...word })
      collect(`${field}[${kind}]`, option, docs)
    }
  } else if (schema.items !== undefined) {
    const isPlain = schema.items.properties === undefined
    collect(isPlain ? field : `${field}[]`, schema.items, docs)
  } else if (schema.const === undefined) {
    docs.push(fieldDoc(field, schema))
  }
}

function fieldDoc(field: string, schema: JsonSchema): FieldDoc {
  return {
    field,
    about: schema.description ?? '',
    unit: schema.unit ?? '',
    initial: schema.initial ?? schema.default,
    allowed: allowedOf(schema),
    tradeOff: schema.tradeOff ?? '',
    ...(schema.plausible && { plausible: schema.plausible }),
    ...(schema.optional ? { optional: true } : {})
  }
}

function allowedOf(schema: JsonSchema): string {
  if (schema.enum !== undefined) return schema.enum.join(', ')
  if (schema.minimum === undefined || schema.maximum === undefined) return ''
  return `${schema.minimum} to ${schema.maximum}`
}

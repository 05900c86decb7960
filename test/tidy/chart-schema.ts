import { configSchema } from '@ringset/control/config'
import { parse } from 'yaml'
import { z } from 'zod'
import { readText } from './files.ts'

type Schema = Record<string, unknown>

export const chartSchemaPath = 'cluster-configs/helm/ringset/values.schema.json'

const count = (maximum?: number) => ({ type: 'integer', minimum: 1, maximum })
const narrowed: Readonly<Record<string, Schema>> = {
  image: { type: 'string', minLength: 1 },
  publicUrl: { type: 'string', pattern: '^https://[a-z0-9.-]+(:[0-9]{1,5})?$' },
  replicas: count(7),
  founders: count(7),
  sets: count(50),
  cores: count(),
  processes: { enum: ['', 'machine', 'set', 'gateway'] },
  updateStrategy: { enum: ['RollingUpdate', 'OnDelete'] },
  'restore.label': { type: 'string', pattern: '^[A-Za-z0-9_-]{0,64}$' }
}

/** Helm uses a different regular expression dialect, and needs no documentation. */
const keywords = 'type enum const minimum maximum minItems maxItems minLength maxLength'.split(' ')

/** @param isMerged the chart adds its own fields to this value, so none is required. */
function fromConfiguration(schema: Schema, isMerged: boolean): Schema {
  const { properties, items, anyOf, oneOf, required, unit } = schema as Record<string, never>
  const result = Object.fromEntries(
    Object.entries(schema).filter(([key]) => keywords.includes(key))
  )
  // A quantity may be a text with its unit.
  if (
    unit === 'milliseconds' ||
    unit === 'bytes' ||
    (result.type === 'integer' && 'initial' in schema)
  )
    result.type = ['integer', 'string']
  if (properties) {
    const fields = Object.entries<Schema>(properties)
    result.properties = Object.fromEntries(
      fields.map(([name, field]) => [name, fromConfiguration(field, isMerged)])
    )
    result.additionalProperties = false
    if (required && !isMerged) result.required = required
  }
  if (items) result.items = fromConfiguration(items, false)
  const choices = (anyOf ?? oneOf) as Schema[] | undefined
  if (choices) result.anyOf = choices.map(choice => fromConfiguration(choice, isMerged))
  return result
}

function configurationSchema(): Schema {
  const current = z.toJSONSchema(configSchema(), { io: 'input', unrepresentable: 'any' })
  return fromConfiguration(current, true)
}

/** Maps without defaults, and the resources of containers, belong to Kubernetes. */
function fromDefault(value: unknown, path: string): Schema {
  if (path === 'config') return configurationSchema()
  if (narrowed[path]) return narrowed[path]
  if (Array.isArray(value)) return { type: 'array' }
  if (typeof value !== 'object') return { type: typeof value }
  const fields = Object.entries(value!)
  if (fields.length === 0 || /resources$/i.test(path)) return { type: 'object' }
  const properties = fields.map(([name, field]) => [
    name,
    fromDefault(field, path ? `${path}.${name}` : name)
  ])
  return { type: 'object', properties: Object.fromEntries(properties), additionalProperties: false }
}

/** The Helm chart's values schema, derived from its defaults and the configuration schema. */
export function chartSchema(): string {
  // Helm adds `global` to the values of a subchart.
  const values = { ...parse(readText('cluster-configs/helm/ringset/values.yaml')), global: {} }
  const schema = { $schema: 'http://json-schema.org/draft-07/schema#', ...fromDefault(values, '') }
  return `${JSON.stringify(schema, null, 2)}\n`
}

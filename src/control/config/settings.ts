import { RingsetError, sizeUnits, timeUnits, type Units } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import type { Setting } from '@ringset/routing-table'
import { parse } from 'yaml'
import { z } from 'zod'
import { checkValue, fieldName, type Violation } from './checked-yaml.ts'
import { configSchema, fromFeatureSettings } from './feature-settings.ts'
import { nearest } from './nearest.ts'
import { violations } from './rules/rules.ts'
import type { ClusterConfig } from './schema/schema.ts'
import type { SettingInput } from './schema/setting-input.ts'

type Section = Record<string, unknown>

interface Field {
  readonly schema: z.ZodType
  readonly isSettable: boolean
}

function* fieldsOf(
  name: string,
  schema: z.ZodType,
  isInherited: boolean
): Generator<[string, Field]> {
  const isSettable = isInherited || schema.meta()?.settable === true
  if (schema instanceof z.ZodPrefault)
    yield* fieldsOf(name, schema.unwrap() as z.ZodType, isSettable)
  else if (schema instanceof z.ZodObject) {
    for (const [key, child] of Object.entries(schema.shape)) {
      yield* fieldsOf(name === '' ? key : `${name}.${key}`, child, isSettable)
    }
  } else yield [name, { schema, isSettable }]
}

/** All fields outside lists, by name. */
const fields = fromFeatureSettings(() => new Map(fieldsOf('', configSchema(), false)))

/** The names of all fields outside lists. */
export const fieldNames = (): readonly string[] => [...fields().keys()]

/** The default value of a field; undefined if it has none. */
export function defaultOf(name: string): unknown {
  return fields().get(name)?.schema.safeParse(undefined).data
}

/** The fields that `ringset config set` can change, in schema order. */
export const settableFields = fromFeatureSettings((): readonly string[] =>
  fieldNames().filter(name => fields().get(name)!.isSettable)
)

/** Throws SETTING_INVALID unless `name` is one of `settableFields`. */
export function checkSettable(name: string): void {
  const field = fields().get(name)
  if (field?.isSettable) return
  const near = nearest(name, settableFields())
  const text =
    field === undefined
      ? `there is no setting ${name.slice(0, 100)}${near ? `; did you mean ${near}?` : ''}`
      : `${name} can be changed only in the configuration file, with a restart`
  throw new RingsetError('SETTING_INVALID', text)
}

/** Returns a field's description from the configuration reference, with the links removed. */
export function descriptionOf(name: string): string {
  const schema = fields().get(name)?.schema
  const list = unwrapped(schema)
  const ofItem = list instanceof z.ZodArray && (list.element as z.ZodType).meta()?.description
  const text = schema?.meta()?.description ?? (ofItem ? `A list. Each entry: ${ofItem}` : '')
  return text.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
}

function unwrapped(schema: z.ZodType | undefined): z.ZodType | undefined {
  const isWrapper = schema instanceof z.ZodDefault || schema instanceof z.ZodOptional
  return isWrapper ? unwrapped(schema.unwrap() as z.ZodType) : schema
}

const shownUnits: Readonly<Record<string, readonly [Units, readonly string[]]>> = {
  milliseconds: [timeUnits, ['d', 'h', 'min', 's', 'ms']],
  bytes: [sizeUnits, ['TiB', 'TB', 'GiB', 'GB', 'MiB', 'MB', 'KiB', 'kB', 'B']]
}

/**
 * Formats a value in the form that `settingOfYaml` accepts. Times and sizes use the largest unit
 * that divides them evenly.
 */
export function writtenValue(name: string, value: unknown): string {
  const [units, names] = shownUnits[`${fields().get(name)?.schema.meta()?.unit}`] ?? []
  if (!units || typeof value !== 'number' || value === 0) return JSON.stringify(value ?? null)
  const unit = names!.find(unit => value % units[unit]! === 0)!
  return `${value / units[unit]!} ${unit}`
}

export function inputOf(name: string): SettingInput {
  const field = fields().get(name)?.schema
  const { unit, example = '[first, second]' } = field?.meta() ?? {}
  if (unit === 'milliseconds') return { kind: 'duration' }
  if (unit === 'bytes') return { kind: 'size' }
  const schema = unwrapped(field)
  const choice = (values: Iterable<unknown>): SettingInput => {
    return { kind: 'choice', choices: [...values].map(value => JSON.stringify(value)) }
  }
  if (schema instanceof z.ZodBoolean) return choice([true, false])
  if (schema instanceof z.ZodEnum) return choice(schema.options)
  if (schema instanceof z.ZodLiteral) return choice(schema.values)
  if (schema?.type === 'string') return { kind: 'text' }
  return schema?.type === 'number' ? { kind: 'number' } : { kind: 'yaml', example: `${example}` }
}

/**
 * Parses a value that an operator has typed. It is YAML, except that a text field takes unquoted
 * text literally: YAML would read `Team #1` as `Team`, and `2024` as a number. Throws
 * SETTING_INVALID.
 */
export function typedValue(name: string, text: string): unknown {
  if (inputOf(name).kind === 'text' && !/^(".*"|'.*'|null|)$/s.test(text)) return text
  try {
    return parse(text, { logLevel: 'error' })
  } catch {
    throw invalid([{ path: name.split('.'), rule: 'yaml', text: 'is not valid YAML' }])
  }
}

/** Like `settingOf`, for a value that `typedValue` parses. */
export function settingOfYaml(name: string, text: string): Setting {
  return settingOf(name, JSON.stringify(typedValue(name, text)))
}

/** The value of a field such as `limits.bodyBytes`. */
export function valueIn(config: ClusterConfig, name: string): unknown {
  return name.split('.').reduce<unknown>((section, key) => (section as Section)[key], config)
}

/**
 * Builds a setting from a JSON value, filling in nested defaults. Throws SETTING_INVALID for an
 * unknown name or an invalid value.
 */
export function settingOf(name: string, json: string): Setting {
  return { name, json: JSON.stringify(parsed({ name, json })) }
}

/**
 * A copy of the configuration with these settings. Throws SETTING_INVALID, including when they
 * break a rule that involves several fields.
 */
export function withOverrides(file: ClusterConfig, settings: readonly Setting[]): ClusterConfig {
  const config = structuredClone(file)
  for (const setting of settings) {
    const value = parsed(setting)
    const path = setting.name.split('.')
    const key = path.pop()!
    const section = valueIn(config, path.join('.')) as Section
    section[key] = value
  }
  const broken = violations(config)
  if (broken.length > 0) throw invalid(broken)
  return config
}

function parsed({ name, json }: Setting): unknown {
  checkSettable(name)
  const written = parseJson(json)
  if (written === undefined)
    throw new RingsetError('SETTING_INVALID', `the value of ${name} is not JSON`)
  const { schema } = fields().get(name)!
  const checked = checkValue(written, { schema, violations: () => [] })
  const [first] = checked.violations!
  if (first === undefined) return checked.value
  throw invalid([{ ...first, path: [...name.split('.'), ...first.path] }])
}

const causes = new WeakMap<RingsetError, readonly Violation[]>()

function invalid(broken: readonly Violation[]): RingsetError {
  const text = broken.map(({ path, text }) => `${fieldName(path)} ${text}`).join('; ')
  const error = new RingsetError('SETTING_INVALID', text)
  causes.set(error, broken)
  return error
}

/** The broken rules behind a SETTING_INVALID that this process has raised. */
export const violationsOf = (error: RingsetError): readonly Violation[] => causes.get(error) ?? []

import { counted, RingsetError } from '@ringset/base'
import { fileText } from '@ringset/base/input'
import { isNode, LineCounter, parseDocument } from 'yaml'
import type { z } from 'zod'
import { nearest } from './nearest.ts'
import { bytesUpTo } from './text-of.ts'

export type FieldPath = readonly (string | number)[]

/** A broken validation rule. `rule` is the rule's stable name. */
export interface Violation {
  readonly path: FieldPath
  readonly rule: string
  readonly text: string
  /** Set if a number is out of range, so that a form can show the limit in its own unit. */
  readonly bound?: { readonly side: 'at least' | 'at most'; readonly value: number } | undefined
}

/**
 * A rule violation and its location. `line` and `column` count from 1; 0 when the value did not
 * come from text.
 */
export interface ConfigProblem {
  readonly line: number
  readonly column: number
  /** The field's path, such as `nodes[2].roles[0].tcpPort`. Empty if the whole file is affected. */
  readonly field: string
  readonly rule: string
  readonly text: string
}

/** The schema and rules for a YAML file. */
export interface YamlRules<T> {
  readonly schema: z.ZodType<T>
  /**
   * Rules that involve several fields.
   * @param written the value as written in the file, with unknown fields removed and no defaults
   * applied.
   * @param value the parsed value; undefined when a field is invalid.
   */
  violations(written: unknown, value: T | undefined): readonly Violation[]
}

export interface CheckedYaml<T> {
  /** The parsed value. Set only if there are no problems. */
  readonly value: T | undefined
  /** Sorted by position in the file. */
  readonly problems: readonly ConfigProblem[]
  readonly locate: Locate
  /** The content of the file, without defaults; undefined if the text is not valid YAML. */
  readonly raw?: unknown
  /** The problems as data; undefined if the text is not valid YAML. */
  readonly violations?: readonly Violation[]
}

type Locate = (path: FieldPath, isKey?: boolean) => [line: number, column: number]
type Issue = z.core.$ZodIssue

const maxFileBytes = 4 * 1024 * 1024

/** A file's text. Throws CONFIG_INVALID when it is unreadable, too large or not UTF-8. */
export function readYaml(path: string): string {
  const fail = (why: string, cause?: unknown): never => {
    throw new RingsetError('CONFIG_INVALID', `${path}: ${why}`, { file: path }, cause)
  }
  let bytes: Buffer | undefined
  try {
    bytes = bytesUpTo(path, maxFileBytes)
  } catch (error) {
    return fail(`cannot be read (${(error as NodeJS.ErrnoException).code ?? String(error)})`, error)
  }
  return bytes ? fileText(bytes, path) : fail(`exceeds ${maxFileBytes} bytes`)
}

/** The content of a file as it is written, without defaults. The file must be valid YAML. */
export const writtenIn = (path: string): unknown => parseDocument(readYaml(path)).toJS()

/** Checks the text of a file without throwing. */
export function checkYaml<T>(text: string, rules: YamlRules<T>): CheckedYaml<T> {
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false })
  const at = (offset: number): [number, number] => {
    const { line, col } = lines.linePos(offset)
    return [line, col]
  }
  const locate: Locate = (path, isKey = false) => at(offsetOf(document, path, isKey))
  const broken = (place: [number, number], message: string): ConfigProblem =>
    problem(place, { path: [], rule: 'yaml', text: message.split('\n', 1)[0]! })
  const errors = [...document.errors, ...document.warnings]
  if (errors.length > 0) {
    const problems = errors.map(({ pos, message }) => broken(at(pos[0]), message))
    return { value: undefined, problems, locate }
  }
  try {
    return checkValue(document.toJS({ maxAliasCount: 100 }), rules, locate)
  } catch (error) {
    return { value: undefined, problems: [broken([1, 1], String(error))], locate }
  }
}

/** Validates a parsed value. Problems have a source location only if `locate` provides one. */
export function checkValue<T>(
  raw: unknown,
  { schema, violations }: YamlRules<T>,
  locate: Locate = () => [0, 0]
): CheckedYaml<T> {
  const parsed = schema.safeParse(raw, { jitless: true })
  const issues = parsed.error?.issues ?? []
  // Remove unknown fields, because they would mask problems in their sibling fields.
  const written = parsed.success ? raw : withoutUnknownKeys(raw, issues)
  const rest = parsed.success ? parsed : schema.safeParse(written, { jitless: true })
  const unknown = issues.flatMap(issue =>
    issue.code === 'unrecognized_keys' ? unknownFields(issue, schema, raw) : []
  )
  const found = [
    ...unknown,
    ...(rest.error?.issues ?? []).map(issue => violationOf(issue, written)),
    ...violations(written, rest.data)
  ]
  const problems = found.map(one => problem(locate(one.path, unknown.includes(one)), one))
  problems.sort((a, b) => a.line - b.line || a.column - b.column)
  const value = problems.length === 0 ? rest.data : undefined
  return { value, problems, locate, raw, violations: found }
}

/**
 * Returns the value if it is valid. Throws CONFIG_INVALID with file, line, field and rule of each
 * problem.
 */
export function accepted<T>(
  file: string,
  { value, problems }: Pick<CheckedYaml<T>, 'value' | 'problems'>
): T {
  if (value !== undefined) return value
  const { line, field, rule } = problems[0]!
  const text = problems.map(found => describeProblem(file, found)).join('\n')
  const facts = { file, line, field, rule, problems: problems.length }
  throw new RingsetError('CONFIG_INVALID', text, facts)
}

/**
 * Formats a problem as `line:column field text [rule]`, as `config check` and CONFIG_INVALID print
 * it.
 */
export function describeProblem(file: string, found: ConfigProblem): string {
  const place = found.line === 0 ? file : `${file}:${found.line}:${found.column}`
  const field = found.field === '' ? '' : ` ${found.field}`
  return `${place}:${field} ${found.text} [${found.rule}]`
}

export function fieldName(path: FieldPath): string {
  return path.reduce<string>((name, part) => {
    if (typeof part === 'number') return `${name}[${part}]`
    return name === '' ? part : `${name}.${part}`
  }, '')
}

export function problem(
  [line, column]: [number, number],
  { path, rule, text }: Violation
): ConfigProblem {
  return { line, column, field: fieldName(path), rule, text }
}

function unknownFields(
  { path: holder, keys }: Extract<Issue, { code: 'unrecognized_keys' }>,
  schema: unknown,
  value: unknown
): Violation[] {
  return keys.map(key => {
    const path = [...(holder as FieldPath), key]
    const suggestion = nearest(key, siblings(schema, holder, value))
    const text = suggestion === undefined ? 'is unknown' : `is unknown; did you mean ${suggestion}?`
    return { path, rule: 'unknown-field', text }
  })
}

function violationOf(issue: Issue, value: unknown): Violation {
  const path = issue.path as FieldPath
  const missing = issue.code === 'invalid_type' && valueAt(value, path) === undefined
  const rule = missing ? 'required' : issue.code.replaceAll('_', '-')
  return { path, rule, text: missing ? 'is missing' : issueText(issue), bound: boundOf(issue) }
}

function boundOf(issue: Issue): Violation['bound'] {
  if (issue.code !== 'too_small' && issue.code !== 'too_big') return undefined
  if (issue.origin === 'string' || issue.origin === 'array') return undefined
  return issue.code === 'too_small'
    ? { side: 'at least', value: Number(issue.minimum) }
    : { side: 'at most', value: Number(issue.maximum) }
}

const typeWords: Readonly<Record<string, string>> = {
  array: 'a list',
  boolean: 'true or false',
  int: 'a whole number',
  number: 'a number',
  object: 'a mapping',
  record: 'a mapping',
  string: 'text'
}

function issueText(issue: Issue): string {
  switch (issue.code) {
    case 'too_small':
      return boundText(issue.origin, 'at least', issue.minimum)
    case 'too_big':
      return boundText(issue.origin, 'at most', issue.maximum)
    case 'invalid_type':
      return `must be ${typeWords[issue.expected] ?? issue.expected}`
    case 'invalid_value':
      return `must be ${oneOf(issue.values)}`
    case 'invalid_union':
      return 'options' in issue ? `must be ${oneOf(issue.options ?? [])}` : issue.message
    default:
      return issue.message
  }
}

function boundText(origin: string, side: string, bound: number | bigint): string {
  if (origin === 'string') return `must have ${side} ${counted(Number(bound), 'character')}`
  return `must ${origin === 'array' ? 'have' : 'be'} ${side} ${bound}`
}

function oneOf(values: readonly unknown[]): string {
  const words = values.map(String)
  const last = words.pop()
  return words.length === 0 ? `${last}` : `${words.join(', ')} or ${last}`
}

/** The valid sibling names of an unknown field, found by probing the schema. */
function siblings(root: unknown, path: readonly PropertyKey[], value: unknown): string[] {
  let schema = root
  path.forEach((part, i) => {
    schema = childSchema(schema, part, valueAt(value, path.slice(0, i + 1)))
  })
  return Object.keys(shapeOf(schema) ?? {})
}

interface SchemaShape {
  readonly def?: {
    readonly shape?: Record<string, unknown>
    readonly innerType?: unknown
    readonly element?: unknown
    readonly options?: readonly unknown[]
  }
}

function shapeOf(schema: unknown): Record<string, unknown> | undefined {
  const def = (schema as SchemaShape | undefined)?.def
  return def?.shape ?? (def?.innerType === undefined ? undefined : shapeOf(def.innerType))
}

function childSchema(schema: unknown, part: PropertyKey, value: unknown): unknown {
  const def = (schema as SchemaShape | undefined)?.def
  if (def === undefined) return undefined
  if (def.innerType !== undefined) return childSchema(def.innerType, part, value)
  if (def.shape !== undefined) return def.shape[String(part)]
  if (def.element === undefined) return undefined
  const options = (def.element as SchemaShape).def?.options
  if (options === undefined) return def.element
  const kind = (value as { role?: unknown } | undefined)?.role
  return options.find(option => {
    const word = shapeOf(option)?.role as { value?: unknown } | undefined
    return word?.value === kind
  })
}

function withoutUnknownKeys(value: unknown, issues: readonly Issue[]): unknown {
  const copy = structuredClone(value)
  for (const issue of issues) {
    if (issue.code !== 'unrecognized_keys') continue
    const holder = valueAt(copy, issue.path) as Record<string, unknown>
    for (const key of issue.keys) delete holder[key]
  }
  return copy
}

function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  let at = value
  for (const part of path) at = (at as Record<PropertyKey, unknown> | null | undefined)?.[part]
  return at
}

/**
 * Returns a field's offset in the text, or its nearest ancestor's offset if the field is missing.
 */
function offsetOf(
  document: ReturnType<typeof parseDocument>,
  path: FieldPath,
  isKey: boolean
): number {
  if (isKey) {
    const holder = document.getIn(path.slice(0, -1), true)
    const items = (holder as { items?: { key?: unknown }[] } | undefined)?.items ?? []
    for (const { key } of items) {
      if (isNode(key) && String(key) === String(path.at(-1)) && key.range) return key.range[0]
    }
  }
  for (let depth = path.length; depth >= 0; depth--) {
    const found = depth === 0 ? document.contents : document.getIn(path.slice(0, depth), true)
    if (isNode(found) && found.range) return found.range[0]
  }
  return 0
}

import { type DescField, type DescMessage, type DescMethod, ScalarType } from '@bufbuild/protobuf'
import { RingsetError } from '@ringset/base'
import { ServerApi } from '@ringset/net/proto/api'
import { isStruct, type MethodName } from '@ringset/net/rpc'
import { type ClusterOptions, withApi, withCluster } from '@ringset/operations/cli'
import {
  inputText,
  mustConfirm,
  print,
  printJson,
  tableLines,
  withYes
} from '@ringset/operations/terminal'
import { jsonOf, requestOfJson } from '@ringset/services/api'
import type { Command } from 'commander'

interface ApiOptions extends ClusterOptions {
  readonly yes?: true
  readonly input?: string
  readonly describe?: true
}

type Body = Record<string, unknown>

const destructiveMethods: readonly string[] = [
  'deleteBot',
  'deleteGroup',
  'dissolveGroup',
  'eraseUser',
  'recallMessage'
] satisfies MethodName[]

const nameOf = ({ localName }: DescMethod): string =>
  localName.replaceAll(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)

/**
 * @command api: call any API method, for example for profiles or reactions
 * @order 220
 * @json api: always the response
 */
export function configureApi(command: Command): void {
  command
    .argument('[method]', 'such as send-message (default: list the methods)')
    .argument('[fields...]', 'NAME=VALUE or OUTER.INNER=VALUE; repeat the name to build a list')
    .option('--input <file>', 'read the request as JSON from this file, or from stdin for -')
    .option('--describe', 'list the fields of the method instead of calling it')
  withCluster(
    withYes(command),
    'ringset api list-conversations uid=ann',
    'ringset api update-conversation --describe',
    'ringset api update-conversation uid=ann to=eve settings.blocked=true'
  ).action(call)
}

async function call(name: string | undefined, pairs: string[], options: ApiOptions): Promise<void> {
  if (name === undefined) {
    const names = ServerApi.methods.map(nameOf).sort()
    return options.json ? printJson(names) : print(names.join('\n'))
  }
  const method = ServerApi.methods.find(one =>
    [nameOf(one), one.localName, one.name].includes(name)
  )
  if (method === undefined) {
    const similar = ServerApi.methods.map(nameOf).filter(known => known.includes(name))
    const hint = similar.length > 0 ? `try ${similar.join(', ')}` : '`ringset api` lists them'
    throw new RingsetError('USAGE', `there is no method ${name}; ${hint}`)
  }
  if (options.describe) {
    const fields = fieldsOf(method.input)
    if (options.json) return printJson(Object.fromEntries(fields))
    return tableLines(['field', 'type'], fields).forEach(print)
  }
  const { input } = options
  if (input !== undefined && pairs.length > 0) {
    throw new RingsetError('USAGE', 'specify either fields or --input')
  }
  const json = input === undefined ? JSON.stringify(bodyOf(method.input, pairs)) : inputText(input)
  const request = requestOfJson(method.input, json)
  if (destructiveMethods.includes(method.localName)) {
    await mustConfirm(options, `This calls ${name} with ${json}, which cannot be undone.`)
  }
  const response = await withApi<object>(options, api =>
    api[method.localName as MethodName](request)
  )
  printJson(jsonOf(method.output, response))
}

/** The request for `NAME=VALUE` pairs. Strings are taken literally, and other values are JSON. */
export function bodyOf(schema: DescMessage, pairs: readonly string[]): Body {
  const body: Body = {}
  for (const pair of pairs) {
    const [, path, text = ''] = /^([^=]+)=(.*)$/s.exec(pair) ?? []
    if (path === undefined) throw new RingsetError('USAGE', `${pair} must have the form NAME=VALUE`)
    setField(body, schema, path.split('.'), text)
  }
  return body
}

function setField(
  body: Body,
  schema: DescMessage,
  [name = '', ...inner]: string[],
  text: string
): void {
  const field = schema.fields.find(({ jsonName }) => jsonName === name)
  if (field === undefined) {
    const known = schema.fields.map(({ jsonName }) => jsonName).join(', ') || 'none'
    throw new RingsetError('USAGE', `there is no field ${name}; the fields are: ${known}`)
  }
  if (inner.length === 0) {
    if (field.fieldKind !== 'list' && name in body)
      throw new RingsetError('USAGE', `${name} takes only one value`)
    const value = parseValue(field, text)
    body[name] = field.fieldKind === 'list' ? [body[name] ?? [], value].flat() : value
  } else if (isNested(field)) {
    body[name] = { ...(body[name] as Body) }
    setField(body[name] as Body, field.message!, inner, text)
  } else throw new RingsetError('USAGE', `specify ${name} as one value (${typeOf(field)})`)
}

function parseValue(field: DescField, text: string): unknown {
  if (field.fieldKind === 'list' && typeOf(field) === 'string' && text.includes(',')) {
    const advice = `repeat ${field.jsonName}= for each value; one that contains a comma needs --input`
    throw new RingsetError('USAGE', advice)
  }
  if (['string', 'base64'].includes(typeOf(field))) return text
  try {
    return JSON.parse(text)
  } catch {
    throw new RingsetError('USAGE', `${field.jsonName} must have the type ${typeOf(field)}`)
  }
}

const isNested = (field: DescField): boolean => field.fieldKind === 'message' && !isStruct(field)

function typeOf({ fieldKind, scalar }: DescField): string {
  if (scalar === undefined || fieldKind === 'map') return 'JSON'
  if (scalar === ScalarType.STRING) return 'string'
  if (scalar === ScalarType.BYTES) return 'base64'
  return scalar === ScalarType.BOOL ? 'boolean' : 'number'
}

function fieldsOf(schema: DescMessage, prefix = ''): [name: string, type: string][] {
  return schema.fields.flatMap((field): [string, string][] => {
    const name = prefix + field.jsonName
    if (isNested(field) && prefix === '') return fieldsOf(field.message!, `${name}.`)
    return [[name, typeOf(field) + (field.fieldKind === 'list' ? ', repeatable' : '')]]
  })
}

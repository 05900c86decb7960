/** Derives the types and the calls of the Dart SDK from the OpenAPI description. */

import { errorCodes, toolErrors } from '@ringset/base'
import { type Description, nameOf, type Operation, type Schema, schemaOf } from './description.ts'

/** A field in Dart. `read` and `write` convert a non-null value from and to JSON. */
interface Field {
  readonly name: string
  readonly description: string
  readonly type: string
  readonly presence: 'required' | 'nullable' | 'list'
  read(value: string): string
  write(value: string): string
}

/** The client makes these calls itself, because they need its device or its outbox. */
const ownCalls = ['sync', 'request', 'sendMessage']

const header = '// `npm run gen` writes this file. Do not edit it.\n// dart format off\n'

function comment(text: string, indent = ''): string {
  const words = text.replaceAll(/ See docs\/\S+\.md\./g, '').split(/\s+/)
  const lines = ['']
  for (const word of words) {
    if (indent.length + lines.at(-1)!.length + word.length > 95) lines.push('')
    lines[lines.length - 1] += ` ${word}`
  }
  return lines.map(line => `${indent}///${line}\n`).join('')
}

function conversionOf(schema: Schema): Pick<Field, 'type' | 'read' | 'write'> {
  const same = (value: string): string => value
  if (schema.$ref !== undefined) {
    const type = nameOf(schema)
    return { type, read: v => `${type}.fromJson(${v} as Json)`, write: v => `${v}.toJson()` }
  }
  if (schema.type === 'array') {
    const item = conversionOf(schema.items!)
    return {
      type: `List<${item.type}>`,
      read: v => `List.unmodifiable((${v} as List<Object?>).map((e) => ${item.read('e')}))`,
      write: v => (item.write('e') === 'e' ? v : `[for (final e in ${v}) ${item.write('e')}]`)
    }
  }
  if (schema.contentEncoding === 'base64') {
    const read = (v: string) => `base64Decode(${v} as String).asUnmodifiableView()`
    return { type: 'Uint8List', read, write: v => `base64Encode(${v})` }
  }
  if (schema.type === 'object') {
    return { type: 'Json', read: v => `Map.unmodifiable(${v} as Json)`, write: same }
  }
  const type = { string: 'String', integer: 'int', boolean: 'bool' }[schema.type ?? '']
  if (type === undefined) throw new Error(`no Dart type for ${JSON.stringify(schema)}`)
  return { type, read: v => `${v} as ${type}`, write: same }
}

function fieldsOf({ properties = {}, required = [] }: Schema): Field[] {
  return Object.entries(properties).map(([name, schema]) => {
    const words = schema.enum?.map(word => `\`${word}\``).join(', ')
    const isList = schema.type === 'array'
    return {
      name,
      description: `${schema.description}${words ? ` One of ${words}.` : ''}`,
      presence: isList ? 'list' : required.includes(name) ? 'required' : 'nullable',
      ...conversionOf(schema)
    }
  })
}

const typeOf = ({ type, presence }: Field): string => (presence === 'nullable' ? `${type}?` : type)

function entryOf({ name, presence, write }: Field): string {
  if (presence === 'nullable') return `if (${name} case final value?) '${name}': ${write('value')}`
  return `${presence === 'list' ? `if (${name}.isNotEmpty) ` : ''}'${name}': ${write(name)}`
}

function parameterOf(field: Field, declaration: string): string {
  if (field.presence === 'list') return `${declaration} = const []`
  return `${field.presence === 'required' ? 'required ' : ''}${declaration}`
}

const block = (lines: readonly string[], indent: string): string =>
  lines.map(line => `${indent}${line},\n`).join('')

function classOf(name: string, schema: Schema): string {
  const fields = fieldsOf(schema)
  const reads = fields.map(({ name, presence, read }) => {
    const value = `json['${name}']`
    const absent = presence === 'list' ? 'const []' : 'null'
    return `${name}: ${presence === 'required' ? '' : `${value} == null ? ${absent} : `}${read(value)}`
  })
  const parameters = fields.map(field => parameterOf(field, `this.${field.name}`))
  const members = fields.map(
    field => `\n${comment(field.description, '  ')}  final ${typeOf(field)} ${field.name};\n`
  )
  return (
    `${comment(schema.description!)}final class ${name} with Value {\n` +
    `  /// Creates a value from its fields.\n  const ${name}({\n${block(parameters, '    ')}  });\n\n` +
    `  /// Reads the JSON form of the server API.\n` +
    `  factory ${name}.fromJson(Json json) => ${name}(\n${block(reads, '    ')}  );\n` +
    `${members.join('')}\n  /// The JSON form of the server API.\n` +
    `  Json toJson() => {\n${block(fields.map(entryOf), '    ')}  };\n\n` +
    '  @override\n  Json get properties => toJson();\n}\n'
  )
}

function methodOf(path: string, operation: Operation, request: Schema): string {
  const { operationId, description, parameters, responses } = operation
  const ownField = /has to give `(\w+)`/.exec(description)?.[1]
  const fields = fieldsOf(request).filter(({ name }) => name !== ownField)
  const declared = fields.map(field => parameterOf(field, `${typeOf(field)} ${field.name}`))
  const notes = fields.map(({ name, description }) => comment(`* [${name}]: ${description}`, '  '))
  const answer = schemaOf(responses[200])
  const [type, read] = answer === 'Done' ? ['void', '(_) {}'] : [answer, `${answer}.fromJson`]
  const list = fields.length === 0 ? '' : `{\n${block(declared, '    ')}  }`
  return (
    `${comment(description.split('\n\n')[0]!, '  ')}${notes.length > 0 ? '  ///\n' : ''}` +
    `${notes.join('')}  Future<${type}> ${operationId}(${list}) => ` +
    `_call('${path.slice('/v1/'.length)}', {\n${block(fields.map(entryOf), '    ')}  }, ${read}, ` +
    `hasEffects: ${parameters !== undefined});\n`
  )
}

function codesFile(): string {
  const codes = Object.entries(errorCodes)
    .filter(([code]) => !(code in toolErrors))
    .map(([code, { summary }]) => {
      const name = code.toLowerCase().replaceAll(/_(.)/g, (_, letter) => letter.toUpperCase())
      return `${comment(summary, '  ')}  static const ${name} = ErrorCode('${code}');\n`
    })
  return (
    `${header}\n/// The stable name of an error. A later server may send names that are not listed.\n` +
    `extension type const ErrorCode(String name) {\n${codes.join('\n')}}\n`
  )
}

/** The generated files, by their paths in src/sdk/dart. @param openApi the text of openapi.json. */
export function dartFiles(openApi: string): Record<string, string> {
  const { paths, components } = JSON.parse(openApi) as Description
  const { schemas } = components
  const calls = Object.entries(paths).flatMap(([path, { post }]) => {
    const isOfUsers = post?.security.some(scheme => 'user' in scheme)
    return post && isOfUsers && !ownCalls.includes(post.operationId) ? [{ path, post }] : []
  })
  const referenced = ({ properties = {} }: Schema): string[] =>
    Object.values(properties).flatMap(field => nameOf(field.items ?? field) || [])
  const names = new Set(['SyncResponse', 'SentMessage'])
  for (const { post } of calls) {
    names.add(schemaOf(post.responses[200]))
    for (const name of referenced(schemas[schemaOf(post.requestBody)]!)) names.add(name)
  }
  for (const name of names) for (const other of referenced(schemas[name]!)) names.add(other)
  names.delete('Done')
  const classes = [...names].sort().map(name => classOf(name, schemas[name]!))
  const methods = calls.map(({ path, post }) =>
    methodOf(path, post, schemas[schemaOf(post.requestBody)]!)
  )
  return {
    'lib/src/generated/error_code.dart': codesFile(),
    'lib/src/generated/types.dart':
      `${header}import 'dart:convert';\nimport 'dart:typed_data';\n\nimport '../value.dart';\n\n` +
      `/// An object of JSON.\ntypedef Json = Map<String, Object?>;\n\n${classes.join('\n')}`,
    'lib/src/generated/api.dart':
      `${header}import 'dart:convert';\nimport 'dart:typed_data';\n\nimport 'types.dart';\n\n` +
      '/// Sends one call of the server API, and reads its answer.\n' +
      'typedef ApiCall = Future<T> Function<T>(\n' +
      '  String name, Json request, T Function(Json) read, {required bool hasEffects});\n\n' +
      comment(
        'The methods of the server API, as the signed-in user. Each call needs a network, is ' +
          'retried for some seconds, and takes effect once. It throws `RingsetException`.'
      ) +
      'interface class Api {\n  /// Applications get this from `RingsetClient.api`.\n' +
      `  const Api(this._call);\n\n  final ApiCall _call;\n\n${methods.join('\n')}}\n`
  }
}

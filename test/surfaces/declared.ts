/*
 * The public surfaces that the program declares as data. Each function returns one line per fact.
 */

import { type DescEnum, type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { errorCodes } from '@ringset/base'
import { configSchema } from '@ringset/control/config'
import { checksOf } from '@ringset/control/health'
import { nodeFeatures } from '@ringset/features/node'
import { file_ringset_api_v1_api } from '@ringset/net/proto/api'
import { file_ringset_control_v1_control } from '@ringset/net/proto/control'
import { kinds } from '@ringset/protocol/packets'
import { z } from 'zod'
import { createProgram } from '../../cmd/program.ts'
import { metricHelp } from '../../src/node/monitor/metric-help.ts'
import { readText } from '../tidy/files.ts'
import { layouts } from '../tidy/pages.ts'

/** Packet kinds with their fields, and error codes. */
export function protocolSurface(): string[] {
  const fields = (name: string, parts: readonly string[]) => [
    `${name} requires ${parts.filter(part => !part.includes(': added ')).length} fields`,
    ...parts.map((part, i) => `${name} field ${i + 1} ${part}`)
  ]
  return [
    ...Object.entries(kinds).flatMap(([name, { number, payload }]) =>
      fields(`packet ${number} ${name}`, payload.parts)
    ),
    ...Object.entries(layouts).flatMap(([name, { parts }]) => fields(`layout ${name}`, parts)),
    ...Object.entries(errorCodes).map(
      ([name, { number, outcome, retry }]) =>
        `error ${number} ${name} outcome=${outcome} retry=${retry}`
    )
  ]
}

function fieldLine(field: DescField): string {
  const type = field.message?.name ?? field.enum?.name ?? ScalarType[field.scalar!].toLowerCase()
  const words = [
    `field ${field.parent.typeName}.${field.name} = ${field.number}`,
    field.proto.proto3Optional && 'optional',
    field.fieldKind === 'list' && 'repeated',
    field.fieldKind === 'map' && `map from ${ScalarType[field.mapKey].toLowerCase()} to`,
    type,
    field.oneof && `in ${field.oneof.name}`
  ]
  return words.filter(Boolean).join(' ')
}

function typeLines(messages: readonly DescMessage[], enums: readonly DescEnum[]): string[] {
  return [
    ...enums.flatMap(({ typeName, values }) =>
      values.map(({ name, number }) => `value ${typeName}.${name} = ${number}`)
    ),
    ...messages.flatMap(({ fields, nestedMessages, nestedEnums }) => [
      ...fields.map(fieldLine),
      ...typeLines(nestedMessages, nestedEnums)
    ])
  ]
}

/** The methods and messages of the server API and the control API, and the entry point's routes. */
export function apiSurface(): string[] {
  // principals.slow.test.ts compares this table with a running entry point.
  const permissions = readText('docs/operate/security.md').match(/^\| entry point \|.*/gm)!
  const routes = permissions.join().match(/(?<=`)[A-Z]+ \/[^`]+/g)!
  return [
    ...routes.map(route => `route ${route}`),
    ...[file_ringset_api_v1_api, file_ringset_control_v1_control].flatMap(file => [
      ...file.services
        .flatMap(({ methods }) => methods)
        .map(
          ({ parent, name, input, output, methodKind }) =>
            `method ${parent.typeName}.${name}(${input.name}): ${methodKind} ${output.name}`
        ),
      ...typeLines(file.messages, file.enums)
    ])
  ]
}

type Command = Awaited<ReturnType<typeof createProgram>>

function commandLines(command: Command, path: string): string[] {
  const { options, registeredArguments } = command
  const required = [
    ...registeredArguments.filter(({ required }) => required).map(each => `<${each.name()}>`),
    ...options.filter(({ mandatory }) => mandatory).map(({ long }) => long)
  ]
  const parameter = (name: string, variadic: boolean, choices: readonly string[] = []) => [
    `${path}: ${name}${variadic ? '...' : ''}`,
    ...choices.map(choice => `${path}: ${name} accepts ${choice}`)
  ]
  return [
    [path, ...required].join(' '),
    ...command.aliases().map(alias => `${path}: alias ${alias}`),
    ...registeredArguments.flatMap((each, i) =>
      parameter(`argument ${i + 1} ${each.name()}`, each.variadic, each.argChoices)
    ),
    ...options.flatMap(({ long, short, required, optional, variadic, argChoices }) => [
      ...parameter(long + (required ? ' VALUE' : optional ? ' [VALUE]' : ''), variadic, argChoices),
      ...(short ? [`${path}: ${short} is ${long}`] : [])
    ]),
    ...command.commands.flatMap(child => commandLines(child, `${path} ${child.name()}`))
  ]
}

/** Commands with their arguments and options. */
export async function commandSurface(): Promise<string[]> {
  return commandLines(await createProgram(), 'ringset')
}

/** The stable metrics, and the codes of the health checks. */
export function monitoringSurface(): string[] {
  return [
    ...Object.keys(metricHelp(nodeFeatures)).map(name => `metric ${name}`),
    ...checksOf(nodeFeatures).map(({ code }) => `health check ${code}`)
  ]
}

type Schema = z.core.JSONSchema.BaseSchema

const constraints =
  /^(type|unit|const|default|initial|required|pattern|(exclusive)?(min|max)[a-z]+)$/i

function settingLines(schema: Schema, path: string): string[] {
  const { properties = {}, items, anyOf = [], oneOf = [], enum: choices = [] } = schema
  const facts = Object.entries(schema)
    .filter(([keyword]) => constraints.test(keyword))
    // A section's default changes whenever a field is added.
    .filter(([keyword]) => keyword !== 'default' || schema.type !== 'object')
    .map(([keyword, value]) => `${keyword}=${JSON.stringify(value)}`)
  return [
    [path, ...facts.sort()].join(' '),
    ...choices.map(choice => `${path} accepts ${choice}`),
    ...Object.entries(properties).flatMap(([name, field]) =>
      settingLines(field as Schema, `${path}.${name}`)
    ),
    ...(items ? settingLines(items as Schema, `${path}[]`) : []),
    ...[...anyOf, ...oneOf].flatMap(choice => settingLines(choice, path))
  ]
}

/** The settings with their types, ranges and defaults, and the values of the Helm chart. */
export function settingSurface(): string[] {
  const settings = z.toJSONSchema(configSchema(), { io: 'input', unrepresentable: 'any' })
  const chart = JSON.parse(readText('cluster-configs/helm/ringset/values.schema.json'))
  chart.properties.config = {}
  return [...settingLines(settings, 'config'), ...settingLines(chart, 'chart')]
}

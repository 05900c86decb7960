import { counted, RingsetError } from '@ringset/base'
import {
  archiveOf,
  checkConfigText,
  configurationPage,
  describeProblem,
  explainField,
  type FieldDoc,
  fieldDocs,
  readYaml
} from '@ringset/control/config'
import { type JsonOptions, withExample, withJson } from '@ringset/operations/cli'
import {
  emit,
  exitCodes,
  note,
  paint,
  print,
  printJson,
  printText,
  tableLines
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { noteWarnings } from '../../output/warnings.ts'
import { addSettingsCommands } from './settings.ts'

/**
 * @command config: change settings, check a file or explain its fields
 * @order 110
 * @json config check: `{file, ok, problems: [{line, column, field, rule, text}], warnings}`
 * @json config explain: the fields
 */
export function configureConfig(command: Command): void {
  withExample(
    command,
    'ringset config check cluster-configs/local.yaml',
    'ringset config explain raft',
    'ringset config set log.level debug'
  )
  addSettingsCommands(command)
  const checkCommand = command
    .command('check <file>')
    .description('check a configuration file and list all problems')
  withExample(withJson(checkCommand), 'ringset config check cluster-configs/local.yaml')
  checkCommand.action((file: string, { json }: JsonOptions) => check(file, json === true))

  const explainCommand = command
    .command('explain [field]')
    .description('explain a field, a section or all fields')
    .option('--markdown', 'print docs/reference/configuration.md')
  withExample(
    withJson(explainCommand),
    'ringset config explain raft.heartbeatMs',
    'ringset config explain limits'
  )
  explainCommand.action((field: string | undefined, options: ExplainOptions) =>
    explain(field, options)
  )
}

async function check(file: string, json: boolean): Promise<void> {
  const { config, problems, warnings } = await withArchiveChecked(checkConfigText(readYaml(file)))
  if (config === undefined) process.exitCode = exitCodes.refused
  if (json) printJson({ file, ok: config !== undefined, problems, warnings })
  else if (config !== undefined) {
    const { cluster, sets, nodes } = config
    noteWarnings(file, warnings)
    print(
      `${paint('ok', 'green')} ${file}: cluster ${cluster.name}, ${counted(sets.length, 'set')}, ${counted(nodes.length, 'node')}`
    )
  } else {
    for (const problem of problems) note(describeProblem(file, problem))
    note(`${paint('error CONFIG_INVALID', 'red')}: ${problems.length} problems in ${file}.`)
  }
}

type Checked = ReturnType<typeof checkConfigText>

/** Adds what only a connection to the archive can show. */
async function withArchiveChecked(checked: Checked): Promise<Checked> {
  const { config } = checked
  const archive = config && archiveOf(config)
  if (!config || !archive) return checked
  const { checkArchiveServer } = await import('@ringset/operations/doctor')
  const { problem, doubt } = await checkArchiveServer(config)
  if (doubt !== undefined) note(doubt)
  if (problem === undefined) return checked
  const field = `events.sinks[${config.events.sinks.indexOf(archive)}]`
  return {
    ...checked,
    config: undefined,
    problems: [{ line: 0, column: 0, field, rule: 'archive-is-verified', text: problem }]
  }
}

type ExplainOptions = JsonOptions & { readonly markdown?: true }

function explain(field: string | undefined, { json, markdown }: ExplainOptions): void {
  const docs = field === undefined ? fieldDocs() : found(field)
  if (markdown) emit(process.stdout, configurationPage())
  else if (json) printJson(docs)
  else if (docs.length === 1) printField(docs[0]!)
  else printFields(docs)
}

function printFields(docs: readonly FieldDoc[]): void {
  const rows = docs.map(doc => [doc.field, defaultOf(doc, 'required'), doc.unit, doc.about])
  for (const line of tableLines(['field', 'default', 'unit', 'meaning'], rows)) print(line)
}

function found(field: string): readonly FieldDoc[] {
  const { docs, suggestion } = explainField(field)
  if (docs.length > 0) return docs
  const hint = suggestion === undefined ? '' : `; did you mean ${suggestion}?`
  throw new RingsetError('USAGE', `the configuration has no field ${field}${hint}`)
}

function printField(doc: FieldDoc): void {
  printText(`${paint(doc.field, 'bold')}: ${doc.about}`)
  printText(`unit: ${doc.unit}; default: ${defaultOf(doc, 'none (required)')}`)
  if (doc.allowed !== '') printText(`allowed: ${doc.allowed}`)
  if (doc.plausible) printText(`usually: ${doc.plausible.join(' to ')}`)
  if (doc.settable) printText('can be changed without a restart, with `config set`')
  printText(`trade-off: ${doc.tradeOff}`)
}

function defaultOf({ initial, optional }: FieldDoc, required: string): string {
  return String(initial ?? (optional ? 'none' : required))
}

import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { grouped, RingsetError } from '@ringset/base'
import { type JsonOptions, withExample, withJson } from '@ringset/operations/cli'
import {
  type Colour,
  clean,
  exitCodes,
  paint,
  print,
  printJson,
  redrawLine
} from '@ringset/operations/terminal'
import {
  type Judgement,
  type JudgeName,
  judge,
  judgeNames,
  parseHistory
} from '@ringset/verify/check'
import { type Command, InvalidArgumentError } from 'commander'

interface CheckOptions extends JsonOptions {
  readonly skip: readonly JudgeName[]
}

const chunkBytes = 1024 * 1024

/**
 * @command chaos check: check the history of a run
 * @order 20
 * @json chaos check: `{verdict, checks: [{name, ok, detail, examples}], …}`
 */
export function configureCheck(command: Command): void {
  command
    .argument('<file>', 'history of a run (see docs/reference/history-format.md)')
    .option('--skip <check>', 'skip a check; may be repeated', collectJudge, [])
  withExample(withJson(command), 'ringset chaos check report/history.jsonl')
  command.action((file: string, options: CheckOptions) => check(file, options))
}

function check(file: string, { json, skip: without }: CheckOptions): void {
  const judgement = judge(parseHistory(chunksOf(file)), { without })
  if (json) printJson(judgement)
  else printJudgement(judgement)
  if (judgement.verdict !== 'pass') process.exitCode = exitCodes.refused
}

function printJudgement({ verdict, checks, lines, ignored }: Judgement): void {
  const wide = Math.max(...checks.map(({ name }) => name.length), 0)
  for (const { name, ok, detail, examples } of checks) {
    print(`${mark(ok)}  ${name.padEnd(wide)}  ${detail}`)
    for (const example of examples) print(`         ${paint(clean(example), 'dim')}`)
  }
  for (const [f, count] of Object.entries(ignored)) {
    print(
      `${paint('note   ', 'yellow')}  ${grouped(count)} lines of "${clean(f)}" were not checked`
    )
  }
  const colour: Record<Judgement['verdict'], Colour> = {
    pass: 'green',
    fail: 'red',
    unknown: 'yellow'
  }
  print(`${paint(verdict, colour[verdict])}: ${grouped(lines)} lines`)
}

function mark(ok: boolean | 'unknown'): string {
  if (ok === 'unknown') return paint('unknown', 'yellow')
  return ok ? paint('ok     ', 'green') : paint('FAILED ', 'red')
}

/**
 * Reads in chunks, so that a history of any length fits into memory. Shows the progress on a
 * terminal.
 */
function* chunksOf(file: string): Generator<Uint8Array> {
  const handle = opened(file)
  try {
    const { size } = fstatSync(handle)
    const buffer = Buffer.allocUnsafe(chunkBytes)
    for (let done = 0; ;) {
      const count = readSync(handle, buffer)
      if (count === 0) break
      yield buffer.subarray(0, count)
      done += count
      redrawLine(process.stderr, `reading ${Math.min(100, Math.round((100 * done) / size))} %`)
    }
  } finally {
    closeSync(handle)
    redrawLine(process.stderr)
  }
}

function opened(file: string): number {
  try {
    const handle = openSync(file, 'r')
    if (!fstatSync(handle).isDirectory()) return handle
    closeSync(handle)
  } catch (cause) {
    throw new RingsetError('USAGE', `${file} cannot be read`, { file }, cause)
  }
  throw new RingsetError('USAGE', `${file} is a directory`, { file })
}

function collectJudge(text: string, before: readonly JudgeName[]): readonly JudgeName[] {
  const name = judgeNames.find(known => known === text)
  if (name !== undefined) return [...before, name]
  throw new InvalidArgumentError(`Valid checks are ${judgeNames.join(', ')}.`)
}

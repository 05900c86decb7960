import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { nearest } from '@ringset/control/config'
import { type JsonOptions, withExample, withJson } from '@ringset/operations/cli'
import { emit, paint, print, printJson, printText, tableLines } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { errorPage } from '../../output/error-page.ts'

/**
 * @command explain: explain an error code
 * @order 250
 * @json explain: `{code, number, outcome, retry, summary, remedy}`
 */
export function configureExplain(command: Command): void {
  command.argument('[code]', 'an error code (default: list all)')
  command.option('--markdown', 'print docs/reference/errors.md')
  withExample(withJson(command), 'ringset explain NOT_LEADER')
  command.action((code: string | undefined, options: ExplainOptions) => explain(code, options))
}

const codes = Object.keys(errorCodes) as ErrorCode[]

type ExplainOptions = JsonOptions & { readonly markdown?: true }

function explain(word: string | undefined, { json, markdown }: ExplainOptions): void {
  if (markdown) emit(process.stdout, errorPage())
  else if (word === undefined) {
    if (json) printJson(codes.map(facts))
    else printAll()
  } else {
    const code = codeNamed(word)
    if (json) printJson(facts(code))
    else printOne(code)
  }
}

/** Looks up an error code by its case-insensitive name, or by its number in the protocol. */
function codeNamed(word: string): ErrorCode {
  const wanted = word.toUpperCase().replaceAll('-', '_')
  const code = codes.find(known => known === wanted || String(errorCodes[known].number) === word)
  if (code !== undefined) return code
  const near = nearest(wanted, codes)
  const hint = near === undefined ? '' : `; did you mean ${near}?`
  throw new RingsetError('USAGE', `there is no error code ${word}${hint}`)
}

function printAll(): void {
  const rows = codes.map(code => [code, errorCodes[code].number, errorCodes[code].summary])
  for (const line of tableLines(['code', 'number', 'meaning'], rows)) print(line)
}

function printOne(code: ErrorCode): void {
  const { number, summary, remedy, outcome, retry } = errorCodes[code]
  const effect =
    outcome === 'not-done'
      ? 'The request had no effect.'
      : 'The request may have taken effect. Retry it only with the same message id.'
  const again = retry ? 'The same request may succeed later.' : 'The same request will fail again.'
  printText(`${paint(code, 'bold')} (${number}): ${summary}`)
  printText(`What to do: ${remedy}`)
  printText(`${effect} ${again}`)
}

function facts(code: ErrorCode) {
  return { code, ...errorCodes[code] }
}

import { shellWord } from '@ringset/base'

let call: RegExp | undefined

/** Tells `withProgram` which words after `ringset` are commands. */
export function registerCommandNames(names: readonly string[]): void {
  call = new RegExp(`(?<![\\w./-]|npx )ringset(?= (${names.join('|')})\\b)`, 'g')
}

/**
 * The command that invokes this program. When run through npm or from an unpacked archive,
 * `ringset` is not on the PATH.
 */
export function program(): string {
  const { npm_command: npm, RINGSET_PROGRAM: path } = process.env
  if (path !== undefined) return shellWord(path)
  return npm === undefined ? 'ringset' : 'npx ringset'
}

/** Rewrites the commands in a string, such as `ringset up`, so that the reader can copy them. */
export function withProgram(text: string): string {
  return call === undefined ? text : text.replaceAll(call, program)
}

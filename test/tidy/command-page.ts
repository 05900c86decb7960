/*
 * The table of docs/reference/cli.md that says what each core command prints with `--json`. Its
 * rows come from tags beside the commands, such as "@json user show, user whois: `{uid, set}`".
 */

import { createProgram } from '../../cmd/program.ts'
import { readText, writtenFiles } from './files.ts'

type Command = Awaited<ReturnType<typeof createProgram>>

const namesBelow = (command: Command, prefix = ''): string[] =>
  command.commands.flatMap(sub => [
    prefix + sub.name(),
    ...namesBelow(sub, `${prefix}${sub.name()} `)
  ])

/** In the order of the help text. */
const order = namesBelow(await createProgram())

function taggedRows(): { names: string[]; output: string }[] {
  const sources = writtenFiles().filter(path => /^(cmd|src)\/[^.]+\.ts$/.test(path))
  return sources.flatMap(path =>
    [...readText(path).matchAll(/@json (.*?)(?=\s\*\/|\n\s*\* @)/gs)].map(([, tag]) => {
      const [, names, output] = /^(.*?): (.*)$/.exec(tag!.replaceAll(/\n\s*\* /g, ' ').trim())!
      return { names: names!.split(', '), output: output! }
    })
  )
}

export function withJsonOutput(page: string): string {
  const rows = taggedRows()
    .sort((a, b) => order.indexOf(a.names[0]!) - order.indexOf(b.names[0]!))
    .map(
      ({ names, output }) =>
        `| ${names.map(name => `\`ringset ${name}\``).join(', ')} | ${output} |\n`
    )
  return page.replace(
    /(@json` tags in cmd\/\. -->\n\n.*\n.*\n)(?:\|.*\n)*/,
    (_, head) => head + rows.join('')
  )
}

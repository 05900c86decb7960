import { RingsetError } from '@ringset/base'
import { parseJson, splitList, unquoted } from '@ringset/base/input'
import { readKeyFile } from './secrets.ts'

type Field = readonly [name: string, value: string]

const idName = /^(aws)?accesskey(id)?$/
const secretName = /^(aws)?secret(access)?key$/
const tokenName = /sessiontoken$/
const assignment = /^(?:export |set |\$env:)?([a-z][a-z_ -]*?) ?[=:]\s*([^=\s].*)$/i
const bare = (value: string): string => unquoted(value.trim()) ?? value.trim()

/**
 * Reads the key of an S3 store, and returns its id and its secret on two lines. The file may also
 * be as providers hand it out: a credentials or environment file, the console's CSV, or JSON.
 * Throws CONFIG_INVALID, without repeating the content.
 */
export function readS3Key(path: string): string {
  const text = readKeyFile(path)
  const refused = (problem: string): RingsetError =>
    new RingsetError('CONFIG_INVALID', `${path} ${problem}`, {
      file: path,
      remedy: 'Write the access key id on the first line, and the secret key on the second.'
    })
  const lines = text
    .split(/[\r\n]+/)
    .flatMap(line => (/^\s*([#;[]|$)/.test(line) ? [] : line.trim()))
  const fields = [...jsonFields(parseJson(text)), ...assignedFields(lines), ...csvFields(lines)]
  const [ids, secrets, tokens] = [idName, secretName, tokenName].map(pattern =>
    fields.flatMap(([name, value]) =>
      pattern.test(name.toLowerCase().replace(/[^a-z]/g, '')) ? value : []
    )
  ) as [string[], string[], string[]]
  if (tokens.some(Boolean)) throw refused('has temporary credentials, which would expire')
  if (ids.length > 1 || secrets.length > 1) throw refused('has several keys')
  const isNamed = ids.length + secrets.length > 0
  const words = isNamed ? [...ids, ...secrets] : text.split(/\s+/).map(bare)
  // An unknown name, as in `KEY=…`, must not become a part of the id.
  if (words.length !== 2 || !words.every(word => /^\S+$/.test(word)) || /[=,;]|:$/.test(words[0]!))
    throw refused('does not have an access key id and a secret key')
  return words.join('\n')
}

function jsonFields(value: unknown): Field[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, inner]) =>
    typeof inner === 'string' ? [[name, inner] as const] : jsonFields(inner)
  )
}

function assignedFields(lines: readonly string[]): Field[] {
  return lines.flatMap(line => {
    const [, name, value] = assignment.exec(line) ?? []
    return name === undefined ? [] : [[name, bare(value!.replace(/\s+#.*/, ''))] as const]
  })
}

function csvFields([header = '', ...rows]: readonly string[]): Field[] {
  const names = splitList(header).map(({ text }) => text)
  if (names.length < 2 || /[=:]/.test(header)) return []
  // A cell may be empty, as the password of a user without access to the console is.
  return rows.flatMap(row =>
    row
      .split(/[,;\t](?=(?:[^"]*"[^"]*")*[^"]*$)/)
      .map((cell, i) => [names[i] ?? '', bare(cell)] as const)
  )
}

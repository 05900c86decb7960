import { type ErrorCode, errorCodes } from '@ringset/base'
import { fieldDocs } from '@ringset/control/config'
import { kinds } from '@ringset/protocol/packets'
import { describe, expect, it } from 'vitest'
import { prose, readText, writtenFiles } from './files.ts'

const files = writtenFiles()
const pages = files.filter(path => path === 'README.md' || /^docs[/\\].*\.md$/.test(path))
const source = files
  .filter(path => /^src[/\\].*(?<!\.test)\.ts$/.test(path))
  .map(readText)
  .join('\n')
const inSource = (name: string) => source.includes(`'${name}'`)

/** The backticked names on a page that fully match `pattern`. */
function named(page: string, pattern: RegExp): string[] {
  return [...prose(readText(page)).matchAll(/`([^`\n]+)`/g)]
    .map(match => match[1]!)
    .filter(text => pattern.test(text))
}

describe('names in the pages', () => {
  it('of configuration fields are fields, or events of the log', () => {
    const fields = fieldDocs().map(({ field }) => field)
    const isField = (name: string) =>
      fields.some(field => field === name || field.startsWith(`${name}[`))
    let seen = 0
    for (const page of pages) {
      for (const name of named(
        page,
        /^(cluster|raft|entry|limits|presence|arbiter|storage)\.[\w]+$/
      )) {
        expect(
          isField(name) || inSource(name) || /\.json|\.ya?ml$/.test(name),
          `${page}: ${name}`
        ).toBe(true)
        seen++
      }
    }
    expect(seen).toBeGreaterThan(0)
  })

  it('in capitals are error codes, packet kinds or environment variables', () => {
    const known = new Set<string>([...Object.keys(errorCodes), ...Object.keys(kinds), 'NO_COLOR'])
    let seen = 0
    for (const page of pages) {
      for (const name of named(page, /^[A-Z]+(_[A-Z]+)+$/)) {
        const setting = /^(RINGSET|RAFT|UPDATE|ECHO|BOT|SLACK)_|_PROXY$/.test(name)
        expect(known.has(name) || setting, `${page}: ${name}`).toBe(true)
        seen++
      }
    }
    expect(seen).toBeGreaterThan(0)
  })

  it('of metrics and events in docs/reference/metrics.md are in the code', () => {
    const watch = readText('docs/reference/metrics.md')
      .split('## What to watch')[1]!
      .split('\n## ')[0]!
    const rows = [...watch.matchAll(/^\| (`[^|]+`) \|/gm)].flatMap(row => [
      ...row[1]!.matchAll(/`([^`]+)`/g)
    ])
    expect(rows).not.toEqual([])
    for (const [, name = ''] of rows) {
      const code = /^router_refused_(\w+)_total$/.exec(name)?.[1]?.toUpperCase()
      expect(code === undefined ? inSource(name) : errorCodes[code as ErrorCode], name).toBeTruthy()
    }
  })

  it('and defaults in docs/internals/raft.md are those of the configuration', () => {
    const rows = [
      ...readText('docs/internals/raft.md').matchAll(
        /^\| [^|]+ \| \D*(\d+)[^|]* \| `(raft\.\w+)` \|$/gm
      )
    ]
    expect(rows).not.toEqual([])
    for (const [, value, field] of rows) {
      expect(fieldDocs().find(doc => doc.field === field)?.initial, field).toBe(Number(value))
    }
  })
})

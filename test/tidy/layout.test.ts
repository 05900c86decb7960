import { readdirSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readText, root, writtenFiles } from './files.ts'

const sources = writtenFiles().filter(path =>
  /^(src|cmd)[/\\].*(?<!\.test|\.fixture)\.tsx?$/.test(path)
)

describe('the layout', () => {
  it('has a map that lists each package after those that it depends on', () => {
    const listed = [...readText('src/README.md').matchAll(/^\| \[`([\w-]+)`\]/gm)].map(m => m[1]!)
    expect([...listed, 'README.md'].sort()).toEqual(readdirSync(join(root, 'src')).sort())
    for (const [position, name] of listed.entries()) {
      const { dependencies = {} } = JSON.parse(readText(`src/${name}/package.json`))
      const later = listed.slice(position).filter(other => `@ringset/${other}` in dependencies)
      expect(later, name).toEqual([])
    }
  })

  it('has at most 20 source files in a folder', () => {
    const counts = new Map<string, number>()
    // An entry point has no code of its own.
    const modules = sources.filter(path => basename(path) !== 'index.ts')
    for (const path of modules) counts.set(dirname(path), (counts.get(dirname(path)) ?? 0) + 1)
    expect(counts.size).toBeGreaterThan(50)
    expect([...counts].filter(([, count]) => count > 20)).toEqual([])
  })

  it('has at most 700 lines in a source file', () => {
    // Each language of the chat page has all its texts in one file.
    const code = sources.filter(path => !/chat[/\\]language[/\\]/.test(path))
    expect(code.filter(path => readText(path).trimEnd().split('\n').length > 700)).toEqual([])
  })
})

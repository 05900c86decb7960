import { readdirSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readText, root, writtenFiles } from './files.ts'

const sources = writtenFiles().filter(path =>
  /^(src|cmd)[/\\].*(?<!\.test|\.fixture)\.tsx?$/.test(path)
)

describe('the layout', () => {
  it('has at most 8 packages in src', () => {
    expect(readdirSync(join(root, 'src')).length).toBeLessThanOrEqual(8)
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

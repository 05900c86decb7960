import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { errorCodes } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { prose, readText, root, writtenFiles } from './files.ts'
import { pythonErrorCodes, withLayers } from './pages.ts'

const files = writtenFiles()
const pages = files.filter(path => path.endsWith('.md'))

/** The anchors that GitHub generates for a page's headings. */
function anchors(path: string): string[] {
  return [...prose(readText(path)).matchAll(/^#+ (.+)$/gm)].map(match =>
    match[1]!
      .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-')
  )
}

describe('what is written', () => {
  it('links to files and headings that are there', () => {
    expect(pages).not.toEqual([])
    for (const page of pages) {
      for (const [link, target = ''] of prose(readText(page)).matchAll(/\]\(([^)\s]+)\)/g)) {
        if (/^https?:/.test(target)) continue
        const [path = '', anchor] = target.split('#')
        const linked = path === '' ? page : join(dirname(page), path)
        expect(existsSync(join(root, linked)), `${page}: ${link}`).toBe(true)
        if (anchor !== undefined) expect(anchors(linked), `${page}: ${link}`).toContain(anchor)
      }
    }
  })

  it('names pages of docs/ that are there', () => {
    for (const file of files) {
      for (const [name] of readText(file).matchAll(/\bdocs\/[\w/-]+\.md\b/g)) {
        expect(existsSync(join(root, name)), `${file} names ${name}`).toBe(true)
      }
    }
  })

  it('every page of docs/ is linked from the index', () => {
    const index = readText('docs/README.md')
    for (const page of pages) {
      if (!/^docs.(?!adr|README)/.test(page)) continue
      expect(index, page).toContain(`(${page.slice('docs/'.length)})`)
    }
  })

  it('has no leftovers: markers, skipped tests, paths of one machine', () => {
    // Split up, so that this file does not match itself.
    const leftovers = [
      ['TO', 'DO'],
      ['FIX', 'ME'],
      ['XX', 'X\\b'],
      ['not ', 'implemented'],
      ['\\b(?:it|test|describe)\\.(?:sk', 'ip|on', 'ly|to', 'do)\\b'],
      ['(?<![\\w.*])/(?:wo', 'rk|ho', 'me|ro', 'ot|Us', 'ers)/']
    ].map(parts => new RegExp(parts.join('')))
    for (const file of files) {
      const text = readText(file)
      for (const leftover of leftovers) expect(leftover.exec(text)?.[0], file).toBeUndefined()
    }
  })

  it('has no spreads of literals, and declares all collections in the protocol', () => {
    for (const file of files.filter(path => /^(src|cmd).*(?<!\.test)\.tsx?$/.test(path))) {
      expect(/(?<!\{)\.\.\.\{.*|\.collection\(\{/.exec(readText(file))?.[0], file).toBeUndefined()
    }
  })

  it('names existing error codes after `@throws`', () => {
    const named = files
      .filter(path => path.startsWith('src'))
      .flatMap(file => readText(file).match(/(?<=@throws )[A-Z_,\s*]+/g) ?? [])
      .flatMap(list => list.match(/[A-Z_]{4,}/g) ?? [])
    expect(named).not.toEqual([])
    expect(named.filter(code => !(code in errorCodes))).toEqual([])
  })

  // Test files share their modules, so such a hook would apply only to the first file.
  it('has no test hooks at the top level of a helper', () => {
    const helpers = files.filter(path => /(?<!\.test)\.tsx?$/.test(path))
    expect(helpers.filter(path => /^(after|before)(All|Each)\(/m.test(readText(path)))).toEqual([])
  })

  it('has no conflict markers', () => {
    expect(files.filter(path => /^(<{7}|>{7}) /m.test(readText(path)))).toEqual([])
  })

  it('has comments of at most 100 columns, which the formatter does not check', () => {
    const sources = files.filter(path => path.endsWith('.ts') || path.endsWith('.tsx'))
    expect(sources).not.toEqual([])
    for (const file of sources) {
      const long = readText(file)
        .split('\n')
        .find(line => /^\s*(?:\/\/ (?!biome-ignore)|\/?\*)/.test(line) && line.length > 100)
      expect(long, file).toBeUndefined()
    }
  })

  it('the Python client has the version and the error codes (`npm run docs` writes them)', () => {
    expect(readText('src/sdk/python/ringset/error_codes.py')).toBe(pythonErrorCodes())
    const { version } = JSON.parse(readText('package.json'))
    expect(readText('src/sdk/python/pyproject.toml')).toContain(`version = "${version}"`)
  })

  it('docs/architecture.md shows the layers that are enforced (`npm run docs` writes them)', () => {
    const page = readText(join('docs', 'architecture.md'))
    expect(withLayers(page)).toBe(page)
  })
})

describe('the decision records', () => {
  const names = pages.flatMap(page => /^docs.adr.(\d{4}-.+)$/.exec(page)?.[1] ?? [])
  const numbers = new Set(names.map(name => Number.parseInt(name, 10)))

  it('each have their own number and a line in the index', () => {
    expect(names).not.toEqual([])
    expect(numbers.size).toBe(names.length)
    const index = readText('docs/adr/README.md')
    expect(names.filter(name => !index.includes(`(${name})`))).toEqual([])
  })

  it('exist wherever they are mentioned', () => {
    // In a comment, the number may be on the next line.
    const missing = files.flatMap(file =>
      [...readText(file).matchAll(/\bADRs?[\s*/#]+(\d+)/g)]
        .filter(match => !numbers.has(Number(match[1])))
        .map(match => `${file}: ADR ${match[1]}`)
    )
    expect(missing).toEqual([])
  })
})

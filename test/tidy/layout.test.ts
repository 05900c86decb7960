import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { readText, root } from './files.ts'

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
})

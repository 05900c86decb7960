import { describe, expect, it } from 'vitest'
import { readText } from './files.ts'
import { limitsIn, limitsPage } from './limits-page.ts'

describe('docs/reference/limits.md', () => {
  it('is what `npm run docs` makes of the tags in the code', () => {
    expect(readText('docs/reference/limits.md')).toBe(limitsPage())
  })

  it('reads a tag over several lines, and refuses one without a number', () => {
    const tag = '/**\n * Why.\n * @limit Files: size of a\n * name (bytes) → `BAD_NAME`\n */\n'
    expect(limitsIn(`${tag}  nameBytes: 2 * 1_024,`)).toEqual([
      { section: 'Files', what: 'size of a name (bytes)', value: 2_048, effect: '`BAD_NAME`' }
    ])
    expect(() => limitsIn(`${tag}const nameBytes = 2 * other`)).toThrow('cannot read')
    const twoTags = '/**\n * @limit A: one\n * @limit B: other → `FULL`\n */\nconst most = 5'
    expect(limitsIn(twoTags)).toEqual([
      { section: 'A', what: 'one', value: 5, effect: '–' },
      { section: 'B', what: 'other', value: 5, effect: '`FULL`' }
    ])
  })
})

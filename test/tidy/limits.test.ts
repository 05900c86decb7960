import { fieldDocs } from '@ringset/server/config/explain.ts'
import { describe, expect, it } from 'vitest'
import { readText } from './files.ts'
import { constantsOf, limitsPage, valueIn } from './limits-page.ts'

describe('docs/reference/limits.md', () => {
  const page = readText('docs/reference/limits.md')

  it('is what `npm run docs` makes of test/tidy/limits.txt and the code', () => {
    expect(page).toBe(limitsPage())
  })

  it('has every field of the `limits` section of the configuration', () => {
    for (const { field } of fieldDocs()) {
      if (field.startsWith('limits.')) expect(page, field).toContain(`| \`${field}\` |`)
    }
  })

  it('takes no value from a name that is missing or ambiguous', () => {
    const constants = constantsOf('const a = { max: 2 * 1_024 }, b = { max: 3 } // min = 1')
    expect(valueIn(constants, 'a.max', 'file')).toBe(2_048)
    expect(() => valueIn(constants, 'max', 'file')).toThrow('exactly one value')
    expect(() => valueIn(constants, 'min', 'file')).toThrow('exactly one value')
  })
})

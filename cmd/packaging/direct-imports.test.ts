import { join } from 'node:path'
import { expect, it } from 'vitest'
import { importRewriter } from './direct-imports.ts'

const src = join(import.meta.dirname, '../../src')
const base = '@ringset/base'
const rewrite = (code: string): string => importRewriter()(code).replaceAll(src, '')

it('splits an import by the files that declare its names', () => {
  expect(rewrite(`import {\n  RingsetError as Failure,\n  type Clock\n} from '${base}'`)).toBe(
    'import { RingsetError as Failure } from "/base/errors.ts"\n' +
      'import type { Clock } from "/base/ports.ts"'
  )
})

it.each([
  'const { counted } = await import(ENTRY)',
  '(await import(ENTRY)).counted',
  'type A = typeof import(ENTRY).counted',
  'export { counted } from ENTRY'
])('rewrites %s', code => {
  expect(rewrite(code.replace('ENTRY', `'${base}'`))).toBe(
    code.replace('ENTRY', '"/base/counted.ts"')
  )
})

it.each([
  'const { counted, RingsetError } = await import(ENTRY)',
  'const all = await import(ENTRY)',
  'import * as all from ENTRY'
])('keeps %s, which needs more than one file', code => {
  const text = code.replace('ENTRY', `'${base}'`)
  expect(rewrite(text)).toBe(text)
})

import { expect, it } from 'vitest'
import { withDirectImports } from './direct-imports.ts'

const [base, errors] = ['@ringset/core/base', '@ringset/core/base/errors.ts']

it.each([
  [
    `import { RingsetError as Coded, type Clock } from '${base}';`,
    `import { RingsetError as Coded } from '${errors}'; ` +
      `import type { Clock } from '${base}/ports.ts';`
  ],
  [
    `export type { RingsetError } from "@ringset/core/portable";`,
    `export type { RingsetError } from '${errors}';`
  ],
  [`let error: import("${base}").RingsetError;`, `let error: import("${errors}").RingsetError;`],
  [
    `const { RingsetError } = await import('${base}')`,
    `const { RingsetError } = await import('${errors}')`
  ],
  [`(await import('${base}')).RingsetError`, `(await import('${errors}')).RingsetError`],
  [`import { within } from '${base}/wait.ts';`, `import { within } from '${base}/wait.ts';`]
])('compiled code names the defining modules: %s', (code, expected) => {
  expect(withDirectImports(code)).toBe(expected)
})

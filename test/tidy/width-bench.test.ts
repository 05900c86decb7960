import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { backendMethods, pythonMethods, sdkMethods } from '../bench/width/client-methods.ts'
import { interfaces } from '../bench/width/operation.ts'
import { labelOf, operations } from '../bench/width/operations.ts'
import { pythonPackage } from '../support/python.ts'

// The compiler checks the tables of the TypeScript SDKs against their declarations.
describe('the width benchmark', () => {
  it('knows each method of the Python client', () => {
    const source = readFileSync(join(pythonPackage, 'ringset/client.py'), 'utf8')
    const declared = [...source.matchAll(/^ {4}async def ([a-z]\w*)/gm)].map(match => match[1])
    expect(Object.keys(pythonMethods).sort()).toEqual(declared.sort())
  })

  it('has each operation that stands in for a method', () => {
    const tables: object[] = [sdkMethods, backendMethods, pythonMethods]
    const named = tables
      .flatMap(table => Object.values(table))
      .flatMap(entry => /^measured in: (.*)/.exec(entry.excuse ?? '')?.[1] ?? [])
    expect(operations.map(({ name }) => name)).toEqual(expect.arrayContaining(named))
  })

  it('uses each interface, and has no row twice', () => {
    expect(new Set(operations.map(({ via }) => via))).toEqual(new Set(interfaces))
    expect(new Set(operations.map(labelOf)).size).toBe(operations.length)
  })
})

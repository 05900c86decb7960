import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { dart } from '../support/dart.ts'
import { programPath } from '../support/programs.ts'
import { pythonEnv } from '../support/python.ts'
import {
  apiSurface,
  commandSurface,
  monitoringSurface,
  protocolSurface,
  settingSurface
} from '../surfaces/declared.ts'
import { jsonOutputSurface, typeScriptSurface } from '../surfaces/typed.ts'
import { readText, root } from '../tidy/files.ts'

const linesOf = (text: string): string[] => text.match(/.+/g) ?? []

function pythonSurface(): string[] {
  const script = join(root, 'test/surfaces/surface.py')
  return linesOf(execFileSync(programPath('Python'), [script], { env: pythonEnv }).toString())
}

/** What docs/reference/stability.md promises. stored-formats.test.ts covers the data. */
const surfaces = {
  protocol: protocolSurface,
  api: apiSurface,
  cli: commandSurface,
  'cli-json': jsonOutputSurface,
  monitoring: monitoringSurface,
  settings: settingSurface,
  'sdk-typescript': typeScriptSurface,
  'sdk-python': pythonSurface,
  'sdk-dart': async () => linesOf(await dart(['test/surface.dart']))
}

it.for(Object.entries(surfaces))(
  'the surface %s matches its snapshot',
  { timeout: 900_000 },
  async ([name, read]) => {
    const path = `test/surfaces/${name}.txt`
    const current = new Set(await read())
    if (process.env.UPDATE_SURFACES) {
      // An update never deletes a line, so that it cannot hide a break.
      const all = new Set([...linesOf(readText(path)), ...current])
      writeFileSync(join(root, path), `${[...all].sort().join('\n')}\n`)
    }
    const recorded = new Set(linesOf(readText(path)))
    const removed = [...recorded].filter(line => !current.has(line))
    const added = [...current].filter(line => !recorded.has(line))
    expect.soft(removed, `removed from ${path}: see docs/reference/stability.md`).toEqual([])
    expect.soft(added, `missing from ${path}: run this test with UPDATE_SURFACES=1`).toEqual([])
  }
)

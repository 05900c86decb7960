import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { nodeFeatures } from '@ringset/features/node'
import { toolFeatures } from '@ringset/features/tools'
import { keyIn } from '@ringset/protocol/records'
import { describe, expect, it } from 'vitest'
import { commandTable } from '../../cmd/command-table.ts'
import { commandTables } from '../../cmd/packaging/command-tables.ts'
import { generatedTables } from '../../cmd/packaging/features/generated-tables.ts'
import { coreSchema } from '../../src/control/config/schema/schema.ts'
import { limitTable } from '../../src/limits/limit-table.ts'
import { featureCoverage } from '../support/feature-coverage.ts'
import { featurePages } from './feature-pages.ts'
import { readText, root, writtenFiles } from './files.ts'

const sources = writtenFiles().filter(path => /^(src|cmd).*(?<!\.test|\.fixture)\.ts$/.test(path))
const coverage = await featureCoverage()

it('each folder in src/features is in the list', () => {
  const folders = readdirSync(join(root, 'src/features'), { withFileTypes: true }).filter(
    entry => entry.isDirectory() && entry.name !== 'node_modules'
  )
  expect(nodeFeatures.map(({ name }) => name).sort()).toEqual(
    folders.map(({ name }) => name).sort()
  )
  expect(sources.filter(path => /^src.features.[\w-]+.tools\.ts$/.test(path))).toHaveLength(
    toolFeatures.length
  )
})

it.each([
  ...Object.entries(generatedTables(nodeFeatures)),
  ...Object.entries(commandTables()),
  ...featurePages()
])('%s is current (`npm run gen && npm run docs`)', (path, text) => {
  expect(readText(path)).toBe(text)
})

it('no two parts of the program define the same section, command or limit', () => {
  const sections = [
    coreSchema([]).shape,
    ...nodeFeatures.map(({ settings }) => settings?.sections ?? {})
  ]
  const limits = sources.flatMap(path => readText(path).match(/(?<=featureLimit\(\s*')\w+/g) ?? [])
  for (const names of [
    sections.flatMap(Object.keys),
    commandTable.map(({ name }) => name),
    [...Object.keys(limitTable), ...limits]
  ]) {
    expect(names).toEqual([...new Set(names)])
  }
})

it('no feature adds a top-level command', () => {
  const names = toolFeatures.flatMap(({ commands = [] }) => commands.map(({ name }) => name))
  expect(names.filter(name => !name.includes(' '))).toEqual([])
})

describe.each(nodeFeatures)(
  'the feature $name',
  ({ name, uses = [], errors = {}, records = {} }) => {
    const isOwn = (path: string): boolean => path.startsWith(`src/features/${name}/`)

    it('imports exactly the features that it declares', () => {
      const imported = sources
        .filter(isOwn)
        .flatMap(path =>
          [
            ...readText(path).matchAll(
              /(?:from |import\(\s*)'(#|@ringset\/features\/|(?=\.))(.+?)'/g
            )
          ].map(
            ([, prefix, target]) =>
              join(prefix ? 'src/features' : dirname(path), target!).split('/')[2]
          )
        )
      expect(new Set([name, ...imported])).toEqual(new Set([name, ...uses]))
    })

    it('has error codes that no other code of the server names', () => {
      const codes = Object.keys(errors)
      if (codes.length === 0) return
      const pattern = new RegExp(`\\b(${codes.join('|')})\\b`)
      const others = sources.filter(path => !isOwn(path) && !/^src.(sdk|web|verify)/.test(path))
      expect(others.filter(path => pattern.test(readText(path)))).toEqual([])
    })

    it('keeps the stored keys of its collections', () => {
      expect(Object.values(records).map(collection => keyIn(collection))).toEqual(
        coverage.get(name)?.storedKeys ?? []
      )
    })
  }
)

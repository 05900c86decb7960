/** Changes the features in a copy of the repository, and runs the resulting program. */

import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { nodeFeatures } from '@ringset/features/node'
import { toolModules } from '@ringset/tools/installed.ts'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { withCluster } from '../support/tour.ts'
import { blocks, readText, root } from '../tidy/files.ts'

const timeout = 900_000
const home = mkdtempSync(join(tmpdir(), 'ringset-features-'))
const installation = { home, program: [process.execPath, join(home, 'dist/bin/ringset.js')] }
const names = nodeFeatures.map(({ name }) => name)

async function shell(line: string): Promise<void> {
  await promisify(execFile)('bash', ['-ec', line], { cwd: home }).catch(({ stdout, stderr }) => {
    throw new Error(`${line}\n${stdout}${stderr}`)
  })
}

function edit(path: string, change: (text: string) => string): void {
  writeFileSync(join(home, path), change(readFileSync(join(home, path), 'utf8')))
}

/** Removes the folder of a feature, and its import and entry in each list. */
function remove(feature: string): void {
  rmSync(join(home, 'src/features', feature), { recursive: true })
  for (const list of ['node', 'tool']) {
    edit(`src/features/${list}-features.ts`, text => {
      const [line, variable] =
        new RegExp(`import { (\\w+) } from './${feature}/.*\n`).exec(text) ?? []
      return line
        ? text.replace(line, '').replace(new RegExp(`(?<=[\\s[])${variable}\\b,?`), '')
        : text
    })
  }
}

const checkTypes = () => shell('node node_modules/typescript/bin/tsc -p tsconfig.program.json')
const writeTables = () => shell('node cmd/packaging/features/write-tables.ts')
/** Without the pages and the SDK, which do not depend on the folders of features. */
const buildProgram = () =>
  shell(`rm -r dist/bin; node --input-type=module --eval "
    await (await import('./cmd/packaging/build-program.ts')).buildProgram('dist/bin')"`)

async function expectDelivery(): Promise<void> {
  await withCluster(installation, 'single.yaml', String, async ({ run }) => {
    await run('ringset send --as ann --to bob "still here"')
    expect(await run('ringset listen --as bob --count 1')).toContain('still here')
  })
}

beforeAll(async () => {
  const excluded = ['.cache', './.git', './.ringset*', './.tools/node_modules']
  await shell(
    `tar -C '${root}' ${excluded.map(path => `--exclude='${path}'`).join(' ')} -c . | tar -x
    ln -s '${toolModules}' .tools/node_modules`
  )
  const project = { extends: './tsconfig.json', include: ['cmd/ringset.ts', 'src/**/*.d.ts'] }
  writeFileSync(join(home, 'tsconfig.program.json'), JSON.stringify(project))
}, timeout)
beforeEach(() => {
  for (const folder of [
    'src/base',
    'src/protocol',
    'src/router',
    'src/features',
    'cluster-configs'
  ]) {
    rmSync(join(home, folder), { recursive: true })
    cpSync(join(root, folder), join(home, folder), { recursive: true })
  }
})
afterAll(() => rmSync(home, { recursive: true }), timeout)

// The import rules keep the other features independent of each other.
it('without a feature and those that use it, the rest builds, starts and delivers a message', {
  timeout
}, async () => {
  const feature = 'slack-format'
  const dependents = nodeFeatures.filter(({ uses }) => uses?.includes(feature))
  expect(dependents).not.toEqual([])
  for (const name of [feature, ...dependents.map(({ name }) => name)]) remove(name)
  // Before the tables change, because the SDK keeps the error codes of all features.
  await checkTypes()
  await writeTables()
  await buildProgram()
  await expectDelivery()
})

it('without any feature, everything builds, and a message is delivered', { timeout }, async () => {
  names.forEach(remove)
  await checkTypes()
  await writeTables()
  await shell('npm run build')
  await expectDelivery()
})

const guide = readText('docs/internals/extending.md')

/** Writes the guide's files that belong into this folder. */
function writeExamples(folder: string): void {
  for (const code of blocks(guide, 'ts')) {
    const path = /^\/\/ (\S+)/.exec(code)?.[1]
    if (!path?.startsWith(folder)) continue
    mkdirSync(dirname(join(home, path)), { recursive: true })
    writeFileSync(join(home, path), code)
  }
}

it('the router module of docs/internals/extending.md works', { timeout }, async () => {
  writeExamples('src/router/')
  const imported = "import { electionsModule } from './modules/elections/elections.ts'\n"
  edit(
    'src/router/modules.ts',
    text => imported + text.replace('modules = [', '$&electionsModule,')
  )
  await checkTypes()
  writeFileSync(
    join(home, 'src/router/elections.test.ts'),
    `import { RouterWorld } from '@ringset/test/support/router-world.ts'
    import { twoSetTable } from '@ringset/test/support/router-table.ts'
    import { expect, it } from 'vitest'
    it('counts', () => {
      const world = new RouterWorld(twoSetTable(), ['s1'])
      world.pass(200)
      expect(world.leader('s1').replica.getRow('group/terms')).toBeDefined()
    })`
  )
  await shell(`UPDATE_STORED_FORMATS=1 npx vitest run --project=node \\
    stored-formats.test contract/revocations.test moved-rows elections.test`)
  const recorded = join(home, 'test/contract/stored-formats/examples/countTerm.txt')
  expect(readFileSync(recorded, 'utf8')).toContain('/terms" 010107')
})

it('the feature of docs/internals/extending.md works', { timeout }, async () => {
  writeExamples('src/features/')
  const [method, messages] = blocks(guide, 'proto')
  edit(
    'proto/ringset/api/v1/api.proto',
    text => text.replace(/^service .*\n/m, `$&${method}`) + messages
  )
  for (const [list, variable, file] of [
    ['node', 'kudos', 'node'],
    ['tool', 'kudosTools', 'tools']
  ]) {
    edit(
      `src/features/${list}-features.ts`,
      text =>
        `import { ${variable} } from './kudos/${file}.ts'\n${text.replace('= [', `= [${variable},`)}`
    )
  }
  await shell('npm run gen')
  await checkTypes()
  await buildProgram()
  await withCluster(installation, 'single.yaml', String, async ({ run }) => {
    expect(await run('ringset kudos ann')).toContain('ann has 1')
    expect(await run('ringset user export ann')).toContain('"kudos"')
    await run('ringset config set kudos.limit 1')
    await expect(run('ringset kudos ann')).rejects.toThrow('TOO_MANY_KUDOS')
  })
})

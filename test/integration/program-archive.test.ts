import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { listedLibraries } from '../../cmd/packaging/contents/contents.ts'
import { installedLibraries, manifestOf } from '../../cmd/packaging/contents/libraries.ts'
import { checkedContents, librariesNamedIn } from '../support/contents.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { packageProblems } from '../support/package-linters.ts'
import { type Installation, runListings, takeTour } from '../support/tour.ts'
import { readText, root } from '../tidy/files.ts'

const run = promisify(execFile)

it('the npm package installs only libraries that the program loads and does not bundle', () => {
  const installed = Object.keys(JSON.parse(readText('package.json')).dependencies)
  const files: string[] = JSON.parse(readText('dist/build.json')).files
  const code = files
    .filter(path => /^bin\/.*\.cjs$/.test(path))
    .map(path => readText(`dist/${path}`))
  const isLoaded = (name: string) => code.some(text => text.includes(`require("${name}")`))
  expect(installed.filter(name => !isLoaded(name))).toEqual([])
  const bundled = listedLibraries(join(root, 'dist')).map(library => manifestOf(library).name)
  expect(bundled).toContain('ws')
  expect(installed.filter(name => bundled.includes(name))).toEqual([])
  expect(installedLibraries(root).length).toBeLessThan(110)
})

it('the lock file marks no bundled library as `dev`, so that an audit covers them', () => {
  const { packages } = JSON.parse(readText('package-lock.json'))
  const bundled = listedLibraries(join(root, 'dist')).map(library => relative(root, library))
  expect(bundled).toContain('node_modules/fastify')
  expect(bundled.filter(path => packages[path].dev)).toEqual([])
})

const folder = mkdtempSync(join(tmpdir(), 'ringset-shipped-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** Returns the folder with the content. */
async function unpacked(file: string): Promise<string> {
  const target = mkdtempSync(join(folder, 'unpacked-'))
  await run('tar', ['-x', '-z', '-f', file, '-C', target, '--strip-components=1'])
  return target
}

let packageFile: string

/** Like `npm install`, but with the libraries of the clone instead of those of a registry. */
async function installedPackage(): Promise<Installation> {
  const pack = ['pack', '--ignore-scripts', '--silent', '--pack-destination', folder]
  const name = (await run('npm', pack, { cwd: root })).stdout.trim().split('\n').at(-1)!
  packageFile = join(folder, name)
  const home = await unpacked(packageFile)
  for (const name of Object.keys(JSON.parse(readText('package.json')).dependencies)) {
    const link = join(home, 'node_modules', name)
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(join(root, 'node_modules', name), link)
  }
  return { home, program: [process.execPath, join(home, 'dist/bin/ringset.js')] }
}

let archiveFile: string

async function installedArchive(): Promise<Installation> {
  const pack = ['cmd/packaging/pack-archive.ts', folder]
  const fast = { cwd: root, env: { ...process.env, GZIP: '-1' } }
  archiveFile = (await run(process.execPath, pack, fast)).stdout.trim()
  const home = await unpacked(archiveFile)
  return { home, program: [join(home, 'ringset')] }
}

// Other builds of Node.js cannot be packed.
const canPack =
  `${(process.config.variables as Record<string, unknown>).node_shared_openssl}` === 'false'
/** Both have the same bundle, so they take turns running the commands of a test. */
let installations: Installation[]
beforeAll(async () => {
  installations = await Promise.all([...(canPack ? [installedArchive()] : []), installedPackage()])
})

it.runIf(canPack)('the archive runs without Node.js, and has the libraries', async () => {
  const { home } = installations[0]!
  mkdirSync(join(folder, 'bin'))
  for (const name of ['dirname', 'readlink'])
    symlinkSync(`/usr/bin/${name}`, join(folder, 'bin', name))
  const options = { cwd: folder, env: { PATH: join(folder, 'bin') } }
  const init = await run(join(home, 'ringset'), ['deploy', 'init', '--hosts', '10.0.0.1'], options)
  expect(init.stdout).toContain(`Next: ${home}/ringset deploy install`)
  const loads = "for (const name of ['classic-level', 'pg', 'acme-client']) require(name)"
  await run(join(home, 'node'), ['-e', loads], { ...options, cwd: join(home, 'dist/bin') })
  expect(readdirSync(join(home, 'node_modules'))).not.toContain('fastify')
})

it('publint and attw find no problem in the npm package', async () => {
  expect(await packageProblems(packageFile)).toEqual([])
})

it('the entry points of the npm package share their classes, also with `require`', async () => {
  const script = `const loaded = ['ringset', 'ringset/client'].flatMap(name => [require(name), import(name)])
    Promise.all(loaded).then(async all => {
      const error = await require('ringset/testing').startTestCluster({ program: 1 }).catch(error => error)
      console.log(all.map(sdk => error instanceof sdk.RingsetError).join())
    })`
  const { stdout } = await run(process.execPath, ['-e', script], {
    cwd: installations.at(-1)!.home
  })
  expect(stdout).toBe('true,true,true,true\n')
})

it('the npm package and each of its parts list their contents, with the notices', async () => {
  const dist = join(installations.at(-1)!.home, 'dist')
  const program = await checkedContents(join(dist, 'bin'))
  const chunks = readdirSync(join(dist, 'bin')).filter(name => name.endsWith('.cjs'))
  const current: string[] = JSON.parse(readText('dist/build.json')).files
  const bundled = librariesNamedIn(
    ...chunks.filter(name => current.includes(`bin/${name}`)).map(name => join(dist, 'bin', name))
  )
  expect(bundled).toContain('fastify')
  expect(program).toEqual(expect.arrayContaining(bundled))

  const font = '@fontsource-variable/hanken-grotesk'
  const page = await checkedContents(join(dist, 'page'))
  // highlight.js is only in a worker, and the emoji are data files.
  const ofPage = ['preact', 'markdown-it', 'highlight.js', 'emoji-picker-element-data', font]
  expect(page).toEqual(expect.arrayContaining(ofPage))
  const webConsole = await checkedContents(join(dist, 'console'))
  expect(webConsole).toEqual(expect.arrayContaining(['preact', 'uplot', font]))

  const sdk = await checkedContents(join(dist, 'sdk'))
  const ofSdk = current.filter(path => /^sdk\/.*\.c?js$/.test(path)).map(path => join(dist, path))
  expect(sdk.toSorted()).toEqual(librariesNamedIn(...ofSdk).sort())

  const all = new Set([...program, ...page, ...webConsole, ...sdk])
  expect(new Set(await checkedContents(dist))).toEqual(all)
})

it.runIf(canPack)(
  'the archive lists its contents, belongs to root, and fits the guide',
  async () => {
    const { home } = installations[0]!
    const entries = (await run('tar', ['-tvz', '--numeric-owner', '-f', archiveFile])).stdout
    const ofRoot = /^[d-]...[r-]-.[r-]-. +(0\/0|\d+ 0 +0) /
    expect(
      entries
        .trimEnd()
        .split('\n')
        .filter(line => !ofRoot.test(line))
    ).toEqual([])

    const installed = entries.match(/(?<=node_modules\/)(@[^/]+\/)?[^/]+(?=\/package\.json$)/gm)!
    const parts = ['bin', 'page', 'console'].map(part => checkedContents(join(home, 'dist', part)))
    const bundled = (await Promise.all(parts)).flat()
    const all = new Set([...installed, ...bundled, 'node', 'leveldb', 'snappy'])
    expect(new Set(await checkedContents(home))).toEqual(all)

    if (process.platform !== 'linux') return
    const { glibc } = JSON.parse(readFileSync(join(home, 'archive.json'), 'utf8'))
    const [, named] = /glibc ([\d.]+) or newer/.exec(readText('docs/operate/one-server.md'))!
    expect(glibc.localeCompare(named, 'en', { numeric: true }), glibc).toBeLessThanOrEqual(0)
  }
)

it('the archive and the npm package print all listings, with names in several scripts', async () => {
  await runListings(installations)
})

it(
  'they run the tour of the README, and serve the page and the API at each step',
  async () => {
    await takeTour(installations)
  },
  hangTimeoutMs(360_000)
)

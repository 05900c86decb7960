/**
 * Builds the `ringset-sdk` package, which has the exports of `ringset` without the cluster:
 * `npm run pack:sdk [FOLDER]`. Needs the output of `npm run build`. Prints the file's path.
 */

import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type Plugin } from 'esbuild'
import { listedLibraries, writeContents } from './contents/contents.ts'
import { librariesOf, sourcesOf } from './contents/libraries.ts'
import { withoutToolErrors } from './without-tool-errors.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const dist = join(root, 'dist')
const entries = {
  backend: 'src/sdk/backend/backend',
  client: 'src/sdk/client/node/node',
  browser: 'src/sdk/client/browser/browser',
  calls: 'src/sdk/calls/calls',
  testing: 'src/sdk/testing/testing',
  native: 'src/sdk/client/react-native/react-native'
}

const importedTypes = /['"](\.{1,2}\/[^'"]+)\.ts['"]/g

interface Manifest {
  readonly version: string
  readonly license: string
  readonly engines: Readonly<Record<string, string>>
}

/** The declaration files that a declaration file needs, including itself. */
function declarations(path: string, found = new Set<string>()): Set<string> {
  if (found.has(path)) return found
  found.add(path)
  for (const [, name = ''] of readFileSync(path, 'utf8').matchAll(importedTypes)) {
    declarations(join(dirname(path), `${name}.d.ts`), found)
  }
  return found
}

/**
 * Turns each `require` that a library leaves in the bundle into an import. `createRequire` would
 * need `import.meta.url`, which is empty if an application bundles the SDK as CommonJS.
 */
const withoutRequire: Plugin = {
  name: 'without-require',
  setup(plugin) {
    plugin.onResolve({ filter: /^(bufferutil|utf-8-validate)$/ }, ({ path }) => {
      return { path, namespace: 'optional' }
    })
    plugin.onResolve({ filter: /^[\w:/]+$/ }, ({ path, kind, namespace }) => {
      if (kind !== 'require-call' || !isBuiltin(path)) return undefined
      const name = path.replace(/^node:/, '')
      return { path: name, namespace: namespace === 'required' ? 'imported' : 'required' }
    })
    const contents = {
      // The WebSocket library works without its native add-ons.
      optional: (name: string) => `throw new Error('${name} is not part of the SDK')`,
      required: (name: string) => `module.exports = require('${name}').default`,
      imported: (name: string) => `export { default } from 'node:${name}'`
    }
    for (const [namespace, of] of Object.entries(contents)) {
      plugin.onLoad({ filter: /./, namespace }, ({ path }) => ({ contents: of(path) }))
    }
  }
}

async function bundle(folder: string): Promise<void> {
  const common = {
    absWorkingDir: dist,
    bundle: true,
    format: 'esm',
    outdir: folder,
    metafile: true
  } as const
  const [backend, client, browser, calls, testing] = Object.values(entries).map(
    path => `./${path}.js`
  )
  // These entry points share one error class.
  const node = { backend: backend!, client: client!, testing: testing! }
  const forNode = await build({
    ...common,
    entryPoints: node,
    platform: 'node',
    splitting: true,
    plugins: [withoutRequire, withoutToolErrors]
  })
  // Also build CommonJS, because Jest cannot load ES modules by default. It has no chunks, so one
  // file contains everything.
  const contents = Object.entries(node).map(([name, path]) => `export * as ${name} from '${path}'`)
  await build({
    absWorkingDir: dist,
    stdin: { contents: contents.join('\n'), resolveDir: dist },
    bundle: true,
    format: 'cjs',
    platform: 'node',
    supported: { 'dynamic-import': false },
    outfile: join(folder, 'node.cjs'),
    plugins: [withoutRequire, withoutToolErrors]
  })
  for (const name of Object.keys(node)) {
    writeFileSync(join(folder, `${name}.cjs`), `module.exports = require('./node.cjs').${name}\n`)
  }
  const forBrowsers = await build({
    ...common,
    entryPoints: { browser: browser!, calls: calls! },
    platform: 'browser',
    plugins: [withoutToolErrors]
  })
  const sources = [forNode, forBrowsers].flatMap(({ metafile }) => sourcesOf(metafile, dist))
  const native = listedLibraries(join(dist, 'src/sdk'), 'react-native.')
  writeContents(folder, { name: 'ringset-sdk', libraries: [...librariesOf(sources), ...native] })
}

/** The documentation of the SDK, without links to pages that the package does not contain. */
function readme(): string {
  return ['client', 'logic-client']
    .map(page => readFileSync(join(root, `docs/build/${page}.md`), 'utf8'))
    .join('\n')
    .replaceAll(/\[([^\]]+)\]\((?!#|http)[^)]+\)/g, '$1')
    .replace(/^In the folder of your.*?^```$/ms, '```sh\nnpm install ./ringset-sdk-*.tgz\n```')
    .replaceAll(/'ringset(\/client|\/react-native|\/testing)?'/g, "'ringset-sdk$1'")
}

/** Node and bundlers also `require` the ES module, so that a program has one copy of the SDK. */
function nodeConditions(name: string) {
  const file = `./${name}.js`
  return { 'module-sync': file, module: file, require: `./${name}.cjs`, default: file }
}

function write(folder: string): void {
  const { version, license, engines } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8')
  ) as Manifest
  const manifest = {
    name: 'ringset-sdk',
    version,
    description: 'Clients for ringset, a self-hosted instant-messaging cluster.',
    license,
    type: 'module',
    sideEffects: false,
    engines,
    exports: {
      '.': { types: `./types/${entries.backend}.d.ts`, ...nodeConditions('backend') },
      './client': {
        types: `./types/${entries.client}.d.ts`,
        browser: './browser.js',
        ...nodeConditions('client')
      },
      './testing': { types: `./types/${entries.testing}.d.ts`, ...nodeConditions('testing') },
      './calls': { types: `./types/${entries.calls}.d.ts`, default: './calls.js' },
      './react-native': { types: `./types/${entries.native}.d.ts`, default: './react-native.cjs' }
    }
  }
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest, undefined, 2))
  cpSync(join(root, 'LICENSE'), join(folder, 'LICENSE'))
  cpSync(join(dist, 'src/sdk/react-native.cjs'), join(folder, 'react-native.cjs'))
  writeFileSync(join(folder, 'README.md'), readme())
  const needed = [
    entries.backend,
    entries.client,
    entries.calls,
    entries.native,
    entries.testing
  ].flatMap(entry => [...declarations(join(dist, `${entry}.d.ts`))])
  for (const path of needed) {
    const target = join(folder, 'types', path.slice(dist.length))
    mkdirSync(dirname(target), { recursive: true })
    cpSync(path, target)
  }
}

const target = resolve(process.argv[2] ?? '.')
const folder = mkdtempSync(join(tmpdir(), 'ringset-sdk-'))
try {
  await bundle(folder)
  write(folder)
  mkdirSync(target, { recursive: true })
  const packed = execFileSync('npm', ['pack', '--silent', `--pack-destination=${target}`], {
    cwd: folder,
    encoding: 'utf8'
  })
  console.log(join(target, packed.trim()))
} finally {
  rmSync(folder, { recursive: true, force: true })
}

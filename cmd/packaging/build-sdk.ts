/**
 * Builds the SDK, which both npm packages export. Its bundles contain their libraries, so it needs
 * no other package.
 *
 * Node and bundlers load the ES modules, for `require` too, so that a program has one copy of each
 * class. The CommonJS files serve loaders that cannot do this, such as Jest's.
 */

import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { isBuiltin } from 'node:module'
import { join } from 'node:path'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { browserSubset } from './browser-subset.ts'
import { buildDeclarations } from './build-declarations.ts'
import { reactNativeBundle } from './build-react-native.ts'
import { writeContents } from './contents/contents.ts'
import { librariesOf, sourcesOf } from './contents/libraries.ts'
import { importRewriter } from './direct-imports.ts'
import { checkedSyntax, nodeCheck } from './node-check.ts'
import { sdkEntries } from './sdk-entries.ts'

const root = join(import.meta.dirname, '../..')
const { backend, client, testing, browser, calls } = sdkEntries
const nodeEntries = { backend, client, testing }
const checkFile = 'node-check.cjs'

/** Replaces the native add-ons of the WebSocket library, which works without them. */
const withoutAddOns: Plugin = {
  name: 'without-add-ons',
  setup({ onResolve, onLoad }) {
    const namespace = 'add-on'
    onResolve({ filter: /^(bufferutil|utf-8-validate)$/ }, ({ path }) => ({ path, namespace }))
    onLoad({ filter: /./, namespace }, ({ path }) => ({
      contents: `throw new Error('${path} is not part of the SDK')`
    }))
  }
}

/**
 * Loads built-in modules with `process.getBuiltinModule`. An `import` of something that an older
 * Node lacks would fail before the version check runs. The `require` calls of libraries would need
 * `import.meta.url`, which is empty if an application bundles the SDK as CommonJS.
 */
const builtinsAtRunTime: Plugin = {
  name: 'builtins-at-run-time',
  setup({ onResolve, onLoad }) {
    const namespace = 'builtin'
    onResolve({ filter: /^[\w:/]+$/ }, ({ path }) =>
      isBuiltin(path) ? { path: path.replace(/^node:/, ''), namespace } : undefined
    )
    onLoad({ filter: /./, namespace }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule('node:${path}')`
    }))
  }
}

/** esbuild keeps all of an entry point that a module behind `import()` uses. */
const withDirectImports: Plugin = {
  name: 'with-direct-imports',
  setup({ onLoad }) {
    const rewrite = importRewriter()
    onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
      contents: rewrite(await readFile(path, 'utf8')),
      loader: 'ts'
    }))
  }
}

/** Writes a bundle, and returns the folders of its libraries. */
async function bundle(options: BuildOptions): Promise<string[]> {
  const { metafile } = await build({
    ...options,
    absWorkingDir: root,
    bundle: true,
    metafile: true
  })
  return librariesOf(sourcesOf(metafile, root))
}

/** The entry points share their chunks. Each file imports the version check first. */
async function buildNodeModules(folder: string): Promise<string[]> {
  await writeFile(join(folder, checkFile), nodeCheck('throw new Error(message)'))
  return await bundle({
    entryPoints: nodeEntries,
    outdir: folder,
    platform: 'node',
    format: 'esm',
    target: checkedSyntax,
    splitting: true,
    banner: { js: `import './${checkFile}';` },
    plugins: [withDirectImports, withoutAddOns, builtinsAtRunTime]
  })
}

/** This format has no chunks, so the entry points share one file that contains everything. */
async function buildNodeCommonJs(folder: string): Promise<string[]> {
  const lines = Object.entries(nodeEntries).map(
    ([name, source]) => `export * as ${name} from './${source}'`
  )
  for (const name of Object.keys(nodeEntries)) {
    const code = `require('./${checkFile}')\nmodule.exports = require('./node.cjs').${name}\n`
    await writeFile(join(folder, `${name}.cjs`), code)
  }
  return await bundle({
    stdin: { contents: lines.join('\n'), resolveDir: root },
    outfile: join(folder, 'node.cjs'),
    platform: 'node',
    format: 'cjs',
    target: checkedSyntax,
    supported: { 'dynamic-import': false },
    plugins: [withDirectImports, withoutAddOns]
  })
}

async function buildForBrowsers(folder: string): Promise<string[]> {
  const common: BuildOptions = {
    outdir: folder,
    platform: 'browser',
    target: 'es2023',
    plugins: [browserSubset, withDirectImports]
  }
  return [
    ...(await bundle({
      ...common,
      entryPoints: { browser },
      format: 'esm',
      splitting: true,
      chunkNames: 'browser-[name]-[hash]'
    })),
    ...(await bundle({ ...common, entryPoints: { calls }, format: 'esm' })),
    ...(await bundle({
      ...common,
      entryPoints: { calls },
      format: 'cjs',
      outExtension: { '.js': '.cjs' }
    }))
  ]
}

async function buildReactNative(folder: string): Promise<string[]> {
  const { code, libraries } = await reactNativeBundle()
  await writeFile(join(folder, 'react-native.cjs'), code)
  return libraries
}

/** Writes the bundles, types, notices and SBOM, and returns the folders of the libraries. */
export async function buildSdk(folder: string): Promise<string[]> {
  await mkdir(folder, { recursive: true })
  const declarations = buildDeclarations(folder)
  const bundles = [buildNodeModules, buildNodeCommonJs, buildForBrowsers, buildReactNative].map(
    buildPart => buildPart(folder)
  )
  // After a failure, the folder must not be deleted while another part is being written.
  await Promise.allSettled([declarations, ...bundles])
  await declarations
  const libraries = (await Promise.all(bundles)).flat()
  writeContents(folder, { name: 'ringset-sdk', libraries })
  return libraries
}

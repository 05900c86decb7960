import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { chmod, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Plugin } from 'rolldown'
import { writeContents } from './contents/contents.ts'
import { librariesOf, recordSources } from './contents/libraries.ts'
import { directImports } from './direct-imports.ts'
import { checkedSyntax, nodeCheck } from './node-check.ts'
import { selfContained } from './self-contained.ts'
import { shippedNode } from './shipped-node.ts'

const root = join(import.meta.dirname, '../..')

const unused = ['@grpc/proto-loader', 'bufferutil', 'kerberos', 'supports-color', 'utf-8-validate']
const external = [
  // These locate native code relative to their own path.
  'classic-level',
  'pg',
  // This package is large, and only certificate renewal loads it.
  'acme-client',
  ...unused
]
const searching = [
  // This module loads a file from the build, or the sources if there is no build.
  'src/services/foundation/parsing/parser-thread.ts',
  // This module reads the version of the installed LevelDB binding.
  'src/raft/storage/level.ts',
  // This module loads the SDK of another version, for a comparison.
  'src/verify/bench/population/full-client.ts',
  // These modules search for files only for features that ringset does not use: log transports,
  // channelz, ORCA, a default title.
  'node_modules/pino/lib/transport.js',
  'node_modules/thread-stream/index.js',
  'node_modules/@grpc/grpc-js/build/src/channelz.js',
  'node_modules/@grpc/grpc-js/build/src/orca.js',
  'node_modules/@fastify/swagger/lib/util/read-package-json.js'
]

const declaration = /^(?:(?:const|class|(?:async )?function\*?) |var (?=\S+ = class))([\w$]+)/gm
const getter =
  /^Object\.defineProperty\(exports, ["']([\w$]+)["'],[^;]+return ([\w$]+);\s+\}\s+\}\);/gm

/** Exports constants as plain properties, so that a call into another file needs no getter. */
const plainExports: Plugin = {
  name: 'plain-exports',
  renderChunk: code => {
    const constants = new Set([...code.matchAll(declaration)].map(match => match[1]))
    return code.replace(getter, (all, name, local) =>
      constants.has(local) ? `exports.${name} = ${local};` : all
    )
  }
}

/** Leaves the other commands out of the bundle for `node run`, which never loads them. */
const onlyNodeCommand: Plugin = {
  name: 'only-node-command',
  load: {
    filter: { id: { include: /\/cmd\/commands\//, exclude: /\/nodes\/node\.ts$/ } },
    handler: () => 'export {}'
  }
}

/**
 * Bundles the modules of the program, and those of its libraries, into files that are loaded on
 * demand. They use the CommonJS format, whose code can be cached. Bundling shortens each
 * start, because Node takes longer to find hundreds of modules than to compile them. Returns the
 * folders of the libraries.
 */
export async function buildProgram(
  dir: string,
  plugins: readonly Plugin[] = []
): Promise<string[]> {
  const { build } = await import('rolldown')
  const shared = {
    cwd: root,
    platform: 'node',
    checks: {
      bundlerTimings: false,
      eval: false,
      ineffectiveDynamicImport: false,
      ineffectiveChunkOptimization: false
    }
  } as const
  const target = `node${shippedNode}`
  const fileNames = '[name]-[hash].cjs'
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const installed = Object.keys(dependencies)
  const sources = new Set<string>()
  const bundle = async (input: Record<string, string>, define = {}): Promise<string> => {
    const isNode = 'node' in input
    const { output } = await build({
      ...shared,
      input,
      external,
      plugins: [
        ...plugins,
        directImports(),
        plainExports,
        isNode && onlyNodeCommand,
        selfContained({ installed, unused, searching }),
        recordSources(sources, root)
      ],
      transform: { target, define },
      output: {
        dir,
        format: 'cjs',
        strict: true,
        comments: { legal: true, annotation: false, jsdoc: false },
        dynamicImportInCjs: false,
        codeSplitting: isNode ? { groups: [{ name: 'node', tags: ['$initial'] }] } : true,
        entryFileNames: fileNames,
        chunkFileNames: fileNames
      }
    })
    return JSON.stringify(output[0].fileName)
  }
  const parsers: string[] = []
  for (const feature of readdirSync(join(root, 'src/features'))) {
    const source = `src/features/${feature}/parsers.ts`
    if (existsSync(join(root, source)))
      parsers.push(`"${feature}": ${await bundle({ parsers: source })}`)
  }
  const PARSER_FILES = `{${parsers.join()}}`
  const bundles = [
    bundle({ main: 'cmd/ringset.ts' }, { PARSER_FILES }),
    bundle({ node: 'cmd/packaging/node-program.ts' }, { PARSER_FILES })
  ] as const
  // After a failure, the folder must not be deleted while the other bundle is being written.
  await Promise.allSettled(bundles)
  const [MAIN_FILE, NODE_FILE] = await Promise.all(bundles)
  const file = join(dir, 'ringset.js')
  await build({
    ...shared,
    input: 'cmd/packaging/start-program.ts',
    transform: { target: checkedSyntax, define: { MAIN_FILE, NODE_FILE } },
    output: { file, intro: nodeCheck('console.error(message)\n  process.exit(1)') }
  })
  await chmod(file, 0o755)
  // With this folder on the PATH, a checkout needs no `npx`, which takes ten times the CPU time.
  const wrapper = '#!/bin/sh\nexec node "$(dirname "$0")/ringset.js" "$@"\n'
  await writeFile(join(dir, 'ringset'), wrapper, { mode: 0o755 })
  const libraries = librariesOf(sources)
  writeContents(dir, { name: 'ringset-program', libraries })
  return libraries
}

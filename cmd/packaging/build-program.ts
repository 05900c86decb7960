import { readdirSync, readFileSync } from 'node:fs'
import { chmod, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Plugin } from 'rolldown'

const root = join(import.meta.dirname, '../..')

const external = [
  // They find native code by their own location.
  'level',
  'msgpackr',
  'pg',
  // Large, and only the renewal of certificates loads it.
  'acme-client',
  // Libraries name them for features that ringset does not use.
  '@grpc/proto-loader',
  'bufferutil',
  'utf-8-validate'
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

/** The bundled libraries are not installed with the program, so it brings their licenses. */
function licensesOf(modules: readonly string[]): string {
  const folders = modules.flatMap(id => /^\/.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? [])
  const texts = [...new Set(folders)].sort().map(folder => {
    const read = (file: string) => readFileSync(join(folder, file), 'utf8')
    const { name, license } = JSON.parse(read('package.json'))
    const files = readdirSync(folder).filter(file =>
      /^(licen[cs]e|notice)(-\w+)?(\.md|\.txt)?$/i.test(file)
    )
    return [`==== ${name} (${license})`, ...files.map(read)].join('\n\n')
  })
  return texts.join('\n\n')
}

/**
 * Joins the modules of the program, and those of its libraries, into files that are loaded on
 * demand (ADR 58). They have the CommonJS format, for which Node 20 can cache code (ADR 166).
 */
export async function buildProgram(dir: string): Promise<void> {
  const { build } = await import('rolldown')
  const shared = {
    cwd: root,
    platform: 'node',
    checks: { bundlerTimings: false, eval: false }
  } as const
  const target = 'node20.19'
  const fileNames = '[name]-[hash].cjs'
  const modules: string[] = []
  const bundle = async (input: Record<string, string>, define = {}): Promise<string> => {
    const { output } = await build({
      ...shared,
      input,
      external,
      plugins: [plainExports],
      transform: { target, define },
      output: {
        dir,
        format: 'cjs',
        strict: true,
        comments: { legal: true, annotation: false, jsdoc: false },
        dynamicImportInCjs: false,
        entryFileNames: fileNames,
        chunkFileNames: fileNames
      }
    })
    modules.push(...output.flatMap(chunk => (chunk.type === 'chunk' ? chunk.moduleIds : [])))
    return JSON.stringify(output[0].fileName)
  }
  const PARSER_WORKER_FILE = await bundle({ parsers: 'src/services/foundation/parsing/parsers.ts' })
  const MAIN_FILE = await bundle({ main: 'cmd/ringset.ts' }, { PARSER_WORKER_FILE })
  const file = join(dir, 'ringset.js')
  await build({
    ...shared,
    input: 'cmd/packaging/start-program.ts',
    transform: { target, define: { MAIN_FILE } },
    output: { file }
  })
  await chmod(file, 0o755)
  await writeFile(join(dir, 'licenses.txt'), licensesOf(modules))
}

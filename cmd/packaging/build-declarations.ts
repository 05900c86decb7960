/**
 * Writes the SDK's type declarations. There is one tree of them, in the CommonJS format, because
 * both `import` and `require` can load that. With two trees, a class with private members would be
 * two incompatible types.
 */

import { execFile } from 'node:child_process'
import { mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { dirname, isAbsolute, join, relative } from 'node:path'
import { promisify } from 'node:util'
import { importRewriter } from './direct-imports.ts'
import { sdkEntries } from './sdk-entries.ts'

const root = join(import.meta.dirname, '../..')
const { resolve } = createRequire(import.meta.url)

/** Matches an import of a source file: by a path, a package name or a `#` subpath. */
const ownImport = /(\bfrom |\bimport ?\()(["'])((?:\.{0,2}\/|#|@ringset\/)[^"'\n]+)\2/g
/** The compiler keeps these imports, although they contribute no types. */
const sideEffectImport = /^import ["'].*\n/gm

/** The source file that `importer` means by `specifier`. Both paths are relative to the root. */
function sourceOf(specifier: string, importer: string): string {
  if (specifier.startsWith('.')) return join(dirname(importer), specifier)
  if (specifier.startsWith('#')) return join(...importer.split('/', 2), specifier.slice(1))
  if (isAbsolute(specifier) || !specifier.endsWith('.ts')) return relative(root, resolve(specifier))
  return specifier.replace('@ringset', 'src')
}

/** Does not check types. On failure, throws with the compiler's output. */
async function emitDeclarations(outDir: string): Promise<void> {
  const compiler = join(root, 'node_modules/typescript/bin/tsc')
  const words = [compiler, '-p', join(root, 'tsconfig.build.json'), '--outDir', outDir]
  await promisify(execFile)(process.execPath, words).catch((error: { stdout?: string }) => {
    throw error.stdout ? new Error(error.stdout) : error
  })
}

/**
 * Writes the declarations of each entry point into `folder`, and those that they import into its
 * subfolder `types`. Imports become relative, because the workspace packages are not shipped.
 */
export async function buildDeclarations(folder: string): Promise<void> {
  await using emitted = await mkdtempDisposable(join(folder, 'emitted-'))
  await emitDeclarations(emitted.path)
  const { browser: _, ...entries } = sdkEntries
  const needed = new Set<string>(Object.values(entries))
  const withDirectImports = importRewriter()
  for (const source of needed) {
    const code = await readFile(join(emitted.path, source.replace(/ts$/, 'd.ts')), 'utf8')
    const changed = withDirectImports(code)
      .replace(sideEffectImport, '')
      .replace(ownImport, (_, keyword, __, name) => {
        const imported = sourceOf(name, source)
        needed.add(imported)
        const path = relative(dirname(source), imported).replace(/ts$/, 'cjs')
        return `${keyword}'${path.startsWith('.') ? '' : './'}${path}'`
      })
    const target = join(folder, 'types', source.replace(/ts$/, 'd.cts'))
    await mkdir(dirname(target), { recursive: true })
    await writeFile(target, changed)
  }
  for (const [name, source] of Object.entries(entries)) {
    const code = `export * from './types/${source.replace(/ts$/, 'cjs')}'\n`
    await writeFile(join(folder, `${name}.d.cts`), code)
    if (name !== 'react-native') await writeFile(join(folder, `${name}.d.ts`), code)
  }
}

import { execFile } from 'node:child_process'
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { dirname, join, relative, sep } from 'node:path'
import { promisify } from 'node:util'

const root = join(import.meta.dirname, '../..')
const { resolve } = createRequire(import.meta.url)

/** Matches an import of a source file or entry point by package name, or by a `#` subpath. */
const importByName = /(\bfrom |\bimport ?\(?)(["'])((?:#|@ringset\/)[\w/.-]+)\2/g
const importByPath = /(?:\bfrom |\bimport ?\(?)["'](\.[\w/.-]+)\.[jt]s["']/g

/** The source file of a specifier that begins with `@ringset/`, relative to the root. */
function sourceOf(specifier: string): string {
  if (!specifier.endsWith('.ts')) return relative(root, resolve(specifier))
  const [, name = '', ...module] = specifier.split('/')
  return join({ cli: 'cmd', test: 'test' }[name] ?? join('src', name), ...module)
}

/**
 * Replaces the names of workspace packages with relative paths, because these packages are not
 * installed with the compiled files.
 *
 * @param path the path of the compiled file, relative to the output folder.
 */
function withRelativeImports(path: string, code: string): string {
  const [top = '', name = ''] = path.split(sep)
  const ownFolder = top === 'src' ? join(top, name) : top
  // In declaration files, the compiler also keeps the `.ts` extension in relative imports.
  const extension = path.endsWith('.d.ts') ? 'ts' : 'js'
  return code.replace(importByName, (_, keyword, quote, specifier: string) => {
    const source = specifier.startsWith('#')
      ? join(ownFolder, specifier.slice(1))
      : sourceOf(specifier)
    const target = relative(dirname(path), source.replace(/\.ts$/, '')).replaceAll(sep, '/')
    return `${keyword}${quote}${target.startsWith('.') ? '' : './'}${target}.${extension}${quote}`
  })
}

/**
 * Compiles a TypeScript project to one module per source file, mirroring the repository's layout.
 * Does not check types. On failure, throws with the compiler's output.
 *
 * @param project the path of the tsconfig file, relative to the repository root.
 */
export async function compileModules(project: string, outDir: string): Promise<void> {
  const compiler = join(root, 'node_modules/typescript/bin/tsc')
  const words = [compiler, '-p', join(root, project), '--outDir', outDir]
  await promisify(execFile)(process.execPath, words).catch((error: { stdout?: string }) => {
    throw error.stdout ? new Error(error.stdout) : error
  })
  const paths = await readdir(outDir, { recursive: true })
  for (const path of paths.filter(path => /^(src|cmd|test)\b.*\.(js|d\.ts)$/.test(path))) {
    const code = await readFile(join(outDir, path), 'utf8')
    const changed = withRelativeImports(path, code)
    if (changed !== code) await writeFile(join(outDir, path), changed)
  }
}

/**
 * Deletes the compiled modules that `folder` does not depend on. These exist because the compiler
 * also emits modules that implementations import only for their types.
 *
 * @param folder the folder with the modules to keep, relative to `outDir`.
 */
export async function deleteUnusedModules(outDir: string, folder: string): Promise<void> {
  const moduleOf = (path: string): string => path.replace(/\.(js|js\.map|d\.ts)$/, '')
  const paths = await readdir(join(outDir, 'src'), { recursive: true })
  const compiled = paths.map(path => join('src', path)).filter(path => moduleOf(path) !== path)
  const needed = new Set(compiled.filter(path => path.startsWith(folder + sep)).map(moduleOf))
  for (const module of needed) {
    for (const extension of ['js', 'd.ts']) {
      const code = await readFile(join(outDir, `${module}.${extension}`), 'utf8')
      for (const [, name = ''] of code.matchAll(importByPath))
        needed.add(join(dirname(module), name))
    }
  }
  for (const path of compiled) if (!needed.has(moduleOf(path))) await rm(join(outDir, path))
}

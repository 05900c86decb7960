import { execFile } from 'node:child_process'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { promisify } from 'node:util'

const root = join(import.meta.dirname, '../..')

/** An import of a source file by the name of its package, or by `#` inside the package. */
const importByName = /(\bfrom |\bimport ?\(?)(["'])(#|@ringset\/\w+\/)([\w/.-]+)\.ts\2/g

/** The folder of a workspace package, relative to the root. */
function folderOf(name: string): string {
  return { cli: 'cmd', test: 'test' }[name] ?? join('src', name)
}

/**
 * Replaces the names of workspace packages by relative paths, because these packages are not
 * installed with the compiled files.
 *
 * @param path of the compiled file, relative to the output folder
 */
export function withRelativeImports(path: string, code: string): string {
  const [top = '', name = ''] = path.split(sep)
  const ownFolder = top === 'src' ? join(top, name) : top
  // The compiler also keeps the extension of the source in the relative imports of declarations.
  const extension = path.endsWith('.d.ts') ? 'ts' : 'js'
  return code.replace(importByName, (_, keyword, quote, prefix: string, module: string) => {
    const folder = prefix === '#' ? ownFolder : folderOf(prefix.split('/')[1]!)
    const target = relative(dirname(path), join(folder, module)).replaceAll(sep, '/')
    return `${keyword}${quote}${target.startsWith('.') ? '' : './'}${target}.${extension}${quote}`
  })
}

/**
 * Compiles a TypeScript project into one module for each source file, in the folders of the
 * repository. It does not check types. Throws the output of the compiler.
 *
 * @param project path of the configuration, relative to the root
 */
export async function compileModules(project: string, outDir: string): Promise<void> {
  const compiler = join(root, 'node_modules/typescript-7/bin/tsc')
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

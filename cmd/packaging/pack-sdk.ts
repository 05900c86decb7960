/**
 * Builds the `ringset-sdk` package, which has the exports of `ringset` without the cluster:
 * `npm run pack:sdk [FOLDER]`. Needs the output of `npm run build`. Prints the file's path.
 */

import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative, resolve } from 'node:path'

const root = join(import.meta.dirname, '../..')
const readText = (path: string): string => readFileSync(join(root, path), 'utf8')

/** The documentation of the SDK, without links to pages that the package does not contain. */
function readme(): string {
  return ['client', 'logic-client']
    .map(page => readText(`docs/build/${page}.md`))
    .join('\n')
    .replaceAll(/\[([^\]]+)\]\((?!#|http)[^)]+\)/g, '$1')
}

/** The package has the entry points of `ringset`, with the content of `dist/sdk` at its top. */
function manifest(): string {
  const { version, license, type, engines, sideEffects, types, typesVersions, exports } =
    JSON.parse(readText('package.json').replaceAll('./dist/sdk/', './'))
  const description = 'Clients for ringset, a self-hosted instant-messaging cluster.'
  const about = { name: 'ringset-sdk', version, description, license, type, engines }
  return JSON.stringify({ ...about, sideEffects, types, typesVersions, exports }, undefined, 2)
}

using staging = mkdtempDisposableSync(join(tmpdir(), 'ringset-sdk-'))
// `dist/sdk` may also hold files of earlier builds.
const built: string[] = JSON.parse(readText('dist/build.json')).files
for (const path of built.filter(path => path.startsWith('sdk/'))) {
  cpSync(join(root, 'dist', path), join(staging.path, relative('sdk', path)))
}
cpSync(join(root, 'LICENSE'), join(staging.path, 'LICENSE'))
writeFileSync(join(staging.path, 'README.md'), readme())
writeFileSync(join(staging.path, 'package.json'), manifest())

const target = resolve(process.argv[2] ?? '.')
mkdirSync(target, { recursive: true })
const packed = execFileSync('npm', ['pack', '--silent', `--pack-destination=${target}`], {
  cwd: staging.path,
  encoding: 'utf8'
})
console.log(join(target, packed.trim()))

/** Finds the libraries that an artefact contains. A library is identified by its folder. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { Metafile } from 'esbuild'
import type { Plugin } from 'rolldown'

/** The fields of a `package.json` that describe a library. */
export interface Manifest {
  readonly name: string
  readonly version: string
  readonly license?: string
  readonly author?: string | { readonly name: string }
  readonly dependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
  readonly peerDependencies?: Readonly<Record<string, string>>
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>
}

const libraryFolder = /^\/.*\/node_modules\/(@[^/]+\/)?[^/.][^/]*/
/** The packages of this workspace are links in `node_modules`, but they are not libraries. */
const ownPackage = /\/node_modules\/@ringset\/[^/]+$/

export function manifestOf(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
}

/** The libraries to which these absolute paths belong. Other paths are ignored. */
export function librariesOf(paths: Iterable<string>): string[] {
  const folders = [...paths].flatMap(path => libraryFolder.exec(path)?.[0] ?? [])
  return [...new Set(folders)].filter(folder => !ownPackage.test(folder)).sort()
}

/**
 * A Rolldown and Vite plugin that adds the sources of the output to `paths`. The sources of assets
 * are included, because a font or a data file has a licence too.
 *
 * @param base the folder against which the bundler's asset paths are resolved.
 */
export function recordSources(paths: Set<string>, base: string): Plugin {
  return {
    name: 'record-sources',
    generateBundle(_, bundle) {
      for (const file of Object.values(bundle)) {
        const sources = file.type === 'chunk' ? file.moduleIds : file.originalFileNames
        // The name of a module that the bundler generates begins with a null character.
        for (const path of sources) if (!path.startsWith('\0')) paths.add(resolve(base, path))
      }
    }
  }
}

/**
 * Returns the sources that contributed code to esbuild's output. `base` is its working directory.
 */
export function sourcesOf({ outputs }: Metafile, base: string): string[] {
  return Object.values(outputs)
    .flatMap(output => Object.entries(output.inputs))
    .flatMap(([path, { bytesInOutput }]) => (bytesInOutput > 0 ? resolve(base, path) : []))
}

/**
 * The libraries that npm installs with the package in `root`, on this platform. The lock file's
 * `dev` flags cannot tell this, since they do not distinguish bundled libraries from others.
 */
export function installedLibraries(root: string): string[] {
  const found = new Set<string>()
  const visit = (folder: string): void => {
    const manifest = manifestOf(folder)
    const { dependencies, optionalDependencies = {}, peerDependenciesMeta = {} } = manifest
    const peers = Object.keys(manifest.peerDependencies ?? {}).filter(
      name => !peerDependenciesMeta[name]?.optional
    )
    for (const name of [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers]) {
      const library = locate(name, folder)
      if (library === undefined) {
        if (name in optionalDependencies) continue
        throw new Error(`${manifest.name} needs ${name}, which is not installed: run npm ci`)
      }
      if (found.has(library) || ownPackage.test(library)) continue
      found.add(library)
      visit(library)
    }
  }
  visit(realpathSync(root))
  return [...found].sort()
}

/** Searches as Node does. `require.resolve` fails for a library that hides its `package.json`. */
function locate(name: string, from: string): string | undefined {
  const folder = join(from, 'node_modules', name)
  if (existsSync(folder)) return folder
  return dirname(from) === from ? undefined : locate(name, dirname(from))
}

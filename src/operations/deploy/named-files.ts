import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { RingsetError } from '@ringset/base'
import { type ClusterConfig, installed } from '@ringset/control/config'
import { pathsOf } from './deploy-folder.ts'

export interface NamedPath {
  readonly field: string
  /** The path on the machines. */
  readonly path: string
}

/** The folders that the systemd units hide from the nodes. */
const hidden = ['/home', '/root', '/tmp', '/var/tmp', '/run/user']

const isIn = (folder: string, path: string): boolean => `${path}/`.startsWith(`${folder}/`)

/** Returns the absolute paths found in fields whose names match `fields`. */
function pathsIn(value: unknown, fields: RegExp, field = ''): NamedPath[] {
  if (typeof value === 'string') {
    return value.startsWith('/') && fields.test(field)
      ? [{ field, path: posix.normalize(value) }]
      : []
  }
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, inner]) =>
    pathsIn(inner, fields, field === '' ? key : `${field}.${key}`)
  )
}

const namedFiles = (config: ClusterConfig) => pathsIn(config, /File$|\.module$/)

/** Files that the operator puts on the machines. */
export function foreignFiles(config: ClusterConfig): NamedPath[] {
  return namedFiles(config).filter(({ path }) => !isIn(installed.secrets, path))
}

/** Folders outside the data directory. */
export function writtenFolders(config: ClusterConfig): NamedPath[] {
  return pathsIn(config, /folder$|^backup\.to$/i).filter(({ path }) => !isIn(installed.data, path))
}

/**
 * All files in `secrets`, by their paths in a machine's folder. Throws CONFIG_INVALID if the
 * configuration names a file that the nodes could not read.
 */
export function operatorFiles(directory: string, config: ClusterConfig): Record<string, Buffer> {
  const folder = pathsOf(directory).otherSecrets
  const names = existsSync(folder) ? readdirSync(folder, { recursive: true, encoding: 'utf8' }) : []
  const files = Object.fromEntries(
    names
      .filter(name => statSync(join(folder, name)).isFile())
      .map(name => [`secrets/${name}`, readFileSync(join(folder, name))])
  )
  for (const { field, path } of [...namedFiles(config), ...writtenFolders(config)]) {
    const name = posix.relative(installed.secrets, path)
    const isOfCluster = name === 'secret' || name === 'credential'
    if (isIn(installed.secrets, path) && !isOfCluster && !files[`secrets/${name}`]?.length) {
      const text = `\`${field}\` refers to ${path}, but ${join(folder, name)} is missing or empty`
      throw new RingsetError('CONFIG_INVALID', text)
    }
    if (hidden.some(one => isIn(one, path))) {
      const text = `\`${field}\` refers to ${path}, which systemd hides from the nodes; the files in ${folder} are installed in ${installed.secrets}`
      throw new RingsetError('CONFIG_INVALID', text)
    }
  }
  return files
}

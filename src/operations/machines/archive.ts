import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { installed } from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import { z } from 'zod'
import { render } from '#deploy/templates.ts'
import { removeAtExit } from '#launch/at-exit.ts'
import { type Shell, send } from './shell.ts'

/** The `archive.json` file, which `npm run pack:archive` writes (ADR 91). */
const manifestSchema = z.object({
  version: z.string(),
  /** The platform, as printed by `uname -sm`. */
  platform: z.string(),
  /** The version, and a hash of the content. */
  id: z.string().regex(/^\w[\w.-]*$/)
})

/** An unpacked archive of the program. */
export type Archive = z.infer<typeof manifestSchema> & { readonly folder: string }

function archiveIn(folder: string): Archive | undefined {
  const path = join(folder, 'archive.json')
  if (!existsSync(path)) return undefined
  return { ...manifestSchema.parse(JSON.parse(readFileSync(path, 'utf8'))), folder }
}

/**
 * Runs `work` with the archive in `file`. Defaults to the archive that this program runs from, if
 * any.
 */
export async function withArchive<T>(
  file: string | undefined,
  work: (archive: Archive | undefined) => Promise<T>
): Promise<T> {
  if (file === undefined) return work(archiveIn(packagePath()))
  const folder = mkdtempSync(join(tmpdir(), 'ringset-archive-'))
  using _removal = removeAtExit(folder)
  return await work(unpack(file, folder))
}

function unpack(file: string, folder: string): Archive {
  const text = `${file} is not a complete archive from \`npm run pack:archive\``
  try {
    execFileSync('tar', ['-x', '-z', '-f', file, '-C', folder], { stdio: 'ignore' })
  } catch (cause) {
    throw new RingsetError('USAGE', text, {}, cause)
  }
  const archive = archiveIn(join(folder, readdirSync(folder)[0] ?? ''))
  if (archive === undefined) throw new RingsetError('USAGE', text)
  return archive
}

export const commandOf = ({ id }: Archive): string => `${installed.programs}/${id}/ringset`

/**
 * Installs the archive as a machine's active version. Running nodes load files from their own
 * archive, so only unused archives are deleted. The previous version is always kept.
 */
export function installArchive(shell: Shell, host: string, archive: Archive): Promise<void> {
  const { programs, command } = installed
  const script = `${render('functions.sh')}
    chmod -R u=rwX,go=rX "$d"; chmod 755 ${programs}
    if "$d/node" --version 2>&1 | grep -q libatomic; then add_package libatomic1; fi
    "$d/ringset" --version >/dev/null
    [ -d ${programs}/${archive.id} ] || { sync -f "$d"; mv "$d" ${programs}/${archive.id}; }
    used=$(readlink ${command} /proc/[0-9]*/exe || true)
    ln -sfT ${commandOf(archive)} ${command}.new; mv -T ${command}.new ${command}
    for old in ${programs}/*; do
      case "$used ${commandOf(archive)}" in *"$old/"*) ;; *) rm -rf "$old" ;; esac
    done`
  const paths = ['--exclude', './dist/bin/cache', '.']
  return send(shell, host, { folder: archive.folder, paths, below: programs }, script)
}

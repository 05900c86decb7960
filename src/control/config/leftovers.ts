/*
 * Leftovers: the copies of a cluster's data that lie in a data directory beside the live data, such
 * as the former data after a restore. Erasure and retention do not reach them, so they expire.
 *
 * Only a folder with an *expiry file* is ever deleted. The program writes one into the folders that
 * it creates and names itself. So what an earlier version or an operator has put there stays, and
 * an operator keeps a folder by deleting that file.
 */

import { globSync, lstatSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { timeUnits } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { z } from 'zod'
import { textOf } from './text-of.ts'
import { replaceFile } from './whole-file.ts'

/**
 * The revocation log keeps its records for as long, so an older `replaced-*` folder has none that a
 * restore could use.
 * @limit Cluster: time for which a leftover of a restore or a console backup is kept (ms) → it is
 * deleted
 */
export const leftoverKeepMs = 90 * 86_400_000
/** A leftover is deleted only after its health check has warned for this long. */
export const leftoverWarningMs = 14 * timeUnits.d

export const expiryFileName = 'expires.json'

/**
 * Where leftovers can be, relative to a data directory. The last two kinds may be the only copy of
 * their messages, and never have an expiry file.
 */
const places = [
  'replaced-*',
  'restoring-*',
  'backups/*',
  'dropped-messages-*',
  'nodes/*/level.damaged'
]

const expirySchema = z.object({
  madeAtMs: z.number(),
  /** When a node began to warn of the deletion. */
  warnedAtMs: z.number().optional(),
  /** Set for a backup that is complete and undamaged, with the cluster's feature level. */
  backup: z.object({ atMs: z.number(), level: z.number() }).optional()
})
export type Expiry = z.output<typeof expirySchema>
export type GoodBackup = NonNullable<Expiry['backup']>

export interface Leftover {
  readonly path: string
  readonly madeAtMs: number
  /** Undefined if it has no valid expiry file. */
  readonly expiry: Expiry | undefined
}

/** The content of an expiry file. */
export function expiryText(expiry: Expiry): string {
  const note = 'ringset deletes this folder after 90 days. To keep the folder, delete this file.'
  return `${JSON.stringify({ note, ...expiry })}\n`
}

/** Makes a folder expire, and creates it if necessary. */
export function markLeftover(folder: string, expiry: Expiry): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  replaceFile(join(folder, expiryFileName), expiryText(expiry))
}

/** The leftovers in a data directory, by path. */
export function leftoversIn(root: string): Leftover[] {
  return globSync(places, { cwd: root })
    .sort()
    .flatMap(name => {
      const path = join(root, name)
      const stats = lstatSync(path, { throwIfNoEntry: false })
      if (stats === undefined) return []
      // A symbolic link is an operator's, and leads out of the data directory.
      const text = stats.isDirectory() ? textOf(join(path, expiryFileName)) : undefined
      const expiry = expirySchema.safeParse(parseJson(text)).data
      return { path, madeAtMs: expiry?.madeAtMs ?? Math.floor(stats.mtimeMs), expiry }
    })
}

/**
 * The leftovers that will be deleted. The last good backup is not among them, and neither is the
 * last one before the upgrade was finalized, which is the only way to downgrade.
 * @param cluster its feature level, and the time of its last good backup in any place.
 */
export function expiringOf(
  all: readonly Leftover[],
  cluster: { readonly level: number; readonly lastBackupMs: number }
): Set<Leftover> {
  const good = all.flatMap(({ expiry }) => expiry?.backup ?? []).sort((a, b) => b.atMs - a.atMs)
  const kept = [
    good.find(({ level }) => level < cluster.level),
    good[0] && good[0].atMs >= cluster.lastBackupMs ? good[0] : undefined
  ]
  return new Set(
    all.filter(({ expiry }) => expiry && !(expiry.backup && kept.includes(expiry.backup)))
  )
}

/* The part of an erasure's report about the copies that the erasure does not reach. */

import { leftoversOf } from '@ringset/control/status'
import { type ClusterOptions, withControl } from '@ringset/operations/cli'
import { clean, note, print, tableLines } from '@ringset/operations/terminal'

interface ReportedLeftover {
  readonly host: string
  readonly path: string
  /** Null if it stays until an operator deletes it. */
  readonly expiresAt: string | null
}

/** The leftovers on all machines that were made before this time. */
export async function earlierLeftovers(
  options: ClusterOptions & { readonly json?: boolean },
  beforeMs: number
): Promise<ReportedLeftover[]> {
  const { nodes } = await withControl(options, control => control.sample())
  const silent = nodes.filter(({ status }) => status === undefined).map(({ id }) => id)
  if (silent.length > 0 && !options.json)
    note(`the leftovers of ${silent.join(', ')} are unknown, because they do not respond`)
  return leftoversOf(nodes.flatMap(({ status }) => status ?? []))
    .filter(({ madeAtMs }) => madeAtMs <= beforeMs)
    .map(({ host, path, expiresAtMs }) => {
      return { host, path, expiresAt: expiresAtMs ? new Date(expiresAtMs).toISOString() : null }
    })
}

export function printLeftovers(leftovers: readonly ReportedLeftover[]): void {
  if (leftovers.length === 0) return
  print("\nThese earlier copies still hold the user's data from their time, as your backups do:")
  const rows = leftovers.map(({ host, path, expiresAt }) => [
    clean(host),
    clean(path),
    expiresAt?.slice(0, 10) ?? 'when you delete it'
  ])
  for (const line of tableLines(['machine', 'path', 'expires'], rows)) print(line)
}

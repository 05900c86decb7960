/* `ringset app key revoke --leaked`. */

import { RingsetError, shellWord } from '@ringset/base'
import { LeakOperator, type LeakReport } from '@ringset/operations/backup'
import { type ClusterOptions, withControl } from '@ringset/operations/cli'
import {
  type ConfirmOptions,
  clean,
  exitCodes,
  mustConfirm,
  note,
  printJson,
  printText
} from '@ringset/operations/terminal'
import { section } from '../backups/replay-text.ts'

export interface LeakOptions extends ClusterOptions, Omit<ConfirmOptions, 'json'> {
  readonly since?: number
}

/** Returns the nodes that have not confirmed the change. */
export function revokeLeaked(name: string, options: LeakOptions): Promise<readonly string[]> {
  if ((options.since ?? 0) > Date.now()) throw new RingsetError('USAGE', '--since is in the future')
  return withControl(options, async control => {
    const leaks = new LeakOperator(control)
    const plan = await leaks.plan(name, options.since)
    const planLines = listLines(`Revoking ${titleOf(plan)} as leaked disables:`, plan)
    if (options.dryRun) return show(plan, planLines, [], options)
    if (!options.yes && !options.json) for (const line of planLines) printText(line)
    await mustConfirm(options, `This revokes ${titleOf(plan)} and what it created, for good.`)
    const done = await leaks.revoke(plan)
    const lines = [
      ...listLines(`Revoked ${titleOf(done)}, and disabled:`, done),
      ...nextSteps(done)
    ]
    return show(done, lines, done.pending, options)
  })
}

const titleOf = ({ key }: LeakReport): string => `the key ${key.name} (id ${key.id})`

function listLines(title: string, { key, sinceMs, disabled }: LeakReport): string[] {
  const since = sinceMs > key.createdAtMs ? ` since ${new Date(sinceMs).toISOString()}` : ''
  const tokens = {
    tokens: [`all that it issued${since}. Their users need a new one from your back end`]
  }
  return section(title, { ...tokens, ...disabled })
    .slice(1)
    .map(clean)
}

function nextSteps({ key, disabled, mayGrantRoles }: LeakReport): string[] {
  const steps = [
    `Review \`ringset app audit --actor ${shellWord(key.name)}\`. Its messages, bans and changes to groups remain.`,
    disabled.accounts &&
      'Send each real user a link from `ringset user reset NAME --second-factor`.',
    (disabled['bot keys'] ?? disabled['bot webhooks']) &&
      'Delete unknown bots with `ringset app bot delete NAME`. Give the others a new key and webhook with `ringset app bot update`.',
    mayGrantRoles &&
      'If the key had the scope accounts:roles, its holder could become an administrator. Check the roles in `ringset user list`, and the whole of `ringset app audit`.'
  ]
  return section(
    'Next steps:',
    steps.flatMap(step => step || [])
  )
}

function show(
  report: LeakReport,
  lines: string[],
  pending: readonly string[],
  options: LeakOptions
) {
  const { key, disabled, isPartial, sinceMs } = report
  const since = sinceMs === 0 ? null : new Date(sinceMs).toISOString()
  if (options.json) printJson({ name: key.name, id: key.id, since, disabled, isPartial, pending })
  else for (const line of lines) printText(line)
  if (!isPartial) return pending
  note(
    `a set is down or slots are moving, so the list is partial, and group invitations may be left; run \`ringset app key revoke ${key.id} --leaked\` again later`
  )
  process.exitCode = exitCodes.degraded
  return pending
}

import type { ApiResponse } from '@ringset/net/rpc'
import {
  type ClusterOptions,
  listPages,
  wholeNumber,
  wholeTime,
  withApi,
  withCluster,
  withControl
} from '@ringset/operations/cli'
import { clean, note, print, printJson, tableLines, withYes } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { pageOf, timeOf } from './user-accounts.ts'
import { confirmSuspension } from './user-creations.ts'
import type { UidOptions } from './user-data.ts'

interface LinkOptions extends ClusterOptions {
  readonly limit: number
  readonly hours?: number
  readonly prefix?: string
}

const changes = {
  deactivate: 'deactivate a user who has left: ban and label them, and transfer their groups',
  reactivate: 'undo a deactivation'
}

/**
 * Adds the `ringset user` subcommands for team links and deactivation.
 * @json user deactivate, user reactivate: `{uid, changed, groups: [{group, owner}], isComplete,
 * banned}`
 * @json user team-link: `{id, link, limit, expires}`
 * @json user team-links: `{links: [{id, limit, used, expiresAtMs, prefix, createdBy}]}`
 */
export function addTeamCommands(command: Command): void {
  const creating = command
    .command('team-link')
    .description('print a link that lets several people create their accounts')
    .requiredOption('--limit <n>', 'number of accounts', wholeNumber(1, 5_000))
    .option('--hours <n>', 'lifetime (default: entry.accounts.linkMs)', wholeTime('h', 1, 90 * 24))
    .option('--prefix <prefix>', 'prefix of the tenant of the new users')
  withCluster(creating, 'ringset user team-link --limit 30').action(createLink)
  const listing = command
    .command('team-links')
    .description('list the team links')
    .option('--end <id>', 'revoke this link first')
  withCluster(listing, 'ringset user team-links').action(listLinks)
  for (const change of ['deactivate', 'reactivate'] as const) {
    const changing = command.command(`${change} <uid>`).description(changes[change])
    withCluster(
      change === 'deactivate' ? withYes(changing) : changing,
      `ringset user ${change} ann`
    ).action((uid: string, options: UidOptions) => changeUser(change, uid, options))
  }
}

function createLink({ limit, hours, prefix, ...options }: LinkOptions): Promise<void> {
  return withControl(options, async control => {
    const page = await pageOf(control)
    const { id, code, expiresAtMs } = await control.api.createTeamLink({
      limit,
      prefix,
      ttlSeconds: hours && hours * 3_600
    })
    const link = `${page}/#team=${code}`
    const expires = timeOf(expiresAtMs)
    if (options.json) return printJson({ id, link, limit, expires })
    note(`Anyone with this link can create an account, ${limit} in all, until ${expires}.`)
    print(link)
  })
}

async function listLinks(options: ClusterOptions & { end?: string }): Promise<void> {
  const links: ApiResponse<'createTeamLink'>[] = []
  await withApi(options, async api => {
    if (options.end !== undefined) await api.revokeTeamLink({ id: options.end })
    for await (const page of listPages(api.listTeamLinks)) links.push(...page.links)
  })
  if (options.json) return printJson({ links })
  const rows = links.map(link => [
    link.id,
    `${link.used} of ${link.limit}`,
    timeOf(link.expiresAtMs),
    clean(link.createdBy)
  ])
  for (const line of tableLines(['id', 'used', 'expires', 'created by'], rows)) print(line)
}

async function changeUser(
  change: keyof typeof changes,
  uid: string,
  options: UidOptions
): Promise<void> {
  const result = await withApi(options, async api => {
    const plan = change === 'deactivate' && (await confirmSuspension(api, uid, 'all', options))
    return await api[`${change}User`]({ uid, exact: options.exact, ...plan })
  })
  if (options.json) return printJson({ uid, ...result })
  const state =
    change === 'deactivate'
      ? 'deactivated'
      : result.banned
        ? 'not deactivated, but banned'
        : 'active'
  print(`${clean(uid)} is ${state}`)
  for (const { group, owner } of result.groups) {
    print(
      clean(owner === uid ? `${group} has no other active member` : `${owner} now owns ${group}`)
    )
  }
  if (!result.isComplete) note('A set is down. The remaining steps will complete when it recovers.')
}

import type { ApiResponse } from '@ringset/net/rpc'
import {
  type ClusterOptions,
  expiryMs,
  listPages,
  withApi,
  withCluster
} from '@ringset/operations/cli'
import { clean, endText, note, print, printJson, tableLines } from '@ringset/operations/terminal'
import { type Command, Option } from 'commander'

interface GuestOptions extends ClusterOptions {
  readonly until?: number
  readonly group?: string[]
  readonly promote?: true
  readonly demote?: true
}

export const untilOption = (): Option =>
  new Option('--until <time>', 'last day or time of access (UTC), a duration, or never').argParser(
    expiryMs
  )

/**
 * Adds the `ringset user` subcommands for guests, who are created by `ringset user invite --guest`.
 * @json user guests: `{guests: [{uid, name, state, sinceMs, untilMs, invitedBy, groups}]}`
 * @json user guest: `{uid, isGuest}`
 */
export function addGuestCommands(command: Command): void {
  const listing = command.command('guests').description('list the guests, with their groups')
  withCluster(listing, 'ringset user guests').action(listGuests)
  const changing = command
    .command('guest <name>')
    .description("change a guest's access, or convert between guest and member")
    .addOption(untilOption())
    .option('--group <names...>', 'add the guest to these groups')
    .option(
      '--demote',
      'make a member a guest, who loses all groups but --group, and their history'
    )
    .addOption(
      new Option('--promote', 'make the guest a member').conflicts(['demote', 'until', 'group'])
    )
  withCluster(changing, 'ringset user guest kim --until 2027-03-31').action(
    async (uid: string, options: GuestOptions) => {
      if (options.demote && !options.group) changing.error('error: --demote needs --group')
      if ((options.until ?? options.group ?? options.promote) === undefined) {
        changing.error('error: specify --until, --group or --promote')
      }
      await changeGuest(uid, options)
    }
  )
}

async function changeGuest(uid: string, options: GuestOptions): Promise<void> {
  const { until: untilMs, group: groups = [], promote, demote } = options
  await withApi(options, api =>
    promote
      ? api.promoteGuest({ uid })
      : api[demote ? 'demoteMember' : 'updateGuest']({ uid, untilMs, groups })
  )
  if (options.json) printJson({ uid, isGuest: !promote })
  else if (demote) print(`${uid} is a guest of ${groups.join(', ')}`)
  else print(promote ? `${uid} is a member` : `Updated the access of ${uid}`)
  if (untilMs && !options.json) note(`The access ends at ${endText(untilMs)}.`)
}

async function listGuests(options: ClusterOptions): Promise<void> {
  const guests: ApiResponse<'listGuests'>['guests'][number][] = []
  await withApi(options, async api => {
    for await (const page of listPages(api.listGuests)) guests.push(...page.guests)
  })
  if (options.json) return printJson({ guests })
  if (guests.length === 0) {
    return print('There are no guests. `ringset user invite NAME --guest GROUP` creates one.')
  }
  const rows = guests.map(({ uid, name, state, untilMs, groups, invitedBy }) => [
    uid,
    clean(name),
    state,
    untilMs === 0 ? 'never' : new Date(untilMs).toISOString(),
    clean(groups.join(', ')),
    clean(invitedBy)
  ])
  const titles = ['uid', 'name', 'state', 'expires', 'groups', 'invited by']
  for (const line of tableLines(titles, rows)) print(line)
}

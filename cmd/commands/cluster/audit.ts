import { RingsetError } from '@ringset/base'
import type { ClusterControl, ResponseOf } from '@ringset/control/interface'
import {
  type ClusterOptions,
  notePartial,
  startTimeMs,
  wholeNumber,
  withCluster,
  withControl
} from '@ringset/operations/cli'
import { clean, note, print, printJson, tableLines } from '@ringset/operations/terminal'
import type { Command } from 'commander'

interface AuditOptions extends ClusterOptions {
  readonly actor?: string
  readonly since?: number
  readonly limit: number
}

type Entry = ResponseOf<'listAuditLog'>['entries'][number]

/**
 * @command app audit: show who changed what, newest first
 * @order 20
 * @json app audit: `{entries: [{at, actor, via, node, action, state, result}], hasMore}`
 */
export function configureAudit(command: Command): void {
  command
    .option('--actor <name>', 'only the actions of this API key, certificate or console user')
    .option(
      '--since <time>',
      'only actions from this time on, such as 2027-01-31T14:00Z',
      startTimeMs
    )
    .option('--limit <count>', 'at most this many entries', wholeNumber(1, 1e6), 100)
  withCluster(command, 'ringset app audit --actor shop').action(show)
}

async function show(options: AuditOptions): Promise<void> {
  const { found, hasMore, isPartial } = await withControl(options, control =>
    read(control, options)
  )
  const entries = found.map(({ atMs, actor, via, node, title, state, text }) => {
    return {
      at: new Date(atMs).toISOString(),
      actor,
      via,
      node,
      action: title,
      state,
      result: text
    }
  })
  if (isPartial) notePartial()
  if (options.json) return printJson({ entries, hasMore })
  if (entries.length === 0) return print('there are no such entries')
  const rows = entries.map(({ at, actor, via, state, action }) =>
    [`${at.slice(0, 19)}Z`, actor, via, state, action].map(clean)
  )
  for (const line of tableLines(['time', 'actor', 'via', 'state', 'action'], rows)) print(line)
  if (hasMore) note('there are older entries: raise --limit')
}

async function read(control: ClusterControl, { actor, since = 0, limit }: AuditOptions) {
  const node = (await control.sample()).nodes.find(({ status }) => status !== undefined)
  if (node === undefined) throw new RingsetError('UNREACHABLE', 'no node responds')
  const found: Entry[] = []
  let isPartial = false
  for (let after = ''; found.length <= limit;) {
    const page = await control.node(node.id).calls.listAuditLog({ after })
    const entries = page.entries.filter(({ atMs }) => atMs >= since)
    found.push(...entries.filter(entry => entry.actor === (actor ?? entry.actor)))
    isPartial ||= page.isPartial
    if (entries.length === 0) break
    after = entries.at(-1)!.id
  }
  return { found: found.slice(0, limit), hasMore: found.length > limit, isPartial }
}

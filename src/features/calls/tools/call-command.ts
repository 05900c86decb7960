import { RingsetError } from '@ringset/base'
import { type ClusterOptions, listPages, withApi, withCluster } from '@ringset/operations/cli'
import { clean, note, print, printJson, tableLines } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { configureStream } from './stream-command.ts'

/** @command chat call: list or end calls, or publish a live stream */
export function configureCall(command: Command): void {
  const listing = command
    .command('list')
    .description('list the running calls, conferences and live streams')
  withCluster(listing, 'ringset chat call list').action(list)
  const ending = command
    .command('end')
    .description('end a call for all its members')
    .argument('<place>', 'as shown by `list`')
  withCluster(ending, 'ringset chat call end group/team').action(end)
  configureStream(command.command('stream'))
}

async function list(options: ClusterOptions): Promise<void> {
  const calls = await withApi(options, async api => {
    const all = []
    for await (const page of listPages(page => api.listCalls(page))) all.push(...page.calls)
    return all
  })
  const rows = calls.map(({ place, kind, state, startedAtMs, uids, server = '' }) => {
    return [
      place,
      kind,
      state,
      new Date(startedAtMs).toLocaleTimeString('sv-SE'),
      server,
      uids.join(', ')
    ].map(one => clean(one))
  })
  if (options.json) printJson(calls)
  else if (calls.length === 0) note('no call is running')
  else
    for (const line of tableLines(['place', 'kind', 'state', 'since', 'server', 'members'], rows))
      print(line)
}

async function end(place: string, options: ClusterOptions): Promise<void> {
  const { changed } = await withApi(options, api => api.endCall({ place }))
  if (!changed) throw new RingsetError('CALL_OVER', `no call is running in ${clean(place)}`)
  if (options.json) printJson({ place })
  else note('the call has ended')
}

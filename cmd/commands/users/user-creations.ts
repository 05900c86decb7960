import { type ApiCalls, suspensionPlan } from '@ringset/net/rpc'
import { type ClusterOptions, notePartial, withApi, withCluster } from '@ringset/operations/cli'
import {
  clean,
  isInteractive,
  mustConfirm,
  note,
  print,
  printJson,
  tableLines
} from '@ringset/operations/terminal'
import { Argument, type Command } from 'commander'

/**
 * Adds `user creations` and `user take-over`.
 * @json user creations: `{creations: [{kind, id, name, createdBy, state, suspendsAtMs}]}`
 * @json user take-over: `{kind, id, by}`
 */
export function addCreationCommands(user: Command): void {
  const listing = user
    .command('creations [uid]')
    .description('list the keys, sinks, bots and webhooks that stop when their creator leaves')
  withCluster(listing, 'ringset user creations ann').action(list)
  const taking = user
    .command('take-over')
    .description('keep one of them working, or lift its suspension')
    .addArgument(new Argument('<kind>', 'what it is').choices(['key', 'sink', 'bot', 'webhook']))
    .argument('<id>', 'its id, or the name of a key or a sink')
    .option('--by <uid>', 'the administrator who is responsible from now on (default: nobody)')
  withCluster(taking, 'ringset user take-over key shop --by bob').action(takeOver)
}

/**
 * Shows what a command would suspend, and asks for a confirmation. A script without `--yes` cannot
 * give one, so its call is unconfirmed, like that of a back end.
 * @param question asked in any case.
 * @returns the fields for the request.
 */
export async function confirmSuspension(
  api: ApiCalls,
  uid: string,
  which: 'all' | 'of-role',
  options: { readonly yes?: boolean; readonly json?: boolean },
  question?: string
): Promise<{ suspendNow?: true }> {
  // Nodes of an earlier version cannot list anything.
  const { effects, fields } = await suspensionPlan(api, which, { uid }).catch(error => {
    if (error?.code !== 'UNSUPPORTED') throw error
    return { effects: [], fields: {} }
  })
  for (const line of effects) note(clean(line))
  if (question === undefined && effects.length === 0) return {}
  if (question === undefined && !options.yes && !isInteractive(options)) {
    note(
      'Without --yes, only keys with administrative scopes stop at once, and the rest in 7 days.'
    )
    return {}
  }
  await mustConfirm(options, question ?? `This suspends what ${uid} has created.`)
  return fields
}

async function list(uid: string | undefined, options: ClusterOptions): Promise<void> {
  const { creations, isPartial } = await withApi(options, api => api.listCreations({ uid }))
  if (isPartial) notePartial()
  if (options.json) return printJson({ creations })
  if (creations.length === 0) return print('there are no creations')
  const rows = creations.map(({ kind, id, name, createdBy, state, suspendsAtMs = 0 }) => [
    kind,
    clean(id),
    clean(name),
    clean(createdBy),
    state === 'ending' ? `until ${new Date(suspendsAtMs).toISOString()}` : state
  ])
  for (const line of tableLines(['kind', 'id', 'name', 'created by', 'state'], rows)) print(line)
}

async function takeOver(
  kind: string,
  id: string,
  options: ClusterOptions & { readonly by?: string }
): Promise<void> {
  await withApi(options, api => api.takeOverCreation({ kind, id, by: options.by }))
  if (options.json) return printJson({ kind, id, by: options.by ?? null })
  print(`the ${kind} ${clean(id)} is active`)
  note('Its creator may still know the secret. Replace it when you can.')
}

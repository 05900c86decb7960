import { RingsetError } from '@ringset/base'
import {
  type UserOptions,
  withClient,
  withCluster,
  withExample,
  withUser
} from '@ringset/operations/cli'
import {
  clean,
  destructive,
  note,
  print,
  printJson,
  tableLines
} from '@ringset/operations/terminal'
import { Bots } from '@ringset/sdk/internal/client'
import type { Command } from 'commander'

/** @command app webhook: manage the incoming webhooks of a group */
export function configureWebhook(command: Command): void {
  withExample(command, 'ringset app webhook create team Alerts --as ann')
  const add = (usage: string, about: string, example: string) =>
    withCluster(
      withUser(command.command(usage).description(about)),
      `ringset app webhook ${example} --as ann`
    )
  add(
    'create <group> <name>',
    'create a webhook, and print its address once',
    'create team Alerts'
  ).action(create)
  add('list <group>', 'list the webhooks of a group', 'list team').action(list)
  destructive(
    add('remove <group> <id>', 'revoke a webhook URL', 'remove team 3fa85f645717'),
    (group, id) => `This revokes the webhook ${id} of ${group}.`
  ).action(remove)
}

const withBots = <T>(options: UserOptions, work: (bots: Bots) => Promise<T>): Promise<T> =>
  withClient(options, client => work(new Bots(client)), { usesEntry: true })

async function create(group: string, name: string, options: UserOptions): Promise<void> {
  const created = await withBots(options, bots => bots.createWebhook(group, name))
  if (options.json) return printJson(created)
  print(created.url)
  note(`created the webhook ${created.id}; its address cannot be shown again`)
}

async function list(group: string, options: UserOptions): Promise<void> {
  const webhooks = await withBots(options, bots => bots.webhooks(group))
  if (options.json) return printJson({ webhooks })
  if (webhooks.length === 0) return print('the group has no webhooks')
  const rows = webhooks.map(({ id, name, createdBy, managedBy = createdBy, isActive }) => [
    id,
    clean(name),
    clean(createdBy),
    clean(managedBy),
    isActive ? 'active' : 'suspended'
  ])
  for (const line of tableLines(['id', 'name', 'creator', 'managed by', 'state'], rows)) print(line)
}

async function remove(group: string, id: string, options: UserOptions): Promise<void> {
  await withBots(options, async bots => {
    const isKnown = (await bots.webhooks(group)).some(webhook => webhook.id === id)
    if (!isKnown) throw new RingsetError('USAGE', `the group has no webhook ${clean(id)}`)
    await bots.removeWebhook(group, id)
  })
  if (options.json) printJson({ removed: id })
  else print(`removed the webhook ${id}`)
}

import { randomUUID } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import type { ApiResponse } from '@ringset/net/rpc'
import {
  type ClusterOptions,
  type ConversationOptions,
  listPages,
  sessionOf,
  withApi,
  withCluster,
  withConversation,
  withExample
} from '@ringset/operations/cli'
import {
  clean,
  destructive,
  note,
  print,
  printJson,
  requireDecoded,
  tableLines
} from '@ringset/operations/terminal'
import type { Command } from 'commander'

interface BotOptions extends ClusterOptions {
  readonly name?: string
  /** The webhook URL, or false to remove the webhook. */
  readonly webhook?: string | false
  readonly newKey?: true
}

/** @command app bot: create, list, change or delete bots */
export function configureBot(command: Command): void {
  withExample(command, 'ringset app bot create deploy', 'ringset app bot list')
  const webhook = [
    '--webhook <url>',
    'address that receives the events of its conversations'
  ] as const
  const creating = command
    .command('create <bot>')
    .description('create a bot, and print its key once')
    .option('--name <text>', 'display name')
    .option(...webhook)
  withCluster(creating, 'ringset app bot create deploy --webhook http://127.0.0.1:3000').action(
    create
  )
  const updating = command
    .command('update <bot>')
    .description('replace the key or the webhook of a bot')
    .option('--new-key', 'replace the key')
    .option(...webhook)
    .option('--no-webhook', 'remove the webhook')
  withCluster(updating, 'ringset app bot update deploy --new-key').action(update)
  withCluster(
    command.command('list').description('list bots and their webhook errors'),
    'ringset app bot list'
  ).action(list)
  withCluster(
    destructive(
      command.command('delete <bot>'),
      bot => `This deletes ${bot} and retires its uid.`
    ).description('delete a bot and retire its uid; its messages are kept'),
    'ringset app bot delete deploy'
  ).action(remove)
  const streaming = command
    .command('stream')
    .description('send standard input as one streamed message from a bot')
  withCluster(
    withConversation(streaming, 'to'),
    'ringset app bot stream --as deploy:bot --group team'
  ).action(stream)
}

async function create(uid: string, options: BotOptions): Promise<void> {
  const request = { uid, name: options.name, webhookUrl: options.webhook || undefined }
  printSecrets(await withApi(options, api => api.createBot(request)), options)
}

async function update(uid: string, options: BotOptions): Promise<void> {
  const { newKey, webhook } = options
  if (!newKey && webhook === undefined)
    throw new RingsetError('USAGE', 'specify --new-key, --webhook or --no-webhook')
  const request = { uid, newKey, webhookUrl: webhook === false ? '' : webhook }
  printSecrets(await withApi(options, api => api.updateBot(request)), options)
}

function printSecrets(secrets: ApiResponse<'createBot'>, { json }: ClusterOptions): void {
  const { uid, key, webhookSecret } = secrets
  if (json) printJson(secrets)
  else {
    if (key) print(`BOT_KEY=${key}`)
    if (webhookSecret) print(`BOT_WEBHOOK_SECRET=${webhookSecret}`)
    note(
      key || webhookSecret
        ? `the secrets of ${clean(uid)} cannot be shown again`
        : `${clean(uid)} no longer has a webhook`
    )
  }
}

async function list(options: ClusterOptions): Promise<void> {
  const bots: ApiResponse<'listBots'>['bots'][number][] = []
  await withApi(options, async api => {
    for await (const page of listPages(api.listBots)) bots.push(...page.bots)
  })
  if (options.json) return printJson({ bots })
  if (bots.length === 0) return print('there are no bots')
  const rows = bots.map(({ uid, commands, webhookOrigin = '', webhookError = '' }) =>
    [uid, commands.map(({ name }) => `/${name}`).join(' '), webhookOrigin, webhookError].map(one =>
      clean(one)
    )
  )
  for (const line of tableLines(['uid', 'commands', 'webhook', 'error'], rows)) print(line)
}

async function remove(uid: string, options: ClusterOptions): Promise<void> {
  await withApi(options, api => api.deleteBot({ uid }))
  if (options.json) printJson({ deleted: uid })
  else print(`deleted the bot ${clean(uid)}`)
}

async function stream(options: ConversationOptions): Promise<void> {
  const common = {
    from: options.as,
    session: sessionOf(options),
    id: randomUUID(),
    idleSeconds: 300
  }
  const { sent } = await withApi(options, async api => {
    let index = 0
    for await (const input of process.stdin.setEncoding('utf8')) {
      requireDecoded(input)
      for (const [text] of `${input}`.matchAll(/.{1,4000}/gsu))
        await api.streamMessage({ ...common, index: index++, text })
    }
    return await api.streamMessage({ ...common, index, last: true })
  })
  if (options.json) printJson(sent!)
  else print(`sent as #${sent!.msgid}`)
}

import { exactDuration } from '@ringset/core/base/units/units.ts'
import { type NotifyLevel, notifyLevels } from '@ringset/core/protocol/push/notify-level.ts'
import { bodyText, messageJson } from '@ringset/operations/cli/message-text.ts'
import {
  durationMs,
  wholeNumber,
  withCluster,
  withExample
} from '@ringset/operations/cli/options.ts'
import { clean, print, printJson, tableLines } from '@ringset/operations/cli/terminal.ts'
import {
  type ConversationOptions,
  sessionOf,
  type UserOptions,
  withClient,
  withConversation,
  withUser
} from '@ringset/operations/cli/user-options.ts'
import type { BasicClient, Conversation, Privacy } from '@ringset/sdk/client/api.ts'
import type { Patch, RetentionPolicy } from '@ringset/sdk/client/message-api.ts'
import { Argument, type Command, Option } from 'commander'

type Action = (client: BasicClient, session: string) => Promise<unknown>

const setting =
  (patch: Parameters<BasicClient['updateSettings']>[1]): Action =>
  (client, session) =>
    client.updateSettings(session, patch)

const actions: Readonly<Record<string, readonly [about: string, action: Action]>> = {
  read: [
    'mark its messages and followed threads as read',
    (client, session) => client.markConversationRead(session)
  ],
  unread: ['mark it as unread', setting({ markedUnread: true })],
  mute: ['the same as `notify mentions`', setting({ muted: true })],
  unmute: ['the same as `notify default`', setting({ muted: false })],
  pin: ['list it first', setting({ pinned: true })],
  unpin: ['list it by its newest message', setting({ pinned: false })],
  archive: ['move it to the archive', setting({ archived: true })],
  unarchive: ['take it out of the archive', setting({ archived: false })],
  clear: ['hide its present messages from this user', (client, session) => client.clear(session)],
  accept: ['accept a request', (client, session) => client.accept(session)]
}

const previewLength = 40

export function configureConversation(command: Command): void {
  withExample(command, 'ringset conversation mute --as ann --group team')
  const listing = command.command('list').description('list the conversations of a user')
  withCluster(withUser(listing), 'ringset conversation list --as ann').action(list)
  for (const [verb, [about, action]] of Object.entries(actions)) {
    const sub = withConversation(command.command(verb).description(about))
    withCluster(sub, `ringset conversation ${verb} --as ann --with bob`)
    sub.action(async (options: ConversationOptions) => {
      const session = sessionOf(options)
      await withClient(options, client => action(client, session))
      if (options.json) printJson({ session, action: verb })
      else print(`done: ${verb} ${session}`)
    })
  }
  configureAttention(command)
  const retention = command
    .command('retention')
    .description('show or set when its new messages disappear')
  withConversation(retention)
    .option('--max-age <time>', 'such as 30s, 10m, 12h or 7d; 0 for no limit', lifetimeMs)
    .option('--max-count <n>', 'newest messages that stay; 0 for no limit', wholeNumber(0, 1e9))
  withCluster(retention, 'ringset conversation retention --as ann --with bob --max-age 7d').action(
    changeRetention
  )
}

function configureAttention(command: Command): void {
  const readAll = command.command('read-all').description('mark all conversations as read')
  withCluster(withUser(readAll), 'ringset conversation read-all --as ann').action(
    async (options: UserOptions) => {
      await withClient(options, client => client.markAllRead())
      if (options.json) printJson({ uid: options.as, action: 'read-all' })
      else print('done: read-all')
    }
  )
  const about = '`mentions` includes followed threads'
  const notify = command.command('notify').description('set what causes badges and notifications')
  notify.addArgument(new Argument('<level>', about).choices([...notifyLevels, 'default']))
  withCluster(
    withConversation(notify),
    'ringset conversation notify mentions --as ann --group team'
  ).action(async (level: NotifyLevel | 'default', options: ConversationOptions) => {
    const session = sessionOf(options)
    await withClient(options, client => client.updateSettings(session, { notify: level }))
    if (options.json) printJson({ session, notify: level })
    else print(`done: notify ${level} ${session}`)
  })
  const ofUser = command
    .command('notify-default')
    .description("show or set the user's default level")
  ofUser.addArgument(new Argument('[level]', about).choices(notifyLevels))
  withCluster(withUser(ofUser), 'ringset conversation notify-default mentions --as ann').action(
    async (level: NotifyLevel | undefined, options: UserOptions) => {
      const notify = await withClient(options, async client => {
        if (level) await client.setNotifyLevel(level)
        return await client.notifyLevel()
      })
      if (options.json) printJson({ uid: options.as, notify })
      else print(notify)
    }
  )
}

const lifetimeMs = (text: string): number => (text === '0' ? 0 : durationMs(text))

async function changeRetention(
  options: ConversationOptions & { readonly maxAge?: number; readonly maxCount?: number }
): Promise<void> {
  const session = sessionOf(options)
  const retention = await withClient(options, async client => {
    const before = await client.retention(session)
    if ((options.maxAge ?? options.maxCount) === undefined) return before
    const { maxAge: maxAgeMs = before.maxAgeMs, maxCount = before.maxCount } = options
    return await client.setRetention(session, { maxAgeMs, maxCount })
  })
  if (options.json) printJson({ session, ...retention })
  else print(`conversation: ${policyText(retention)}\ncluster: ${policyText(retention.inherited)}`)
}

function policyText({ maxAgeMs, maxCount }: RetentionPolicy): string {
  const limits = [
    maxAgeMs > 0 && `messages expire after ${exactDuration(maxAgeMs)}`,
    maxCount > 0 && `the newest ${maxCount} messages stay`
  ]
  return limits.filter(Boolean).join('; ') || 'no limit'
}

export function configurePrivacy(command: Command): void {
  withExample(command, 'ringset privacy block eve --as ann')
  const subcommand = (usage: string, about: string, example: string): Command =>
    withCluster(withUser(command.command(usage).description(about)), `${example} --as ann`)
  subcommand('show', 'show the settings and the blocked users', 'ringset privacy show').action(
    (options: UserOptions) => changePrivacy(options, async () => {})
  )
  const firstMessage = new Option('--first-message <rule>', 'what a first message of a user is')
  const groupAdds = new Option('--group-adds <who>', 'who may add the user to groups')
  subcommand('set', 'change who may contact a user', 'ringset privacy set --group-adds none')
    .addOption(firstMessage.choices(['allow', 'request']))
    .addOption(groupAdds.choices(['everyone', 'contacts', 'none']))
    .action((options: UserOptions & Patch<Privacy>) => {
      const { firstMessage, groupAdds } = options
      return changePrivacy(options, client => client.updatePrivacy({ firstMessage, groupAdds }))
    })
  for (const verb of ['block', 'unblock'] as const) {
    subcommand(`${verb} <uid>`, `${verb} another user`, `ringset privacy ${verb} eve`).action(
      (uid: string, options: UserOptions) => changePrivacy(options, client => client[verb](uid))
    )
  }
}

export async function allConversations(client: BasicClient): Promise<Conversation[]> {
  const all: Conversation[] = []
  let after: string | undefined
  do {
    const { items, next } = await client.conversations({ limit: 200, after })
    all.push(...items)
    after = next
  } while (after !== undefined)
  return all
}

async function list(options: UserOptions): Promise<void> {
  const all = await withClient(options, allConversations)
  if (options.json) {
    printJson(
      all.map(conversation => ({
        ...conversation,
        latest: conversation.latest ? messageJson(conversation.latest) : null
      }))
    )
  } else if (all.length === 0) print(`${options.as} has no conversations`)
  else {
    const head = ['conversation', 'unread', 'mentions', 'state', 'newest message']
    print(tableLines(head, all.map(rowOf)).join('\n'))
  }
}

function rowOf({ group, peer, latest, settings, ...conversation }: Conversation) {
  const { muted, pinned, archived, markedUnread } = settings
  const { isRequest: request, isBlocked: blocked } = conversation
  const states = Object.entries({
    pinned,
    muted,
    [`notify ${conversation.notify}`]: conversation.notify !== (muted ? 'mentions' : 'all'),
    archived,
    unread: markedUnread,
    request,
    blocked
  })
  const preview = latest ? [...`${latest.from}: ${bodyText(latest)}`] : []
  return [
    group ? `group ${group.name}` : peer,
    conversation.unread,
    conversation.unreadMentions,
    states.flatMap(([name, isSet]) => (isSet ? name : [])).join(', '),
    preview.slice(0, previewLength).join('') + (preview.length > previewLength ? '…' : '')
  ]
}

async function changePrivacy(
  options: UserOptions,
  change: (client: BasicClient) => Promise<unknown>
): Promise<void> {
  const privacy = await withClient(options, async client => {
    await change(client)
    return { ...(await client.privacy()), blocked: await client.blocked() }
  })
  const { firstMessage, groupAdds, blocked } = privacy
  if (options.json) printJson({ uid: options.as, ...privacy })
  else {
    print(`first message: ${firstMessage}\ngroup adds: ${groupAdds}`)
    print(`blocked: ${blocked.length === 0 ? 'none' : clean(blocked.join(', '))}`)
  }
}

import { RingsetError } from '@ringset/core/base/errors.ts'
import { parseSession, peerOf } from '@ringset/core/protocol/session.ts'
import { messageJson, messageLine } from '@ringset/operations/cli/message-text.ts'
import { withCluster, withExample } from '@ringset/operations/cli/options.ts'
import { clean, note, print, printJson, tableLines } from '@ringset/operations/cli/terminal.ts'
import {
  type ConversationOptions,
  msgidArgument,
  sessionOf,
  type UserOptions,
  withClient,
  withConversation,
  withUser
} from '@ringset/operations/cli/user-options.ts'
import type { Message } from '@ringset/sdk/client/api.ts'
import type { Command } from 'commander'

interface ThreadOptions extends ConversationOptions {
  readonly markRead?: boolean
}

export function configureThread(command: Command): void {
  withExample(command, 'ringset thread show 7 --as ann --group team')
  const listing = command.command('list').description('list the threads that a user follows')
  withCluster(withUser(listing), 'ringset thread list --as ann').action(list)
  const ofThread = (verb: string, about: string): Command =>
    withCluster(
      withConversation(command.command(verb).description(about)).argument(
        '<msgid>',
        'the root of the thread',
        msgidArgument
      ),
      `ringset thread ${verb} 7 --as ann --group team`
    )
  ofThread('show', 'print a message and the replies to it')
    .option('--mark-read', 'mark them as read')
    .action(show)
  for (const [verb, about] of [
    ['follow', 'count unread replies, and notify of them'],
    ['unfollow', 'stop following a thread']
  ] as const) {
    ofThread(verb, about).action(async (root: number, options: ThreadOptions) => {
      const session = sessionOf(options)
      const following = verb === 'follow'
      await withClient(options, client => client.follow(session, root, following))
      if (options.json) printJson({ session, root, following })
      else print(`done: ${verb} #${root} in ${session}`)
    })
  }
}

async function list(options: UserOptions): Promise<void> {
  const threads = await withClient(options, client => client.threads())
  const placeOf = (id: ReturnType<typeof parseSession>): string =>
    id.type === 'group' ? id.routingKey : `with ${peerOf(id, options.as)}`
  const rows = threads.map(thread => [
    clean(placeOf(parseSession(thread.session))),
    `#${thread.root}`,
    `${thread.unread}`,
    `${thread.mentions}`
  ])
  if (options.json) printJson(threads)
  else if (threads.length === 0) note(`${options.as} follows no thread`)
  else print(tableLines(['conversation', 'root', 'unread', 'mentions'], rows).join('\n'))
}

async function show(root: number, options: ThreadOptions): Promise<void> {
  const session = sessionOf(options)
  const messages: Message[] = []
  await withClient(options, async client => {
    for (let after = 0; ; after = messages.at(-1)!.msgid) {
      const page = await client.threadHistory(session, root, after)
      if (page.length === 0) break
      messages.push(...page)
    }
    if (messages.length === 0) throw new RingsetError('MESSAGE_NOT_FOUND')
    if (options.markRead) await client.markThreadRead(session, root, messages.at(-1)!.msgid)
  })
  if (options.json) printJson(messages.map(messageJson))
  else print(messages.map(messageLine).join('\n'))
}

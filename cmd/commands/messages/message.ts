import { messageJson, messageLine } from '@ringset/operations/cli/message-text.ts'
import { withCluster, withExample } from '@ringset/operations/cli/options.ts'
import { clean, note, print, printJson } from '@ringset/operations/cli/terminal.ts'
import {
  bodyOf,
  type ContentOptions,
  type ConversationOptions,
  msgidArgument,
  sessionOf,
  withClient,
  withContent,
  withConversation,
  withUser
} from '@ringset/operations/cli/user-options.ts'
import type { BasicClient, Message } from '@ringset/sdk/client/api.ts'
import { Personal } from '@ringset/sdk/client/conversations/personal.ts'
import type { Command } from 'commander'
import { configureDownload } from '../users/files.ts'

type Options = ConversationOptions & ContentOptions

const actions = [
  { verb: 'edit', operand: 'text', example: ' "hello again"', about: 'replace an own message' },
  { verb: 'recall', about: 'erase a message for all members' },
  { verb: 'react', operand: 'emoji', example: ' 👍', about: 'add a reaction' },
  { verb: 'unreact', operand: 'emoji', example: ' 👍', about: 'remove an own reaction' },
  { verb: 'pin', about: 'pin a message for all members' },
  { verb: 'unpin', about: 'unpin a message' },
  { verb: 'save', about: 'add a message to the saved ones of the user' },
  { verb: 'unsave', about: 'remove it from them' }
] as const

export function configureMessage(command: Command): void {
  withExample(command, 'ringset message recall 7 --as ann --group team')
  for (const action of actions) {
    const { verb, about } = action
    const sub = command.command(verb).description(about)
    sub.argument('<msgid>', 'the message', msgidArgument)
    if ('operand' in action) sub.argument(`<${action.operand}>`)
    if (verb === 'edit') withContent(sub)
    const operand = 'example' in action ? action.example : ''
    withCluster(withConversation(sub), `ringset message ${verb} 7${operand} --as ann --with bob`)
    sub.action(async (msgid: number) => {
      const options = sub.opts<Options>()
      const session = sessionOf(options)
      await withClient(options, client => amend(client, verb, msgid, sub.args[1]!, options), {
        usesEntry: verb.endsWith('save')
      })
      if (options.json) printJson({ session, msgid, action: verb })
      else print(`done: ${verb} #${msgid} in ${session}`)
    })
  }
  configureDownload(command.command('download'))
  const pins = command.command('pins').description('print the pinned messages')
  withCluster(withConversation(pins), 'ringset message pins --as ann --group team')
  pins.action(async (options: Options) => {
    const session = sessionOf(options)
    const messages = await withClient(options, client => client.pinned(session))
    printMessages(messages, options, 'no message is pinned')
  })
  for (const [name, read, about] of [
    ['saved', readSaved, 'print the saved messages of a user'],
    ['mentions', readMentions, 'print the recent mentions of a user']
  ] as const) {
    const sub = withUser(command.command(name).description(about))
    withCluster(sub, `ringset message ${name} --as ann`).action(async (options: Options) => {
      printMessages(
        await withClient(options, read, { usesEntry: name === 'saved' }),
        options,
        'no messages'
      )
    })
  }
}

function printMessages(messages: readonly Message[], options: Options, ifEmpty: string): void {
  if (options.json) printJson(messages.map(messageJson))
  else if (messages.length === 0) note(ifEmpty)
  else print(messages.map(messageLine).join('\n'))
}

async function readSaved(client: BasicClient): Promise<Message[]> {
  const messages: Message[] = []
  for (const { session, msgid } of await new Personal(client).saved()) {
    const page = await client.history(session, { from: msgid, limit: 1 }).catch(() => undefined)
    if (page?.messages[0]?.msgid === msgid) messages.push(page.messages[0])
    else note(`#${msgid} in ${clean(session)} is not available`)
  }
  return messages
}

async function readMentions(client: BasicClient): Promise<Message[]> {
  const messages: Message[] = []
  let after = 0
  do {
    const page = await client.mentions(after)
    messages.push(...page.messages)
    after = page.next
  } while (after > 0)
  return messages
}

function amend(
  client: BasicClient,
  verb: (typeof actions)[number]['verb'],
  msgid: number,
  operand: string,
  options: Options
): Promise<void> {
  const session = sessionOf(options)
  if (verb === 'edit') return client.edit(session, msgid, bodyOf(operand, options))
  if (verb === 'save' || verb === 'unsave')
    return new Personal(client).save({ session, msgid }, verb === 'save')
  if (verb === 'react' || verb === 'unreact') return client[verb](session, msgid, operand)
  return client[verb](session, msgid)
}

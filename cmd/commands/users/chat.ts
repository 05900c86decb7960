import { createInterface, type Interface } from 'node:readline'
import { RingsetError } from '@ringset/base'
import {
  asUser,
  type ConversationOptions,
  changeLine,
  inOrder,
  messageLine,
  sessionOf,
  staleNote,
  withConversation,
  withExample,
  withTarget
} from '@ringset/operations/cli'
import { note, paint, print, redrawLine, requireDecoded } from '@ringset/operations/terminal'
import {
  type BasicClient,
  Bots,
  type GroupEvent,
  isArchiveFailure,
  type Message,
  type MessageUpdate,
  slashCommandIn
} from '@ringset/sdk/internal/client'
import type { Command } from 'commander'

const shownAtStart = 20
const timeoutMs = 20_000

/**
 * @command chat: chat in the terminal, read history, or search messages
 * @order 210
 */

/**
 * @command chat open: chat in the terminal (the default)
 * @order 10
 * @isDefault
 */
export function configureChat(command: Command): void {
  withConversation(command)
  withExample(
    withTarget(command),
    'ringset chat open --as ann --with bob',
    'ringset chat open --as ann --group team'
  )
  command.action((options: ConversationOptions) => chat(options))
}

async function chat(options: ConversationOptions): Promise<void> {
  const session = sessionOf(options)
  const seen = new Set<number>()
  let screen: Interface | undefined
  const show = (item: Message | MessageUpdate | GroupEvent, line: string): void => {
    if (item.session !== session || seen.has(item.msgid)) return
    seen.add(item.msgid)
    above(screen, line)
  }
  const showMessage = (message: Message): void => show(message, messageLine(message))
  const showChange = (change: MessageUpdate | GroupEvent): void => show(change, changeLine(change))
  await asUser(options.as, 'chat', options, {
    listener: showMessage,
    onChange: showChange,
    usesEntry: true,
    work: async (client, lost) => {
      const page = await client.history(session, { newest: shownAtStart }).catch(error => {
        if (!isArchiveFailure(error) || error.facts.archivedTo === undefined) throw error
        note(error.message)
        return client.history(session, {
          from: Number(error.facts.archivedTo) + 1,
          limit: shownAtStart
        })
      })
      if (page.stale) note(staleNote)
      inOrder(page, showMessage, showChange)
      const place = options.group === undefined ? `with ${options.with}` : `in ${options.group}`
      note(paint(`${options.as} ${place}; press Ctrl-D to exit`, 'dim'))
      const { stdin: input, stdout: output } = process
      const opened = createInterface({ input, output, prompt: '> ' })
      screen = opened
      lost.addEventListener('abort', () => opened.close(), { once: true })
      await talk(opened, client, session)
    }
  })
}

/** Runs until the input ends. A rejected message is reported and does not end the chat. */
async function talk(screen: Interface, client: BasicClient, session: string): Promise<void> {
  const sending = new Set<Promise<void>>()
  screen.prompt()
  for await (const line of screen) {
    const command = slashCommandIn(line)
    if (command !== undefined && !(await isDeclared(client, session, command))) {
      const text = `no bot here has the command /${command}; begin with // to send it as text`
      above(screen, paint(`not sent (${text}): ${line}`, 'red'))
    } else if (line.trim() !== '') {
      const send = async (): Promise<void> => {
        requireDecoded(line)
        await client.send(session, unescaped(line), { timeoutMs })
      }
      const sent = send()
        .catch((error: unknown) => {
          const text =
            error instanceof RingsetError ? `${error.code}: ${error.message}` : String(error)
          above(screen, paint(`not sent (${text}): ${line}`, 'red'))
        })
        .finally(() => sending.delete(sent))
      sending.add(sent)
    }
    screen.prompt()
  }
  await Promise.all(sending)
}

/** Whether a session has a command with this name. False if the commands cannot be read. */
async function isDeclared(client: BasicClient, session: string, name: string): Promise<boolean> {
  const commands = await new Bots(client).commands(session).catch(() => [])
  return commands.some(command => command.name === name)
}

/** A double slash before a command name escapes a literal slash. */
function unescaped(line: string): string {
  return line.startsWith('//') && slashCommandIn(line.slice(1)) ? line.slice(1) : line
}

/** Prints above the input line. */
function above(screen: Interface | undefined, line: string): void {
  redrawLine(process.stdout)
  print(line)
  if (process.stdout.isTTY) screen?.prompt(true)
}

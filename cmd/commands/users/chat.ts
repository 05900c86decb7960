import { createInterface, type Interface } from 'node:readline'
import type { Command } from 'commander'
import { RingsetError } from '../../../src/base/errors.ts'
import { p2pSession } from '../../../src/protocol/session.ts'
import type { BasicClient, Message } from '../../../src/sdk/client/api.ts'
import { asUser } from '../../im-session.ts'
import { type TargetOptions, withExample, withTarget } from '../../options.ts'
import { messageLine, staleNote } from '../../output/message-text.ts'
import { note, paint, print } from '../../output/terminal.ts'

interface ChatOptions extends TargetOptions {
  readonly as: string
  readonly with: string
}

const shownAtStart = 20
const timeoutMs = 20_000

export function configureChat(command: Command): void {
  command
    .requiredOption('--as <uid>', 'your uid')
    .requiredOption('--with <uid>', 'uid of the other user')
  withExample(withTarget(command), 'ringset chat --as ann --with bob')
  command.action((options: ChatOptions) => chat(options))
}

async function chat(options: ChatOptions): Promise<void> {
  const session = p2pSession(options.as, options.with)
  const seen = new Set<number>()
  let screen: Interface | undefined
  const show = (message: Message) => {
    if (message.session !== session || seen.has(message.msgid)) return
    seen.add(message.msgid)
    above(screen, messageLine(message))
  }
  await asUser(options.as, 'chat', options, {
    listener: show,
    work: async (client, lost) => {
      const { messages, stale } = await client.history(session, { newest: shownAtStart })
      if (stale) note(staleNote)
      for (const message of messages) show(message)
      note(paint(`${options.as} with ${options.with}; press Ctrl-D to exit`, 'dim'))
      const { stdin: input, stdout: output } = process
      const opened = createInterface({ input, output, prompt: '> ' })
      screen = opened
      lost.addEventListener('abort', () => opened.close(), { once: true })
      await talk(opened, client, options.with)
    }
  })
}

/** Runs until the input ends. A rejected message is reported and does not end the chat. */
async function talk(screen: Interface, client: BasicClient, to: string): Promise<void> {
  const sending = new Set<Promise<void>>()
  screen.prompt()
  for await (const line of screen) {
    if (line.trim() !== '') {
      const sent = client
        .send({ to }, line, { timeoutMs })
        .then(() => {})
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

/** Prints above the input line. */
function above(screen: Interface | undefined, line: string): void {
  if (process.stdout.isTTY) process.stdout.write('\r\u001b[K')
  print(line)
  if (process.stdout.isTTY) screen?.prompt(true)
}

import { counted } from '@ringset/base'
import {
  type ConversationOptions,
  changeLine,
  inOrder,
  messageJson,
  messageLine,
  sessionOf,
  staleNote,
  startTimeMs,
  wholeNumber,
  withClient,
  withCluster,
  withConversation
} from '@ringset/operations/cli'
import { note, print, printJson } from '@ringset/operations/terminal'
import { type Command, Option } from 'commander'

interface HistoryOptions extends ConversationOptions {
  readonly from?: number
  readonly since?: number
  readonly limit: number
}

/**
 * @command chat history: print the messages of a conversation
 * @order 20
 * @json chat history: the messages, as `listen` prints them; a note on stderr if the newest ones
 * may be missing
 */
export function configureHistory(command: Command): void {
  withConversation(command)
    .option(
      '--from <msgid>',
      'first message (default: the newest --limit messages)',
      wholeNumber(1, Number.MAX_SAFE_INTEGER)
    )
    .addOption(
      new Option('--since <time>', 'begin at this time, such as 2026-03-01 (UTC) or 2h')
        .argParser(startTimeMs)
        .conflicts('from')
    )
    .option('--limit <n>', 'maximum number of messages', wholeNumber(1, 1000), 50)
  withCluster(command, 'ringset chat history --as ann --with bob --limit 20')
  command.action((options: HistoryOptions) => history(options))
}

async function history(options: HistoryOptions): Promise<void> {
  const session = sessionOf(options)
  const { from, since: sinceMs, limit } = options
  const start = from === undefined ? sinceMs !== undefined && { sinceMs } : { from }
  const range = start ? { ...start, limit } : { newest: limit }
  const page = await withClient(options, client => client.history(session, range))
  const { first, latest, messages, stale } = page
  if (options.json) printJson(messages.map(messageJson))
  else {
    for (const line of inOrder(page, messageLine, changeLine)) print(line)
    note(`${counted(messages.length, 'message')}; stored: #${first} to #${latest}`)
  }
  if (stale) note(staleNote)
}

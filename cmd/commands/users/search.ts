import { counted, RingsetError } from '@ringset/base'
import {
  bodyText,
  type ConversationOptions,
  messageJson,
  sessionOf,
  startTimeMs,
  wholeNumber,
  withClient,
  withCluster,
  withUser
} from '@ringset/operations/cli'
import {
  clean,
  exitCodes,
  note,
  type ProgressLine,
  paint,
  print,
  printJson,
  withProgress
} from '@ringset/operations/terminal'
import { parseSession, peerOf } from '@ringset/protocol'
import { searchLimits } from '@ringset/protocol/packets'
import { type BasicClient, type Message, type SearchPage, Team } from '@ringset/sdk/internal/client'
import { type Command, Option } from 'commander'

interface SearchOptions extends ConversationOptions {
  readonly limit: number
  readonly sender?: string
  readonly openGroups?: boolean
  readonly files?: boolean
  readonly since?: number
  readonly before?: number
}

/**
 * @command chat search: find words in the messages that a user may read
 * @order 30
 * @json chat search: as `chat history`, newest first
 */
export function configureSearch(command: Command): void {
  withUser(command)
    .argument('[words...]', 'a message must contain all of them')
    .addOption(new Option('--with <uid>', 'only the conversation with a user').conflicts('group'))
    .option('--group <name>', 'only a group')
    .option('--open-groups', 'also the open groups that the user has not joined')
    .option('--sender <uid>', 'only the messages of a user')
    .option('--files', 'only messages with files')
    .option('--since <time>', 'only from this time on, such as 2026-03-01 (UTC) or 2h', startTimeMs)
    .option('--before <time>', 'only before this time', startTimeMs)
    .option('--limit <n>', 'maximum number of messages', wholeNumber(1, 10_000), 20)
  withCluster(
    command,
    'ringset chat search --as ann lunch friday',
    'ringset chat search --as ann --group team --files'
  )
  command.action((words: string[], options: SearchOptions) => search(words.join(' '), options))
}

/** What a search has found, and how far it has come. */
interface Found extends SearchPage {
  readonly isCancelled?: boolean
}

async function search(words: string, options: SearchOptions): Promise<void> {
  const found = await withClient(
    options,
    client =>
      withProgress('Ctrl-C stops', (line, stop) => findAll(client, words, options, line, stop)),
    { usesEntry: options.openGroups }
  )
  const { messages, next, isCancelled } = found
  if (options.json) printJson(messages.map(messageJson))
  else for (const message of messages) print(resultLine(message, options.as))
  if (found.partial) {
    note('the archive or a set is not available, so messages may be missing')
    process.exitCode = exitCodes.degraded
  }
  if (isCancelled)
    throw new RingsetError('CANCELLED', `the search was stopped: ${progressOf(found)}`)
  const more = next === undefined ? '' : '; a higher --limit may find older ones'
  const soFar = found.partial ? ' so far' : ''
  if (!options.json) note(`${counted(messages.length, 'message')}${soFar}${more}`)
}

async function findAll(
  client: BasicClient,
  words: string,
  options: SearchOptions,
  line: ProgressLine,
  signal: AbortSignal
): Promise<Found> {
  const session = (options.with ?? options.group) === undefined ? undefined : sessionOf(options)
  const { sender: from, files: hasFiles, since: sinceMs, before: beforeMs } = options
  const open = options.openGroups ? await new Team(client).otherGroups() : undefined
  const openGroups = open?.groups.map(({ name }) => name)
  const filters = { in: session, openGroups, from, hasFiles, sinceMs, beforeMs }
  let found: Found = { messages: [], next: undefined, partial: open?.isPartial ?? false }
  try {
    do {
      const { messages, next: after, partial } = found
      const add = (page: SearchPage): void => {
        const all = [...messages, ...page.messages]
        found = { ...page, messages: all, partial: partial || page.partial }
      }
      const onProgress = (page: SearchPage): void => {
        add(page)
        line.show(progressOf(found))
      }
      const limit = Math.min(options.limit - messages.length, searchLimits.results)
      add(await client.search(words, { ...filters, limit, after }, { signal, onProgress }))
    } while (found.next !== undefined && found.messages.length < options.limit)
  } catch (error) {
    if (!signal.aborted) throw error
    return { ...found, isCancelled: true }
  }
  return found
}

function progressOf({ messages, searchedToMs = Number.POSITIVE_INFINITY }: SearchPage): string {
  const day = new Date(Math.min(searchedToMs, Date.now())).toLocaleDateString('sv-SE')
  return `searched back to ${day}, ${counted(messages.length, 'message')} so far`
}

/**
 * Formats a result as `2026-03-01 12:03 [team] #7 ann: hello`. A direct conversation is shown as
 * `[with bob]`.
 */
function resultLine(message: Message, uid: string): string {
  const id = parseSession(message.session)
  const place = id.type === 'group' ? id.routingKey : `with ${peerOf(id, uid)}`
  const time = new Date(message.atMs).toLocaleString('sv-SE').slice(0, 16)
  const from = paint(clean(message.from), 'cyan')
  return `${paint(time, 'dim')} [${clean(place)}] #${message.msgid} ${from}: ${bodyText(message)}`
}

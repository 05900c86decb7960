import type { Command } from 'commander'
import { counted } from '../../../src/base/counted.ts'
import { p2pSession } from '../../../src/protocol/session.ts'
import { asUser } from '../../im-session.ts'
import { type ClusterOptions, wholeNumber, withCluster } from '../../options.ts'
import { messageJson, messageLine, staleNote } from '../../output/message-text.ts'
import { note, print, printJson } from '../../output/terminal.ts'

interface HistoryOptions extends ClusterOptions {
  readonly as: string
  readonly with: string
  readonly from?: number
  readonly limit: number
}

export function configureHistory(command: Command): void {
  command
    .requiredOption('--as <uid>', 'uid of the reader')
    .requiredOption('--with <uid>', 'uid of the other user')
    .option(
      '--from <msgid>',
      'first message (default: the newest --limit messages)',
      wholeNumber(1, Number.MAX_SAFE_INTEGER)
    )
    .option('--limit <n>', 'maximum number of messages', wholeNumber(1, 1000), 50)
  withCluster(command, 'ringset history --as ann --with bob --limit 20')
  command.action((options: HistoryOptions) => history(options))
}

async function history(options: HistoryOptions): Promise<void> {
  const session = p2pSession(options.as, options.with)
  const { from, limit } = options
  await asUser(options.as, 'history', options, {
    work: async client => {
      const range = from === undefined ? { newest: limit } : { from, limit }
      const { first, latest, messages, stale } = await client.history(session, range)
      if (options.json) printJson(messages.map(messageJson))
      else {
        for (const message of messages) print(messageLine(message))
        note(`${counted(messages.length, 'message')}; stored: #${first} to #${latest}`)
      }
      if (stale) note(staleNote)
    }
  })
}

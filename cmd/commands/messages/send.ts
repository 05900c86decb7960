import type { Command } from 'commander'
import { RingsetError } from '../../../src/base/errors.ts'
import type { Attachment, BasicClient } from '../../../src/sdk/client/api.ts'
import { Personal } from '../../../src/sdk/client/conversations/personal.ts'
import { withCluster } from '../../options.ts'
import { clean, durationText, note, print, printJson } from '../../output/terminal.ts'
import { checkPaths, withUploads } from '../users/files.ts'
import {
  bodyOf,
  type ContentOptions,
  type ConversationOptions,
  msgidArgument,
  sessionOf,
  withClient,
  withContent,
  withConversation
} from '../users/user-options.ts'

type SendOptions = ConversationOptions &
  ContentOptions & {
    readonly file?: string[]
    readonly thread?: number
    readonly broadcast?: boolean
    readonly mentionAll?: boolean
    readonly preview?: string
  }

const timeoutMs = 20_000

export function configureSend(command: Command): void {
  withContent(withConversation(command.argument('[text]', 'text of the message'), 'to'))
  const another = (path: string, before: string[] = []) => [...before, path]
  command
    .option('--file <path>', 'a file to attach; may be repeated', another)
    .option('--thread <msgid>', 'reply in the thread of this message', msgidArgument)
    .option('--broadcast', 'show the reply in the main timeline too')
    .option('--mention-all', 'mention all members of the group')
    .option('--preview <url>', 'after sending, add the preview of this link of the text')
  withCluster(
    command,
    'ringset send --as ann --to bob "hello"',
    'ringset send --as ann --group team --mention bob "hello @bob"',
    'ringset send --as ann --to bob --file plan.pdf'
  )
  command.action((text: string | undefined, options: SendOptions) => send(text, options))
}

async function send(text: string | undefined, options: SendOptions): Promise<void> {
  const session = sessionOf(options)
  const { file: paths = [], thread, broadcast, mentionAll: mentionsAll } = options
  if ((thread || mentionsAll) && options.group === undefined)
    throw new RingsetError('USAGE', '--thread and --mention-all need --group')
  if (text === undefined && paths.length === 0)
    throw new RingsetError('USAGE', 'give a text or --file <path>')
  checkPaths(paths)
  const sendWith = async (client: BasicClient, files: readonly Attachment[]): Promise<void> => {
    const startMs = performance.now()
    const sent = await client.send(
      session,
      { ...bodyOf(text ?? '', options), files, thread, broadcast, mentionsAll },
      { timeoutMs }
    )
    const { msgid, duplicate, rewritten } = sent
    const ms = Number((performance.now() - startMs).toFixed(2))
    if (options.preview) {
      // The message is stored, so the command must not fail.
      const added = await new Personal(client).addPreview(sent, options.preview).catch(String)
      if (typeof added !== 'object')
        note(`the link has no preview${added ? `: ${clean(added)}` : ''}`)
    }
    if (options.json)
      return printJson({
        session,
        msgid,
        duplicate,
        ms,
        rewritten,
        ...(files.length > 0 && { files })
      })
    print(`#${msgid} in ${session}, stored by a majority after ${durationText(ms)}`)
    if (rewritten) print(`a hook has changed it to: ${clean(rewritten.text)}`)
  }
  const work = (client: BasicClient) =>
    withUploads(client, session, paths, files => sendWith(client, files))
  await withClient(options, work, { usesEntry: paths.length > 0 || options.preview !== undefined })
}

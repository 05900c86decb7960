import { RingsetError } from '@ringset/base'
import type { Hop } from '@ringset/net'
import {
  bodyOf,
  type ContentOptions,
  type ConversationOptions,
  msgidArgument,
  sessionOf,
  withClient,
  withCluster,
  withContent,
  withControl,
  withConversation
} from '@ringset/operations/cli'
import { clean, durationText, note, print, printJson } from '@ringset/operations/terminal'
import {
  type Attachment,
  type BasicClient,
  type Content,
  Personal,
  type Sent
} from '@ringset/sdk/internal/client'
import { type Command, Option } from 'commander'

type SendOptions = ConversationOptions &
  ContentOptions & {
    readonly file?: string[]
    readonly thread?: number
    readonly broadcast?: boolean
    readonly mentionAll?: boolean
    readonly preview?: string
    readonly trace?: true
    readonly stale?: true
  }

const timeoutMs = 20_000

/**
 * @command send: send one message
 * @order 190
 * @json send: `{session, msgid, duplicate, ms}`, and `files`, `hops`
 */
export function configureSend(command: Command): void {
  withContent(withConversation(command.argument('[text]', 'text of the message'), 'to'))
  const another = (path: string, before: string[] = []) => [...before, path]
  command
    .option('--file <path>', 'a file to attach; may be repeated', another)
    .option('--thread <msgid>', 'reply in the thread of this message', msgidArgument)
    .option('--broadcast', 'show the reply in the main timeline too')
    .option('--mention-all', 'mention all members of the group')
    .option('--preview <url>', 'after sending, add a preview of this link in the text')
    .option('--trace', 'print each hop between the servers, with its stamp')
    .addOption(
      new Option(
        '--stale',
        'like --trace, but send as a back end that has the table from before the last operation'
      ).conflicts(['file', 'preview'])
    )
  withCluster(
    command,
    'ringset send --as ann --to bob "hello"',
    'ringset send --as ann --group team --mention bob "hello @bob"',
    'ringset send --as ann --to bob --file plan.pdf',
    'ringset send --as ann --to bob --trace "hello"'
  )
  command.action((text: string | undefined, options: SendOptions) => send(text, options))
}

const loadUploads = () => import('../users/files.ts')

async function send(text: string | undefined, options: SendOptions): Promise<void> {
  const session = sessionOf(options)
  const { file: paths = [], thread, broadcast, mentionAll: mentionsAll } = options
  if ((broadcast || mentionsAll) && options.group === undefined)
    throw new RingsetError('USAGE', '--broadcast and --mention-all need --group')
  if (text === undefined && paths.length === 0)
    throw new RingsetError('USAGE', 'specify a message text or --file <path>')
  if (paths.length > 0) (await loadUploads()).checkPaths(paths)
  const content = { ...bodyOf(text ?? '', options), thread, broadcast, mentionsAll }
  if (options.trace || options.stale) return await sendTraced(session, content, options)
  printSent(await sendAsUser(session, content, options), options)
}

interface Result extends Sent {
  readonly ms: number
  readonly files?: readonly Attachment[]
}

async function timed(sending: () => Promise<Sent>): Promise<Result> {
  const startMs = performance.now()
  const sent = await sending()
  return { ...sent, ms: Number((performance.now() - startMs).toFixed(2)) }
}

function sendAsUser(session: string, content: Content, options: SendOptions): Promise<Result> {
  const { file: paths = [], preview } = options
  const sendWith = async (client: BasicClient, files: readonly Attachment[]): Promise<Result> => {
    const sent = await timed(() => client.send(session, { ...content, files }, { timeoutMs }))
    if (preview) {
      // The message is already stored, so a failed preview must not fail the command.
      const added = await new Personal(client).addPreview(sent, preview).catch(String)
      if (typeof added !== 'object')
        note(`the link has no preview${added ? `: ${clean(added)}` : ''}`)
    }
    return files.length > 0 ? { ...sent, files } : sent
  }
  const work = async (client: BasicClient) => {
    if (paths.length === 0) return await sendWith(client, [])
    const { withUploads } = await loadUploads()
    return await withUploads(client, session, paths, files => sendWith(client, files))
  }
  return withClient(options, work, { usesEntry: paths.length > 0 || preview !== undefined })
}

/** Sends a message and prints its hops, even if the message is refused. */
function sendTraced(session: string, body: Content, options: SendOptions): Promise<void> {
  return withControl(options, async control => {
    const { printHops, SendTrace } = await import('./send-trace.ts')
    const trace = new SendTrace(control, session)
    await trace.start()
    const sending = options.stale
      ? timed(() => trace.sendStale(options, { uid: options.as, session, body }))
      : sendAsUser(session, body, options)
    await sending.catch(() => {})
    const hops = await trace.end()
    if (!options.json) printHops(hops)
    printSent(await sending, options, hops)
  })
}

function printSent(sent: Result, { json }: SendOptions, hops?: readonly Hop[]): void {
  const { session, msgid, duplicate, ms, rewritten, files } = sent
  if (json) printJson({ session, msgid, duplicate, ms, rewritten, files, hops })
  else {
    print(`#${msgid} in ${session}, stored by a majority after ${durationText(ms)}`)
    if (rewritten) print(`a hook changed it to: ${clean(rewritten.text)}`)
  }
}

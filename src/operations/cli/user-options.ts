import { RingsetError } from '@ringset/base'
import { groupSession, p2pSession } from '@ringset/protocol'
import type { BasicClient, Content } from '@ringset/sdk/internal/client'
import { type Command, Option } from 'commander'
import { asUser } from './im-session.ts'
import { uidList } from './input/typed-values.ts'
import { type ClusterOptions, wholeNumber } from './options.ts'

export interface UserOptions extends ClusterOptions {
  readonly as: string
}

/** See `withConversation`. */
export interface ConversationOptions extends UserOptions {
  readonly to?: string
  readonly with?: string
  readonly group?: string
}

/** See `withContent`. */
export interface ContentOptions {
  readonly mention?: string[]
  readonly reply?: number
}

export const msgidArgument = wholeNumber(1, Number.MAX_SAFE_INTEGER)

export function withUser(command: Command): Command {
  return command.requiredOption('--as <uid>', 'uid of the acting user')
}

/** Adds `--as`, and either `--group` or the option that names the other user. */
export function withConversation(command: Command, peer: 'to' | 'with' = 'with'): Command {
  return withUser(command)
    .addOption(new Option(`--${peer} <uid>`, 'uid of the other user').conflicts('group'))
    .option('--group <name>', `name of a group, instead of --${peer}`)
    .hook('preAction', () => {
      if (command.opts()[peer] !== undefined || command.opts().group !== undefined) return
      throw new RingsetError('USAGE', `specify --${peer} <uid> or --group <name>`)
    })
}

export function sessionOf(options: ConversationOptions): string {
  const { as, group, to = options.with } = options
  return group === undefined ? p2pSession(as, to!) : groupSession(group)
}

/** Adds `--mention` and `--reply`. */
export function withContent(command: Command): Command {
  return command
    .option('--mention <uids>', 'users to mention, separated by commas', uidList)
    .option('--reply <msgid>', 'message to reply to', msgidArgument)
}

export function bodyOf(text: string, { mention, reply }: ContentOptions): Content {
  return { text, mentions: mention, replyTo: reply }
}

/** Runs `work` with a client that acts as the user but receives no messages. */
export async function withClient<T>(
  options: UserOptions,
  work: (client: BasicClient) => Promise<T>,
  { usesEntry = false } = {}
): Promise<T> {
  let result: T | undefined
  await asUser(options.as, 'call', options, {
    usesEntry,
    work: async client => {
      result = await work(client)
    }
  })
  return result as T
}

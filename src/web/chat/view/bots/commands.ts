import { Bots, type SlashCommand } from '@ringset/sdk/client'
import type { Chat } from '../../model/chat.ts'

/**
 * Fetches a conversation's commands. It is in a separate module to keep `Bots` out of the initial
 * bundle.
 */
export const commandsOf = ({ client }: Chat, session: string): Promise<SlashCommand[]> =>
  new Bots(client).commands(session)

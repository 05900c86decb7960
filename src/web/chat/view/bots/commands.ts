import { Bots, type SlashCommand } from '@ringset/sdk/client'
import type { Chat } from '../../model/chat.ts'

/** A separate module, so that `Bots` is not part of the initial bundle. */
export const commandsOf = ({ client }: Chat, session: string): Promise<SlashCommand[]> =>
  new Bots(client).commands(session)

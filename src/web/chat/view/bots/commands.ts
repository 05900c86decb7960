import { Bots, type SlashCommand } from '@ringset/sdk/client'
import type { Chat } from '../../model/chat.ts'

/** A module of its own, so that `Bots` is not part of the first load. */
export const commandsOf = ({ client }: Chat, session: string): Promise<SlashCommand[]> =>
  new Bots(client).commands(session)

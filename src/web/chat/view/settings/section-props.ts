import type { Account } from '../../model/account.ts'
import type { Chat } from '../../model/chat.ts'

/** The props for each section of the settings dialog. */
export interface SectionProps {
  readonly account: Account
  readonly chat: Chat
}

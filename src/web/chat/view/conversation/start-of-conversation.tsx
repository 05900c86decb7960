import { Avatar } from '../avatar.tsx'

interface StartOfConversationProps {
  readonly uid: string
  readonly peer: string
}

export function StartOfConversation({ uid, peer }: StartOfConversationProps) {
  return (
    <li class="start-of-conversation">
      <span class="pair">
        <Avatar name={uid} />
        <Avatar name={peer} />
      </span>
      <p>
        This is the beginning of your conversation with <b dir="auto">{peer}</b>.
      </p>
    </li>
  )
}

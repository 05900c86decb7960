import { Bots, type StreamedMessage } from '@ringset/sdk/client'
import { useEffect, useState } from 'preact/hooks'
import { botTexts } from '../../language/bot-texts.ts'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { Sender } from '../message/message.tsx'
import { MessageText } from '../message/message-text.tsx'
import { layout } from '../page-state.ts'

/** The messages that bots are streaming, appended to the message list. */
export function Streams({ chat, open }: ConversationProps) {
  const [streams, setStreams] = useState<StreamedMessage[]>([])
  useEffect(() => new Bots(chat.client).watchStreams(open.live.session, setStreams), [open])
  return streams
    .filter(
      ({ from, thread }) => thread === open.live.root && !chat.contacts.blocked.value.has(from)
    )
    .map(({ id, from, text }) => (
      <li
        key={id}
        class={`message other starts ends ${open.peer ? '' : 'with-sender'}`}
        aria-busy="true"
      >
        {(!open.peer || layout.value !== 'bubbles') && <Sender uid={from} />}
        <div class="bubble-line">
          <div class="bubble" dir="auto">
            <MessageText text={text || '…'} mentions={undefined} chat={chat} isWhole />
          </div>
        </div>
        <p class="meta">{botTexts().writing}</p>
      </li>
    ))
}

import { useMemo } from 'preact/hooks'
import type { Chat } from '../../model/chat.ts'
import { explanation } from '../../model/explanation.ts'
import type { MessageRow, ShownMessage } from '../../model/rows.ts'
import { timeText } from '../format.ts'
import { MessageText } from './message-text.tsx'
import { StateMark, stateNames } from './state-mark.tsx'

interface MessageProps {
  readonly row: MessageRow
  readonly peer: string
  readonly chat: Chat
  /** The newest own message also has its state as a word. */
  readonly isNewestOwn: boolean
}

/**
 * Renders a message again only if it has changed: a conversation may show a thousand, and changes
 * several times for each new one.
 */
export function Message({ row, peer, chat, isNewestOwn }: MessageProps) {
  const { message, state, startsGroup, endsGroup, marksState } = row
  return useMemo(
    () => <Item row={row} peer={peer} chat={chat} isNewestOwn={isNewestOwn} />,
    [message, state, startsGroup, endsGroup, marksState, peer, chat, isNewestOwn]
  )
}

function Item({ row, peer, chat, isNewestOwn }: MessageProps) {
  const { message, state, startsGroup, endsGroup, marksState } = row
  const classes = [
    'message',
    message.own ? 'own' : 'other',
    state ?? '',
    startsGroup ? 'starts' : '',
    endsGroup ? 'ends' : ''
  ]
  return (
    <li class={classes.join(' ')} data-msgid={message.msgid}>
      <span class="for-screen-readers">{message.own ? 'You' : peer}: </span>
      <p class="bubble" dir="auto" title={timeText(message.atMs)}>
        <Body message={message} />
        {marksState && !endsGroup && state !== 'failed' && <StateMark state={state!} />}
      </p>
      {endsGroup && state !== 'failed' && (
        <p class="meta">
          <time>{timeText(message.atMs)}</time>
          {state !== undefined && <StateMark state={state} />}
          {isNewestOwn && <span aria-hidden="true">{stateNames[state!]}</span>}
        </p>
      )}
      {state === 'failed' && (
        <p class="failure">
          {explanation(message.error)}
          {message.error?.code === 'BODY_TOO_LARGE' ? (
            <button type="button" class="text-button" onClick={() => chat.edit(message)}>
              Edit
            </button>
          ) : (
            <button
              type="button"
              class="text-button"
              onClick={() => chat.outbox.sendAgain(message.key)}
            >
              Send again
            </button>
          )}
          <button
            type="button"
            class="text-button"
            onClick={() => chat.outbox.discard(message.key)}
          >
            Delete
          </button>
        </p>
      )}
    </li>
  )
}

function Body({ message }: { readonly message: ShownMessage }) {
  if (message.type === 'text' || message.type === 'url') return <MessageText text={message.text} />
  return <em>This page cannot show this type of message.</em>
}

import { useMemo } from 'preact/hooks'
import { explanation } from '../../model/explanation.ts'
import type { Outbox } from '../../model/outbox.ts'
import type { MessageRow } from '../../model/rows.ts'
import type { ShownMessage } from '../../model/timeline.ts'
import { timeText } from '../format.ts'
import { MessageText } from './message-text.tsx'
import { StateMark, stateNames } from './state-mark.tsx'

interface MessageProps {
  readonly row: MessageRow
  readonly peer: string
  readonly outbox: Outbox
  /** The newest own message also has its state as a word. */
  readonly isNewestOwn: boolean
}

/**
 * Renders a message again only if it has changed: a conversation may show a thousand, and changes
 * several times for each new one.
 */
export function Message({ row, peer, outbox, isNewestOwn }: MessageProps) {
  const { message, state, startsGroup, endsGroup, marksState } = row
  return useMemo(
    () => <Item row={row} peer={peer} outbox={outbox} isNewestOwn={isNewestOwn} />,
    [message, state, startsGroup, endsGroup, marksState, peer, outbox, isNewestOwn]
  )
}

function Item({ row, peer, outbox, isNewestOwn }: MessageProps) {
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
          {message.error?.code !== 'BODY_TOO_LARGE' && (
            <button type="button" class="text-button" onClick={() => outbox.sendAgain(message.key)}>
              Send again
            </button>
          )}
          <button type="button" class="text-button" onClick={() => outbox.discard(message.key)}>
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

import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Chat, OpenConversation } from '../../model/chat.ts'
import { countText } from '../format.ts'
import { SendIcon } from '../icons.tsx'
import { hasKeyboard } from '../page-state.ts'
import { EmojiPicker } from './emoji-picker.tsx'

interface ComposerProps {
  readonly chat: Chat
  readonly open: OpenConversation
}

export function Composer({ chat, open }: ComposerProps) {
  const { session, peer, draft } = open
  const field = useRef<HTMLTextAreaElement>(null)
  useLayoutEffect(() => {
    const { current } = field
    // An assignment would end the composition of an input method.
    if (current!.value !== draft.text) current!.value = draft.text
    current!.style.height = 'auto'
    current!.style.height = `${current!.scrollHeight}px`
  }, [draft, draft.text])
  useLayoutEffect(() => {
    if (hasKeyboard.matches) field.current!.focus()
  }, [session])
  const onInput = (): void => {
    draft.text = field.current!.value
    if (draft.message.value !== '') chat.contacts.signalTyping(session)
  }
  const send = (event: Event): void => {
    event.preventDefault()
    chat.sendDraft()
    field.current!.value = draft.text
    field.current!.focus()
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    // On touch screens the return key begins a new line, and the button sends.
    if (event.key === 'Enter' && !event.shiftKey && hasKeyboard.matches) send(event)
  }
  const insert = (emoji: string): void => {
    const { current } = field
    current!.setRangeText(emoji, current!.selectionStart, current!.selectionEnd, 'end')
    current!.focus()
    onInput()
  }
  const limitBytes = chat.bodyLimitBytes.value
  const isTooLong = draft.sizeBytes.value > limitBytes
  return (
    <form class="composer" onSubmit={send}>
      <p class="too-long" id="too-long">
        <span role="alert">{isTooLong && 'This message is too long.'}</span>
        {isTooLong && (
          <span class="size">
            {countText(draft.sizeBytes.value)} of {countText(limitBytes)} bytes
          </span>
        )}
      </p>
      <EmojiPicker onPick={insert} />
      <textarea
        ref={field}
        rows={1}
        aria-label={`Message to ${peer}`}
        aria-invalid={isTooLong}
        aria-describedby="too-long"
        placeholder="Write a message"
        autocomplete="off"
        dir="auto"
        onInput={onInput}
        onKeyDown={onKeyDown}
      />
      <button type="submit" class="send" disabled={draft.message.value === '' || isTooLong}>
        <SendIcon />
        <span class="for-screen-readers">Send</span>
      </button>
    </form>
  )
}

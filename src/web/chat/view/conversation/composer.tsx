import { useSignal } from '@preact/signals'
import { useLayoutEffect, useRef } from 'preact/hooks'
import type { Chat } from '../../model/chat.ts'
import { draftOf, saveDraft } from '../../model/remembered.ts'
import { SendIcon } from '../icons.tsx'
import { hasKeyboard } from '../page-state.ts'
import { EmojiPicker } from './emoji-picker.tsx'

interface ComposerProps {
  readonly chat: Chat
  readonly session: string
  readonly peer: string
}

export function Composer({ chat, session, peer }: ComposerProps) {
  const field = useRef<HTMLTextAreaElement>(null)
  const isEmpty = useSignal(true)
  const changed = (): void => {
    const { current } = field
    isEmpty.value = current!.value.trim() === ''
    current!.style.height = 'auto'
    current!.style.height = `${current!.scrollHeight}px`
    saveDraft(session, current!.value)
  }
  useLayoutEffect(() => {
    field.current!.value = draftOf(session)
    changed()
    if (hasKeyboard.matches) field.current!.focus()
  }, [session])
  const onInput = (): void => {
    changed()
    if (!isEmpty.value) chat.contacts.signalTyping(session)
  }
  const send = (): void => {
    const text = field.current!.value.trim()
    field.current!.focus()
    if (text === '') return
    chat.send(session, text)
    field.current!.value = ''
    changed()
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    // On touch screens the return key begins a new line, and the button sends.
    // While an input method composes a character, the return key confirms it.
    const sends = event.key === 'Enter' && !event.shiftKey && !event.isComposing
    if (!sends || !hasKeyboard.matches) return
    event.preventDefault()
    send()
  }
  const insert = (emoji: string): void => {
    const { current } = field
    current!.setRangeText(emoji, current!.selectionStart, current!.selectionEnd, 'end')
    current!.focus()
    onInput()
  }
  return (
    <form
      class="composer"
      onSubmit={event => {
        event.preventDefault()
        send()
      }}
    >
      <EmojiPicker onPick={insert} />
      <textarea
        ref={field}
        rows={1}
        aria-label={`Message to ${peer}`}
        placeholder="Write a message"
        dir="auto"
        onInput={onInput}
        onKeyDown={onKeyDown}
      />
      <button type="submit" class="send" disabled={isEmpty.value}>
        <SendIcon />
        <span class="for-screen-readers">Send</span>
      </button>
    </form>
  )
}

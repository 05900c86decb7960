import { useSignal } from '@preact/signals'
import { namesOfAll } from '@ringset/base/input'
import type { SlashCommand } from '@ringset/sdk/client'
import type { ComponentChildren } from 'preact'
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import type { Draft } from '../../model/draft.ts'
import { PageError } from '../../model/explanation.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'
import { mentionOf, nameOf, searchedNames } from '../../model/people/names.ts'
import { endsInCodeBlock } from '../../text/code-blocks.ts'
import { bestMatches, completionAt, groupNameAt, shortcodeAt } from '../../text/completion.ts'
import { Avatar, Name } from '../avatar.tsx'
import { EmojiButton } from '../emoji/emoji-button.tsx'
import { shortcodes } from '../emoji/shortcodes.ts'
import { IconButton } from '../icon-button.tsx'
import { ClockIcon, SendIcon } from '../icons.tsx'
import { hasKeyboard } from '../page-state.ts'
import { useMemberSearch, usePeopleSearch } from '../use-people-search.ts'
import { FormatButtons, takeFormatKey } from './format-buttons.tsx'

const maxCompletions = 6

interface ComposerProps {
  readonly chat: Chat
  /** The name of the recipient. */
  readonly title: string
  readonly draft: Draft
  readonly limitBytes: number
  readonly onSend: () => unknown
  /** Prompts for a time at which to send the draft. */
  readonly onSendLater?: (() => void) | undefined
  /** Whether an existing message is being edited. Such a text is never a command. */
  readonly isEdit?: boolean
  /** The users who can be mentioned. */
  readonly names?: readonly string[] | undefined
  /** The open conversation, which is searched for more members in a large group. */
  readonly open?: OpenConversation
  /** Whether the user may mention all members. */
  readonly offersAll?: boolean
  /** The conversation whose bots offer commands. */
  readonly session?: string
  /** The message being replied to or edited. The field takes the focus when it changes. */
  readonly subject?: object | undefined
  readonly onInput?: () => void
  /** Receives the key events that the composer does not handle. */
  readonly onKeyDown?: (event: KeyboardEvent) => void
  /** Whether files are attached, in which case the text may be empty. */
  readonly hasFiles?: boolean
  /** Whether sending is blocked for now. The text stays in the field. */
  readonly mustWait?: boolean
  /** Shown after the field. */
  readonly tools?: ComponentChildren
  /** Replaces the send button while there is nothing to send. */
  readonly idleAction?: ComponentChildren
  /** Shown above the field. */
  readonly children?: ComponentChildren
}

export function Composer(props: ComposerProps) {
  const { title, draft, limitBytes, subject } = props
  const field = useField(draft, subject)
  const tooLongId = useId()
  const insert = (text: string, start = field.current!.selectionStart): void => {
    field.current!.setRangeText(text, start, field.current!.selectionEnd, 'end')
    field.current!.focus()
    onInput()
  }
  const completion = useCompletion(props, insert)
  const onInput = (): void => {
    draft.text = field.current!.value
    completion.moveCaret(field.current!.selectionEnd)
    props.onInput?.()
  }
  const submit = useCommandCheck(props)
  const isTooLong = draft.sizeBytes.value > limitBytes
  const isEmpty = (): boolean => draft.message.value === '' && !props.hasFiles
  const send = (event: Event): void => {
    event.preventDefault()
    if (!isEmpty() && !props.mustWait && draft.sizeBytes.value <= limitBytes) submit(props.onSend)
    field.current!.value = draft.text
    field.current!.focus()
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    if (completion.takeKey(event) || takeFormatKey(event)) event.preventDefault()
    else if (sendsOn(event, field.current!)) send(event)
    else props.onKeyDown?.(event)
  }
  return (
    <form class="composer" onSubmit={send}>
      {completion.list}
      {props.children}
      <TooLong id={tooLongId} sizeBytes={draft.sizeBytes.value} limitBytes={limitBytes} />
      {(hasKeyboard.matches || draft.text !== '') && <FormatButtons field={field} />}
      <EmojiButton store={props.chat.drafts} onPick={insert} />
      <textarea
        ref={field}
        rows={1}
        aria-label={t.composer.label(title)}
        aria-invalid={isTooLong}
        aria-describedby={tooLongId}
        {...completion.attributes}
        placeholder={t.composer.placeholder}
        autocomplete="off"
        dir="auto"
        onInput={onInput}
        onKeyDown={onKeyDown}
        onClick={completion.close}
        onBlur={completion.close}
      />
      {props.onSendLater && !props.isEdit && !isEmpty() && !isTooLong && (
        <IconButton
          icon={ClockIcon}
          label={t.later.send}
          onClick={() => submit(props.onSendLater!)}
        />
      )}
      {props.tools}
      {(isEmpty() && props.idleAction) || (
        <SendButton isDisabled={isEmpty() || isTooLong || !!props.mustWait} />
      )}
    </form>
  )
}

/** Returns a function that calls its argument, unless the draft is a command or looks like one. */
function useCommandCheck(props: ComposerProps): (send: () => unknown) => void {
  const isRunning = useRef(false)
  const run = async (send: () => unknown): Promise<void> => {
    const { runCommand } = await import('../later/run-command.tsx').catch(() => {
      throw new PageError(t.common.notLoaded)
    })
    await runCommand(props, send)
  }
  return async send => {
    if (props.isEdit || !/^\s*\/\p{L}/u.test(props.draft.message.peek())) return void send()
    if (isRunning.current) return
    isRunning.current = true
    await props.chat.notices.attempt(() => run(send))
    isRunning.current = false
  }
}

/** Whether a key sends the message. Enter adds a line on touch screens and in code blocks. */
function sendsOn(event: KeyboardEvent, { value, selectionStart }: HTMLTextAreaElement): boolean {
  if (event.key !== 'Enter' || event.shiftKey || !hasKeyboard.matches) return false
  return event.ctrlKey || event.metaKey || !endsInCodeBlock(value.slice(0, selectionStart))
}

function SendButton({ isDisabled }: { readonly isDisabled: boolean }) {
  return (
    <button type="submit" class="send" disabled={isDisabled}>
      <SendIcon />
      <span class="for-screen-readers">{t.composer.send}</span>
    </button>
  )
}

/** Keeps the field's text and height in sync with the draft. */
function useField(draft: Draft, subject: object | undefined) {
  const field = useRef<HTMLTextAreaElement>(null)
  useLayoutEffect(() => {
    const { current } = field
    // Assign only if the text differs, because assigning interrupts IME composition.
    if (current!.value !== draft.text) current!.value = draft.text
    current!.style.height = 'auto'
    current!.style.height = `${current!.scrollHeight}px`
  })
  useLayoutEffect(() => {
    // A composer that appears later, such as after a join, must not steal focus from another field.
    const isWriting = document.activeElement?.matches('input:not(:placeholder-shown)')
    if (subject || (hasKeyboard.matches && !isWriting)) field.current!.focus()
  }, [subject])
  return field
}

function TooLong({
  id,
  sizeBytes,
  limitBytes
}: {
  id: string
  sizeBytes: number
  limitBytes: number
}) {
  const isTooLong = sizeBytes > limitBytes
  return (
    <p class="too-long" id={id}>
      <span role="alert">{isTooLong && t.composer.tooLong}</span>
      {isTooLong && <span class="size">{t.composer.size(sizeBytes, limitBytes)}</span>}
    </p>
  )
}

/** An autocomplete suggestion: the text to insert, and its user or bot. */
interface Choice {
  readonly text: string
  /** The uid of the suggested user or bot. Empty for other suggestions. */
  readonly uid: string
  /** Absent for users. */
  readonly description?: string
}

/**
 * The commands that begin with the typed text. They are loaded when the text starts with a slash.
 */
function useCommands({ chat, session, draft }: ComposerProps, typed: string): Choice[] {
  const [commands, setCommands] = useState<SlashCommand[]>([])
  const isWanted = draft.text[0] === '/'
  useLayoutEffect(() => {
    if (!isWanted || !session) return
    // Ignore a failure, because a command can still be typed without the list.
    import('../bots/commands.ts')
      .then(({ commandsOf }) => commandsOf(chat, session))
      .then(setCommands, () => {})
  }, [isWanted])
  return [...commands, { name: 'remind', bot: '', description: t.later.remindHint }]
    .map(({ name, bot, description }) => ({ text: `/${name}`, uid: bot, description }))
    .filter(({ text }) => typed !== '' && text !== typed && text.startsWith(typed))
}

function choicesOfAll(typed: string): Choice[] {
  const name = namesOfAll.find(name => name.startsWith(typed.toLowerCase()))
  return name ? [{ uid: '', text: `@${name}`, description: t.composer.notifiesAll }] : []
}

/** Suggests emoji after a colon, and groups after a `#`. */
function useSigns({ chat, draft }: ComposerProps, caret: number) {
  const emoji = shortcodeAt(draft.text, caret)
  const group = groupNameAt(draft.text, caret)
  useEffect(() => group && chat.groups.find(group.typed), [group?.typed])
  if (emoji) {
    const names = [...shortcodes().keys()].sort((a, b) => a.length - b.length)
    const choices = bestMatches(names, name => [name, name.replaceAll('_', ' ')], emoji.typed).map(
      name => ({ text: shortcodes().get(name)!, uid: '', description: `:${name}:` })
    )
    return { start: emoji.start, label: t.composer.emoji, choices }
  }
  if (!group) return undefined
  const choices = chat.groups.matching(group.typed).map(({ name, title }) => ({
    text: `#${name}`,
    uid: '',
    description: title === name ? '' : title
  }))
  // If the name is already complete, Enter sends the message.
  const isComplete = choices[0]?.text === `#${group.typed}`
  return { start: group.start, label: t.composer.groups, choices: isComplete ? [] : choices }
}

/** Non-members from the directory who match a partly typed mention. */
function useOutsiders({ chat, open, names }: ComposerProps, typed: string): Choice[] {
  const isSought =
    names !== undefined &&
    !open?.lacksMembers.value &&
    /^\S+$/.test(typed) &&
    !namesOfAll.includes(typed)
  const found = usePeopleSearch(chat, isSought ? typed : '')
  const outside = isSought ? found.filter(uid => !names.includes(uid)) : []
  return bestMatches(outside, searchedNames, typed).map(uid => ({
    uid,
    text: `@${mentionOf(uid)}`,
    description: `${nameOf(uid)} · ${t.composer.outside}`
  }))
}

function ChoiceLabel({ text, uid, description }: Choice) {
  if (description === undefined) return <Name uid={uid} />
  return (
    <span class="person-text">
      {text} <span class="hint">{description}</span>
    </span>
  )
}

/**
 * Autocompletes names, groups, emoji and commands after their trigger characters. The focus remains
 * in the field.
 */
function useCompletion(props: ComposerProps, insert: (text: string, start: number) => void) {
  const { chat, names = [] } = props
  const { text } = props.draft
  /** The caret position after the last input; 0 while the list is closed. */
  const caret = useSignal(0)
  const selected = useSignal(0)
  const typing = completionAt(text, caret.value)
  useMemberSearch(chat, props.open, typing?.typed ?? '')
  const matches = typing ? bestMatches(names, searchedNames, typing.typed) : []
  const outsiders = useOutsiders(props, typing && matches.length === 0 ? typing.typed : '')
  const commands = useCommands(props, text.slice(0, caret.value))
  const signs = useSigns(props, caret.value)
  const shown: Choice[] = signs
    ? signs.choices.slice(0, maxCompletions)
    : typing
      ? [
          ...matches.slice(0, maxCompletions).map(uid => ({ uid, text: `@${mentionOf(uid)}` })),
          ...outsiders.slice(0, maxCompletions),
          ...(props.offersAll ? choicesOfAll(typing.typed) : [])
        ]
      : commands.slice(0, maxCompletions)
  const index = Math.min(selected.value, shown.length - 1)
  const moveCaret = (position: number): void => {
    caret.value = position
    selected.value = 0
  }
  const close = (): void => moveCaret(0)
  const choose = (choice: Choice): void => {
    insert(`${choice.text} `, (signs ?? typing)?.start ?? 0)
    close()
  }
  const takeKey = ({ key, shiftKey }: KeyboardEvent): boolean => {
    if (/^(ArrowLeft|ArrowRight|Home|End)$/.test(key)) close()
    if (shown.length === 0 || shiftKey) return false
    const step = { ArrowUp: shown.length - 1, ArrowDown: shown.length + 1 }[key]
    if (step !== undefined) selected.value = (index + step) % shown.length
    else if (key === 'Enter' || key === 'Tab') choose(shown[index]!)
    else if (key === 'Escape') close()
    else return false
    return true
  }
  const list = shown.length > 0 && (
    <div
      class="completions"
      id="completions"
      role="listbox"
      aria-label={signs?.label ?? (typing ? t.group.members : t.composer.commands)}
    >
      {shown.map((choice, at) => (
        <button
          type="button"
          key={choice.uid + choice.text + choice.description}
          class="person"
          id={`completion-${at}`}
          role="option"
          aria-selected={at === index}
          tabIndex={-1}
          onMouseDown={event => event.preventDefault()}
          onClick={() => choose(choice)}
        >
          {choice.uid ? (
            <Avatar name={choice.uid} />
          ) : (
            !signs && <Avatar name={choice.text[0]!} kind="group" />
          )}
          <ChoiceLabel {...choice} />
        </button>
      ))}
    </div>
  )
  const attributes = list && {
    'aria-autocomplete': 'list' as const,
    'aria-controls': 'completions',
    'aria-activedescendant': `completion-${index}`
  }
  return { list, attributes, moveCaret, close, takeKey }
}

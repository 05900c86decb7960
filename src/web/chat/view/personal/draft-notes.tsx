import { namesOfAll } from '@ringset/base/input'
import { Files, type MessageItem } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { personalTexts } from '../../language/personal-texts.ts'
import type { Chat } from '../../model/chat.ts'
import type { OpenConversation, Unreached } from '../../model/open-conversation.ts'
import { isGuest, mentionOf, nameOf } from '../../model/people/names.ts'
import { refusalOf } from '../../model/unsent/outbox.ts'
import { clockText } from '../../text/call-text.ts'
import { isolated, namesText } from '../../text/event-text.ts'
import { copyText } from '../clipboard.ts'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { IconButton } from '../icon-button.tsx'
import { ClockIcon, CloseIcon } from '../icons.tsx'
import './personal.css'

const blockerOf = ({ live, broadcast }: ConversationProps['open']) =>
  live.root && !broadcast.value ? 'inThread' : 'forbidden'

/** Notes about the side effects of sending the draft. */
export function DraftNotes({ chat, open }: ConversationProps) {
  const texts = personalTexts()
  const { live, broadcast, draft } = open
  const isEdit = open.subject.value?.action === 'edit'
  const [name] = isEdit ? [] : open.namesOfAllIn(draft.text)
  const note = name
    ? texts.all[open.mayAlert ? 'allowed' : blockerOf(open)](`@${name}`)
    : open.editAddsMention && texts.editNotifiesNoOne
  return (
    <>
      <UnreachedNote chat={chat} open={open} />
      {live.root && live.group && !isEdit && (
        <label class="subject broadcast">
          <input
            type="checkbox"
            checked={broadcast.value}
            onChange={event => {
              broadcast.value = event.currentTarget.checked
            }}
          />
          {texts.broadcast}
        </label>
      )}
      {note && (
        <p class="subject draft-note" role="status">
          {note}
        </p>
      )}
    </>
  )
}

/**
 * Lists the mentioned people whom the last message did not notify, and offers to add those outside
 * the group.
 */
function UnreachedNote({ chat, open }: ConversationProps) {
  const texts = personalTexts()
  const unreached = open.unreached.value
  if (!unreached) return null
  const { names, outsiders, isOfEdit } = unreached
  const ofAll = names.find(name => namesOfAll.includes(name))
  const reason = isOfEdit
    ? texts.editNotifiesNoOne
    : ofAll && texts.all[blockerOf(open)](`@${ofAll}`)
  const mayAdd =
    !isGuest() && (open.isAdmin.value || open.snapshot.value.group?.adding === 'members')
  const people = namesText(outsiders.map(uid => isolated(nameOf(uid))))
  const close = (): void => {
    open.unreached.value = undefined
  }
  const add = async (): Promise<void> => {
    close()
    const isDone = await chat.notices.attempt(() => addAndNotify(chat, open, unreached))
    if (!isDone) open.unreached.value ??= unreached
  }
  return (
    <div class="subject unreached">
      <p role="status">
        {t.notNotified(`@${names.join(', @')}`)}
        {reason && ` · ${reason}`}
        {outsiders.length > 0 && ` · ${texts.outside(people, outsiders.length)}`}
        {outsiders.length > 0 &&
          ` ${mayAdd ? texts.notifies[wayToNotify(open, unreached)] : texts.adminAdds}`}
      </p>
      {outsiders.length > 0 && mayAdd && (
        <button type="button" class="text-button" onClick={add}>
          {texts.addOutsiders}
        </button>
      )}
      <IconButton icon={CloseIcon} label={t.common.close} onClick={close} />
    </div>
  )
}

/** Finds the sent message, unless it has since been deleted or edited. */
function itemOf({ snapshot }: OpenConversation, { text }: Unreached): MessageItem | undefined {
  return snapshot.value.items.findLast(
    (item): item is MessageItem => item.kind === 'message' && item.own && item.text === text
  )
}

function wayToNotify(open: OpenConversation, unreached: Unreached) {
  const isSlow = !open.isAdmin.value && (open.snapshot.value.group?.slowMode ?? 'off') !== 'off'
  return isSlow ? 'direct' : itemOf(open, unreached) ? 'repeat' : 'mention'
}

/**
 * Adds the mentioned non-members, and resends the message mentioning only them. The original does
 * not notify people who join later, and they may not even be able to read it.
 */
async function addAndNotify(
  { client }: Chat,
  open: OpenConversation,
  unreached: Unreached
): Promise<void> {
  const { live } = open
  const { outsiders } = unreached
  const item = itemOf(open, unreached)
  const isDirect = wayToNotify(open, unreached) === 'direct'
  const text = item?.text ?? outsiders.map(uid => `@${mentionOf(uid)}`).join(' ')
  await live.group!.add(outsiders)
  if (isDirect) {
    await Promise.all(outsiders.map(to => client.send({ to }, `#${live.group!.name}\n${text}`)))
    return
  }
  const { files: attached } = item?.content ?? {}
  const files = attached && (await new Files(client).copy(live.session, attached, live.session))
  const content = { text, files, mentions: [...outsiders], thread: live.root }
  open.outbox.shared.add({ kind: 'message', session: live.session, content })
}

/** Shows the slow mode interval, or the time until the user may send again. */
export function SlowModeNote({
  pause,
  waitMs
}: {
  readonly pause: string
  readonly waitMs: number
}) {
  const texts = personalTexts()
  return (
    <p class="subject draft-note" role="timer">
      <ClockIcon />
      {waitMs > 0
        ? texts.slowWait(clockText(Math.ceil(waitMs / 1_000) * 1_000))
        : texts.slowMode(pause)}
    </p>
  )
}

/** Shows the draft of a conversation in which the user cannot currently write. */
export function KeptDraft({ chat, open }: ConversationProps) {
  const { draft, key } = open
  const files = chat.uploads.attachedTo(key)
  const waiting = chat.outbox.heldIn(key)
  const texts = waiting.map(one =>
    one.kind === 'message' ? one.content.text : one.error ? refusalOf(one) : ''
  )
  const text = [...texts, draft.text].join('\n').trim()
  const uploads = [...files, ...waiting.flatMap(message => message.uploads)]
  const remove = (): void => {
    for (const message of waiting) chat.uploads.withdraw(message)
    for (const upload of files) chat.uploads.remove(upload)
    draft.text = ''
    open.endSubject()
  }
  if (text === '' && uploads.length === 0) return null
  return (
    <div class="obstacle kept-draft">
      <p dir="auto">
        <b>{t.list.draft}:</b>{' '}
        {[text, ...uploads.map(({ file }) => file.name)].filter(Boolean).join(' · ')}
      </p>
      {text !== '' && (
        <button type="button" class="text-button" onClick={() => copyText(chat.notices, text)}>
          {t.messageMenu.copy}
        </button>
      )}
      <button type="button" class="text-button" onClick={remove}>
        {t.common.delete}
      </button>
    </div>
  )
}

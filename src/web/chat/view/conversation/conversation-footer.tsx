import type { MessageItem } from '@ringset/sdk/client'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { explanation } from '../../model/explanation.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'
import { hasFeature, isGuest, labelOf, profileOf } from '../../model/people/names.ts'
import { Attach } from '../files/attach.tsx'
import { untilText } from '../format.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon, EditIcon, MicrophoneIcon, ReplyIcon } from '../icons.tsx'
import { lazy, lazyDialog } from '../lazy.tsx'
import { isChangeable } from '../message/message-menu.tsx'
import { placeholderOf, previewOf } from '../message/message-text.tsx'
import { OtherRefusedChanges } from '../message/unsent-changes.tsx'
import { confirmAction, showOverlay } from '../overlays/overlay.tsx'
import { Composer } from './composer.tsx'
import { blockItem } from './conversation-menu.tsx'
import type { ConversationProps } from './conversation-props.ts'
import { type Obstacle, ObstacleNote } from './obstacle-note.tsx'
import { useSlowMode } from './use-slow-mode.ts'

const UploadList = lazy(async () => (await import('../files/upload-list.tsx')).UploadList)
const DraftNotes = lazy(
  async () => (await import('../personal/draft-notes.tsx')).DraftNotes,
  () => null
)
const KeptDraft = lazy(
  async () => (await import('../personal/draft-notes.tsx')).KeptDraft,
  () => null
)
const SlowModeNote = lazy(
  async () => (await import('../personal/draft-notes.tsx')).SlowModeNote,
  () => null
)
const SendLaterDialog = lazyDialog(
  async () => (await import('../later/later-dialogs.tsx')).SendLaterDialog
)
const Recorder = lazy(async () => (await import('../files/recorder.tsx')).Recorder)
const OutsiderNote = lazy(async () => (await import('./outsider-note.tsx')).OutsiderNote)
/** A page served over plain HTTP cannot access the microphone. */
const canRecord = 'MediaRecorder' in window && 'mediaDevices' in navigator

/** The longest delay that `setTimeout` supports. */
const maxDelayMs = 2 ** 31 - 1

export function ConversationFooter(props: ConversationProps) {
  return (
    <>
      <OtherRefusedChanges {...props} />
      <ComposerOrObstacle {...props} />
    </>
  )
}

/** The composer, or the reason why the user cannot write. */
function ComposerOrObstacle({ chat, open }: ConversationProps) {
  const { group } = open.snapshot.value
  const mutedUntilMs = group?.mutedUntilMs ?? 0
  const [, setRenderedAtMs] = useState(0)
  useEffect(() => {
    const delayMs = mutedUntilMs - Date.now() + 100
    if (delayMs < 0 || delayMs > maxDelayMs) return
    const timer = setTimeout(() => setRenderedAtMs(Date.now()), delayMs)
    return () => clearTimeout(timer)
  }, [mutedUntilMs])
  const isOutsider = group && (group.dissolved || group.state !== 'member')
  const obstacle = open.live.group ? groupObstacle(chat, open) : userObstacle(chat, open)
  if (!isOutsider && !obstacle) return <Writing chat={chat} open={open} />
  return (
    <>
      {chat.drafts.marks.value.has(open.key) && <KeptDraft chat={chat} open={open} />}
      {isOutsider ? (
        <OutsiderNote chat={chat} open={open} group={group} />
      ) : (
        <ObstacleNote chat={chat} {...obstacle!} />
      )}
    </>
  )
}

function userObstacle(chat: Chat, open: OpenConversation): Obstacle | undefined {
  const { live, snapshot } = open
  const peer = open.peer!
  if (profileOf(peer)?.state === 'deactivated') return { text: t.errors.USER_DEACTIVATED }
  const { run } = blockItem(chat, peer)
  if (chat.contacts.blocked.value.has(peer)) {
    return {
      text: t.conversation.blocked(labelOf(peer)),
      actions: { [t.conversationMenu.unblock]: run }
    }
  }
  if (!snapshot.value.isRequest) return undefined
  const actions = { [t.conversation.accept]: () => live.accept(), [t.conversationMenu.block]: run }
  return { text: t.conversation.request(labelOf(peer)), actions }
}

/** A former member who keeps nothing gets only this event: no details, and no entry in the list. */
function endsWithOwnExit(open: OpenConversation, uid: string): boolean {
  const { items, hasNewer } = open.snapshot.value
  const last = items.at(-1)
  if (hasNewer || last?.kind !== 'event') return false
  const { action, from, uids } = last.event
  return action === 'leave' ? from === uid : action === 'remove' && uids.includes(uid)
}

function groupObstacle(chat: Chat, open: OpenConversation): Obstacle | undefined {
  const { group, error } = open.snapshot.value
  // A guest gets no details of a former group, so only the list knows that the user has left.
  const listed = chat.conversations.of(open.live.session)?.group?.state
  if (isGuest() && (listed === 'left' || listed === 'removed')) return { text: t.errors.NOT_MEMBER }
  if (!group) {
    if (endsWithOwnExit(open, chat.uid)) return { text: t.errors.NOT_MEMBER }
    // The user can write while offline, as in other conversations.
    if (error?.code === 'GROUP_NOT_FOUND') return { text: explanation(error) }
    const isRefused = error?.code === 'NOT_MEMBER' || error?.code === 'GROUP_CLOSED'
    return isRefused ? { text: t.errors.GROUP_CLOSED } : undefined
  }
  const texts = t.groupObstacles
  if (group.status === 'archived') return { text: t.errors.GROUP_ARCHIVED }
  if (group.mutedUntilMs > Date.now()) return { text: texts.muted(untilText(group.mutedUntilMs)) }
  return open.mayWrite ? undefined : { text: texts.adminsOnly }
}

function Writing({ chat, open }: ConversationProps) {
  const { live, draft } = open
  const { group, members, waitsForSet } = open.snapshot.value
  const subject = open.subject.value
  const names = useMemo(
    () => members?.map(({ uid }) => uid).filter(uid => uid !== chat.uid),
    [members]
  )
  const { uploads, notices } = chat
  const waitMs = useSlowMode({ chat, open })
  const [isRecording, setRecording] = useState(false)
  const takesFiles = hasFeature('files') && subject?.action !== 'edit'
  const hasUploads = uploads.attachedTo(open.key).length + chat.outbox.heldIn(open.key).length > 0
  const attach = (files: File[]) => notices.attempt(() => uploads.attach(open.key, files))
  if (isRecording) return <Recorder chat={chat} open={open} onEnd={() => setRecording(false)} />
  return (
    <Composer
      hasFiles={open.hasFiles}
      mustWait={!!waitMs}
      tools={takesFiles && <Attach onFiles={attach} />}
      idleAction={
        takesFiles && canRecord && !waitMs && <RecordButton onClick={() => setRecording(true)} />
      }
      chat={chat}
      title={live.root ? t.composer.threadOf(open.title.value) : open.title.value}
      draft={draft}
      limitBytes={chat.bodyLimitBytes.value}
      names={names}
      open={open}
      offersAll={!!live.group && open.mayAlert && subject?.action !== 'edit'}
      session={live.session}
      subject={subject}
      isEdit={subject?.action === 'edit'}
      onSend={() => open.sendDraft()}
      onSendLater={() => showOverlay(<SendLaterDialog chat={chat} open={open} />)}
      onInput={() => live.setTyping(subject?.action !== 'edit' && draft.message.value !== '')}
      onKeyDown={event => onComposerKey(event, { chat, open })}
    >
      {waitsForSet && (
        <p class="subject" role="status">
          {t.composer.waitsForSet}
        </p>
      )}
      {waitMs !== undefined && (
        <SlowModeNote pause={t.groupChoices.slowMode.values[group!.slowMode]} waitMs={waitMs} />
      )}
      <Subject chat={chat} open={open} />
      {!!(live.root || open.unreached.value || (live.group && draft.text.includes('@'))) && (
        <DraftNotes chat={chat} open={open} />
      )}
      {hasUploads && <UploadList uploads={uploads} open={open} />}
    </Composer>
  )
}

/** Escape cancels a reply or an edit, and the up arrow in an empty field edits the last message. */
function onComposerKey(event: KeyboardEvent, { chat, open }: ConversationProps): void {
  const { draft } = open
  const subject = open.subject.peek()
  if (event.key === 'Escape' && subject) {
    event.preventDefault()
    // Confirm before discarding changes, because Escape also closes lists and threads.
    const isChanged = subject.action === 'edit' && draft.text !== subject.item.text
    if (isChanged) confirmAction(t.composer.discardQuestion, () => open.endSubject())
    else open.endSubject()
  }
  if (event.key !== 'ArrowUp' || draft.text !== '' || subject) return
  const newest = open.snapshot
    .peek()
    .items.findLast((item): item is MessageItem => item.kind === 'message' && item.own)
  if (!newest || placeholderOf(newest)) return
  if (!(newest.msgid ? isChangeable(chat, newest) : open.isInOutbox(newest))) return
  event.preventDefault()
  open.beginEdit(newest)
}

function RecordButton({ onClick }: { readonly onClick: () => void }) {
  // Ignore the second click of a double click: this button replaces the send button, and must not
  // start a recording by accident.
  const begin = ({ detail }: MouseEvent) => detail < 2 && onClick()
  return <IconButton icon={MicrophoneIcon} label={t.files.record} onClick={begin} />
}

/** Shows the message being replied to or edited. */
function Subject({ chat, open }: ConversationProps) {
  const subject = open.subject.value
  if (!subject) return null
  return (
    <div class="subject">
      {subject.action === 'edit' ? <EditIcon /> : <ReplyIcon />}
      <p>
        <b>
          {subject.action === 'edit'
            ? t.composer.editing
            : t.composer.replying(labelOf(subject.item.from))}
        </b>
        <span dir="auto">{previewOf(chat.messages.current(open.live.session, subject.item))}</span>
      </p>
      <IconButton icon={CloseIcon} label={t.common.cancel} onClick={() => open.endSubject()} />
    </div>
  )
}

import { useMemo, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { explanation } from '../../model/explanation.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'
import { labelOf, nameOf } from '../../model/people/names.ts'
import type { MessageRow } from '../../model/rows.ts'
import { namesText } from '../../text/event-text.ts'
import { Avatar, Name } from '../avatar.tsx'
import type { ItemProps } from '../conversation/conversation-props.ts'
import { Attachments, Thumbnail } from '../files/attachments.tsx'
import { timeText } from '../format.ts'
import { IconButton } from '../icon-button.tsx'
import { ForwardIcon, MessageIcon, MoreIcon, PinIcon, SmileIcon } from '../icons.tsx'
import { lazy } from '../lazy.tsx'
import { ProfileButton } from '../overlays/profile-button.tsx'
import { hasKeyboard, layout } from '../page-state.ts'
import { DeliveryIcon } from './delivery-icon.tsx'
import {
  openThread,
  showItem,
  showMessageMenu,
  showReactions,
  toggleReaction
} from './message-menu.tsx'
import { MessageText, placeholderOf, previewOf } from './message-text.tsx'
import { UnsentChanges } from './unsent-changes.tsx'

const parts = () => import('../personal/message-parts.tsx')
const ThreadLine = lazy(async () => (await parts()).ThreadLine)
const PreviewCard = lazy(
  async () => (await parts()).PreviewCard,
  () => null
)

interface MessageProps {
  readonly row: MessageRow
  readonly chat: Chat
  /** Undefined in a room. */
  readonly open: OpenConversation | undefined
  /** The user's newest message also shows its delivery state as text. */
  readonly isNewestOwn: boolean
  /** Whether this is the newest message. Tab reaches its menu, and arrow keys reach the others. */
  readonly isNewest: boolean
}

/**
 * Re-renders a message only if it has changed: a conversation may show a thousand messages, and
 * updates several times per new message.
 */
export function Message(props: MessageProps) {
  const { row, open, isNewestOwn, isNewest } = props
  return useMemo(
    () => <Item {...props} />,
    [
      row.item,
      row.state,
      row.startsSeries,
      row.endsSeries,
      row.marksState,
      open,
      isNewestOwn,
      isNewest
    ]
  )
}

function Item({ row, chat, open, isNewestOwn, isNewest }: MessageProps) {
  const { item, startsSeries, endsSeries, marksState, state } = row
  const { own, from } = item
  const hasSender = !own && open?.peer === undefined
  const isHidden = hasSender && chat.contacts.blocked.value.has(from)
  const placeholder = isHidden ? t.message.fromBlocked : placeholderOf(item)
  const showMenu = (event: MouseEvent): void => {
    if (!isHidden) showMessageMenu(event, chat, open, item)
  }
  const [isHovered, setHovered] = useState(false)
  const classes = [
    'message',
    own ? `own ${state}` : 'other',
    hasSender && 'with-sender',
    startsSeries && 'starts',
    endsSeries && 'ends'
  ]
  return (
    <li
      class={classes.filter(Boolean).join(' ')}
      data-msgid={item.msgid}
      onPointerEnter={({ pointerType }) => setHovered(pointerType === 'mouse')}
      onPointerLeave={() => setHovered(false)}
    >
      {layout.value === 'compact' && <time class="line-time">{timeText(item.atMs)}</time>}
      {(hasSender || layout.value !== 'bubbles') && startsSeries ? (
        <Sender uid={from} atMs={item.atMs} />
      ) : (
        <span class="for-screen-readers">{own ? t.common.you : nameOf(from)}: </span>
      )}
      <div class="bubble-line">
        <div class="bubble" dir="auto" title={timeText(item.atMs)} {...menuGestures(showMenu)}>
          {placeholder ? (
            <em class="placeholder">{placeholder}</em>
          ) : (
            <Body chat={chat} open={open} item={item} />
          )}
          {marksState && !endsSeries && state !== 'failed' && <DeliveryIcon state={state} />}
        </div>
        <div class="message-tools">
          {isHovered && open && !placeholder && (
            <QuickActions chat={chat} open={open} item={item} />
          )}
          <button
            type="button"
            class="icon-button message-actions"
            aria-label={t.message.actions(
              own ? undefined : nameOf(from),
              placeholder ?? previewOf(item).slice(0, 60)
            )}
            aria-haspopup="menu"
            tabIndex={isNewest ? 0 : -1}
            onClick={showMenu}
            onKeyDown={moveFocus}
          >
            <MoreIcon />
          </button>
        </div>
      </div>
      {open && !placeholder && item.reactions.length > 0 && (
        <Reactions chat={chat} open={open} item={item} />
      )}
      {open && !open.live.root && !!(item.thread || item.replies?.count) && (
        <ThreadLine chat={chat} open={open} item={item} />
      )}
      {open && <UnsentChanges chat={chat} open={open} item={item} />}
      {open && state === 'failed' ? (
        <Failure open={open} item={item} />
      ) : (
        <Meta
          row={row}
          open={open}
          isNewestOwn={isNewestOwn}
          hasTime={endsSeries && !hasSender && layout.value === 'bubbles'}
        />
      )}
    </li>
  )
}

export function Sender({ uid, atMs }: { readonly uid: string; readonly atMs?: number }) {
  return (
    <p class="sender">
      <ProfileButton uid={uid} isSkipped>
        <Avatar name={uid} />
        <Name uid={uid} isBrief />
      </ProfileButton>
      {atMs !== undefined && <time>{timeText(atMs)}</time>}
    </p>
  )
}

/** Shown only on the hovered message. The menu offers the same actions for keyboard and touch. */
function QuickActions({ chat, open, item }: ItemProps) {
  if (item.msgid === undefined || !open.isActive.value) return null
  return (
    <>
      <IconButton
        icon={ThumbsUp}
        label={t.messageMenu.reactWith('👍')}
        onClick={() => chat.notices.attempt(() => toggleReaction(open, item, '👍'))}
      />
      <IconButton
        icon={SmileIcon}
        label={t.messageMenu.moreReactions}
        onClick={() => showReactions(chat, open, item)}
      />
      {open.mayWrite && !open.live.root && (
        <IconButton
          icon={MessageIcon}
          label={t.messageMenu.replyInThread}
          onClick={() => openThread(chat, open, item)}
        />
      )}
    </>
  )
}

const ThumbsUp = () => (
  <span class="emoji" aria-hidden="true">
    👍
  </span>
)

/**
 * Opens the menu on right-click or tap. Links and selected text keep the browser's own behaviour.
 */
function menuGestures(showMenu: (event: MouseEvent) => void) {
  const onGesture = (event: MouseEvent): void => {
    const controls = hasKeyboard.matches ? 'a, button:not(.frame *, .mention)' : 'a, button, input'
    const isControl = (event.target as Element).closest(controls) !== null
    if (!isControl && getSelection()!.isCollapsed) showMenu(event)
  }
  return hasKeyboard.matches ? { onContextMenu: onGesture } : { onClick: onGesture }
}

function moveFocus(event: KeyboardEvent): void {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key]
  if (step === undefined) return
  event.preventDefault()
  const list = (event.currentTarget as Element).closest('.scroller')!
  const buttons = [...list.querySelectorAll<HTMLElement>('.message-actions')]
  buttons[buttons.indexOf(event.currentTarget as HTMLElement) + step]?.focus()
}

function Body({ chat, open, item }: Omit<ItemProps, 'open'> & Pick<MessageProps, 'open'>) {
  const { forwarded, replyTo, mentions, files } = item.content
  return (
    <>
      {forwarded && (
        <p class="forwarded">
          <ForwardIcon />
          {/* The cluster does not verify the author, so name who claims it. */}
          <span>
            {t.message.forwardedFrom(labelOf(forwarded.from), item.own ? '' : labelOf(item.from))}
          </span>
        </p>
      )}
      {open && replyTo !== undefined && replyTo !== open.live.root && (
        <Replied chat={chat} open={open} item={item} />
      )}
      {open && !!files?.length && (
        <Attachments chat={chat} session={open.live.session} msgid={item.msgid} files={files} />
      )}
      <MessageText
        text={item.text}
        mentions={mentions}
        mentionsAll={item.mentionsAll}
        chat={chat}
      />
      {item.content.preview && <PreviewCard {...item.content} />}
      {item.content.customType === 'ringset.interrupted' && (
        <em class="placeholder">{t.message.interrupted}</em>
      )}
    </>
  )
}

function Replied({ chat, open, item: { replied } }: ItemProps) {
  if (typeof replied !== 'object' || chat.contacts.blocked.value.has(replied.from)) {
    return <p class="replied">{replied ? t.message.originalMissing : '…'}</p>
  }
  const picture = replied.content.files?.find(({ thumbnail }) => thumbnail)
  return (
    <button type="button" class="replied" onClick={() => showItem(chat, open, replied)}>
      <span class="for-screen-readers">{t.message.inReplyTo} </span>
      <b dir="auto">
        {replied.own ? t.common.you : replied.isNotice ? t.common.notice : labelOf(replied.from)}
      </b>
      <span dir="auto">{previewOf(replied)}</span>
      {picture && <Thumbnail chat={chat} session={open.live.session} file={picture} />}
    </button>
  )
}

function Reactions({ chat, open, item }: ItemProps) {
  return (
    <p class="reactions">
      {item.reactions.map(({ emoji, count, own, uids }) => (
        <button
          type="button"
          key={emoji}
          class="chip"
          aria-pressed={own}
          title={namesText(uids.map(labelOf), count)}
          disabled={!open.isActive.value}
          onClick={() => chat.notices.attempt(() => toggleReaction(open, item, emoji))}
        >
          <span class="emoji">{emoji}</span> {count}
        </button>
      ))}
    </p>
  )
}

function Meta({
  row,
  open,
  isNewestOwn,
  hasTime
}: Pick<MessageProps, 'row' | 'open' | 'isNewestOwn'> & { readonly hasTime: boolean }) {
  const { item, endsSeries, state } = row
  const isEdited = item.editedAtMs !== undefined && !item.recalled
  const hasState = endsSeries && item.own && !item.recalled
  if (!hasTime && !hasState && !isEdited && !item.pinned) return null
  // Only one message follows the snapshot. A thread's read cursor is private.
  const hasReaders = isNewestOwn && item.thread?.broadcast !== false
  const receipts = (hasReaders && open?.snapshot.value.receipts) || []
  const readers = receipts.filter(({ msgid }) => msgid >= (item.msgid ?? Number.POSITIVE_INFINITY))
  return (
    <p class="meta">
      {item.pinned && (
        <span title={t.message.pinned}>
          <PinIcon />
          <span class="for-screen-readers">{t.message.pinned}</span>
        </span>
      )}
      {isEdited && (
        <span title={t.message.editedAt(timeText(item.editedAtMs!))}>
          {t.message.edited}
          {hasTime && ' ·'}
        </span>
      )}
      {hasTime && <time>{timeText(item.atMs)}</time>}
      {hasState && <DeliveryIcon state={state} />}
      {hasState && isNewestOwn && (
        <span aria-hidden={readers.length === 0}>
          {t.message.states[state]}
          {readers.length > 0 && ` · ${namesText(readers.map(({ uid }) => nameOf(uid)))}`}
        </span>
      )}
    </p>
  )
}

function Failure({ open, item }: Omit<ItemProps, 'chat'>) {
  const isTooLarge = item.error?.code === 'BODY_TOO_LARGE'
  return (
    <p class="failure">
      {explanation(item.error)}
      <button
        type="button"
        class="text-button"
        onClick={() => (isTooLarge ? open.restore(item) : open.resend(item))}
      >
        {isTooLarge ? t.common.edit : t.message.sendAgain}
      </button>
      <button type="button" class="text-button" onClick={() => open.discard(item)}>
        {t.common.delete}
      </button>
    </p>
  )
}

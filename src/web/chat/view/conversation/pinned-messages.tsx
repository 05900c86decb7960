import { useComputed } from '@preact/signals'
import type { MessageItem } from 'ringset/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'
import { labelOf } from '../../model/people/names.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon, PinIcon } from '../icons.tsx'
import { showItem } from '../message/message-menu.tsx'
import { previewOf } from '../message/message-text.tsx'
import { Dialog, showOverlay, useOverlay } from '../overlays/overlay.tsx'
import './pinned-messages.css'

interface PinnedProps {
  readonly chat: Chat
  readonly open: OpenConversation
}

/** The newest first. */
function pinnedOf({ chat, open }: PinnedProps): MessageItem[] {
  const blocked = chat.contacts.blocked.value
  return open.snapshot.value.pinned.filter(({ from }) => !blocked.has(from)).reverse()
}

/** The newest pinned message, above the others. */
export function PinnedMessages(props: PinnedProps) {
  const pinned = useComputed(() => pinnedOf(props)).value
  const [newest] = pinned
  if (!newest) return null
  return (
    <section class="pinned" aria-label={t.conversation.pinned}>
      <button
        type="button"
        class="pinned-text"
        onClick={() => showItem(props.chat, props.open, newest)}
      >
        <PinIcon />
        <span dir="auto">{previewOf(newest)}</span>
      </button>
      {pinned.length > 1 && (
        <button
          type="button"
          class="text-button"
          onClick={() => showOverlay(<PinnedDialog {...props} />)}
        >
          {t.conversation.allPinned(pinned.length)}
        </button>
      )}
    </section>
  )
}

function PinnedDialog(props: PinnedProps) {
  const { chat, open } = props
  const { notices, close } = useOverlay()
  const show = (item: MessageItem): void => {
    close()
    showItem(chat, open, item)
  }
  return (
    <Dialog title={t.conversation.pinned}>
      <ul class="pinned-list">
        {pinnedOf(props).map(item => (
          <li key={item.key}>
            <button type="button" class="replied" onClick={() => show(item)}>
              <b dir="auto">{item.isNotice ? t.common.notice : labelOf(item.from)}</b>
              <span dir="auto">{previewOf(item)}</span>
            </button>
            {open.mayPin.value && (
              <IconButton
                icon={CloseIcon}
                label={t.messageMenu.unpin}
                onClick={() =>
                  notices.attempt(() =>
                    open.amend(options => open.live.unpin(item.msgid!, options))
                  )
                }
              />
            )}
          </li>
        ))}
      </ul>
    </Dialog>
  )
}

import { useComputed } from '@preact/signals'
import type { MessageItem } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { labelOf } from '../../model/people/names.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon, PinIcon } from '../icons.tsx'
import { showItem } from '../message/message-menu.tsx'
import { previewOf } from '../message/message-text.tsx'
import { Dialog, showOverlay, useOverlay } from '../overlays/overlay.tsx'
import type { ConversationProps } from './conversation-props.ts'
import './pinned-messages.css'

/** Returns the pinned messages, newest first. */
function pinnedOf({ chat, open }: ConversationProps): MessageItem[] {
  const blocked = chat.contacts.blocked.value
  return open.snapshot.value.pinned.filter(({ from }) => !blocked.has(from)).reverse()
}

/** Shows the newest pinned message above the message list. */
export function PinnedMessages(props: ConversationProps) {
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

function PinnedDialog(props: ConversationProps) {
  const { chat, open } = props
  const { close } = useOverlay()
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
                  open.outbox.change({
                    kind: 'unpin',
                    session: open.live.session,
                    msgid: item.msgid!
                  })
                }
              />
            )}
          </li>
        ))}
      </ul>
    </Dialog>
  )
}

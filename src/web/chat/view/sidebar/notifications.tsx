import { signal, useSignalEffect } from '@preact/signals'
import type { Chat } from '../../model/chat.ts'
import { BellIcon } from '../icons.tsx'
import { addressOf, isAttentive } from '../page-state.ts'

/** Browsers refuse notifications of plain HTTP pages. Phones show those of installed pages only. */
const isSupported =
  isSecureContext && 'Notification' in window && matchMedia('(hover: hover)').matches
const permission = signal(isSupported ? Notification.permission : 'denied')

/** Asks for the permission to show new messages while the page is in the background. */
export function NotificationButton({ chat }: { readonly chat: Chat }) {
  useSignalEffect(() => {
    if (permission.value !== 'granted') return
    return chat.client.on('notify', ({ from, text }) => {
      if (!isAttentive.peek()) notify(from, text)
    })
  })
  if (permission.value !== 'default') return null
  const ask = async (): Promise<void> => {
    permission.value = await Notification.requestPermission()
  }
  return (
    <button type="button" class="icon-button" onClick={ask} title="Show notifications">
      <BellIcon />
      <span class="for-screen-readers">Show notifications</span>
    </button>
  )
}

/** The newest message of a user replaces the previous notification. */
function notify(from: string, text: string): void {
  const notification = new Notification(from, { body: text.slice(0, 200), tag: from })
  notification.onclick = () => {
    window.focus()
    location.hash = addressOf(from)
    notification.close()
  }
}

import { effect } from '@preact/signals'
import type { Chat } from '../model/chat.ts'
import { type UserStore, updateBadge } from './user-store.ts'

const saveDelayMs = 500

/**
 * Stores the unread counts, which the service worker keeps updating while the page is closed.
 * Returns a function that stops this.
 */
export function keepBadgeCounts(chat: Chat, store: UserStore): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined
  const save = (): void => {
    if (timer === undefined) return
    clearTimeout(timer)
    timer = undefined
    const counts = chat.conversations.items
      .peek()
      .map(conversation => [conversation.session, chat.countsOf(conversation).notified])
      .filter(([, count]) => count)
    // If storage is full, the badge just keeps its old value.
    store
      .set('unread', Object.fromEntries(counts))
      .then(updateBadge)
      .catch(() => {})
  }
  const stop = effect(() => {
    if (!chat.conversations.loaded.value) return
    void [chat.conversations.items.value, chat.threads.value]
    timer ??= setTimeout(save, saveDelayMs)
  })
  document.addEventListener('visibilitychange', save)
  return () => {
    stop()
    clearTimeout(timer)
    document.removeEventListener('visibilitychange', save)
  }
}

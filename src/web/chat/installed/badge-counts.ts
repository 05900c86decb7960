import { effect } from '@preact/signals'
import type { Chat } from '../model/chat.ts'
import { type UserStore, updateBadge } from './user-store.ts'

const saveDelayMs = 500

/**
 * Stores the unread counts, which the service worker continues while the page is closed. Returns a
 * function that ends it.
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
    // With a full storage, the badge only stays as it is.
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

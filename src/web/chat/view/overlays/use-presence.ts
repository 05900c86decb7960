import { useEffect } from 'preact/hooks'
import type { Chat } from '../../model/chat.ts'

/** Watches the presence of these users while the component is mounted. */
export function usePresence({ shownPeople }: Chat, uids: readonly string[]): void {
  useEffect(() => {
    shownPeople.value = [uids, ...shownPeople.peek()]
    return () => {
      shownPeople.value = shownPeople.peek().filter(other => other !== uids)
    }
  }, [uids.join('\n')])
}

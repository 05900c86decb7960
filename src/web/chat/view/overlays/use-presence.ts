import { useEffect } from 'preact/hooks'
import type { Chat } from '../../model/chat.ts'

/** Watches these users too, while the component is shown. */
export function usePresence({ shownPeople }: Chat, uids: readonly string[]): void {
  useEffect(() => {
    shownPeople.value = [uids, ...shownPeople.peek()]
    return () => {
      shownPeople.value = shownPeople.peek().filter(other => other !== uids)
    }
  }, [uids.join('\n')])
}

import { useLayoutEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { useOverlay } from '../overlays/overlay.tsx'

/** Closes a dialog about a message when that message is deleted, and says why. */
export function useMessageOverlay(session: string, msgid: number | undefined): void {
  const { chat, notices, close } = useOverlay()
  const isDeleted = chat.messages.isDeleted(session, msgid)
  useLayoutEffect(() => {
    if (!isDeleted) return
    close()
    notices.inform(t.message.recalled)
  }, [isDeleted])
}

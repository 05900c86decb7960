import { useLayoutEffect, useState } from 'preact/hooks'
import { t } from '../language/language.ts'
import type { Account } from '../model/account.ts'
import type { Chat } from '../model/chat.ts'
import { placeOfSession } from '../model/destination.ts'
import { Rings } from './icons.tsx'
import { lazy } from './lazy.tsx'
import { goTo } from './page-state.ts'

const RestoreNotice = lazy(
  async () => (await import('./personal/lost-history.tsx')).RestoreNotice,
  () => null
)

/** Shown from a disconnect until every message has been sent or visibly failed. */
export function Banner({ account, chat }: { readonly account: Account; readonly chat: Chat }) {
  useLayoutEffect(() => {
    const probe = (): void => void chat.connection.probe()
    window.addEventListener('offline', probe)
    return () => window.removeEventListener('offline', probe)
  }, [chat])
  const interruption = chat.connection.interruption.value
  const waiting = chat.connection.waiting.value
  const lost = account.wouldLoseMessages ? t.connection.lostKeepOpen : t.connection.lost
  const isSuspended = chat.connection.status.value.error?.code === 'TENANT_SUSPENDED'
  const cause = isSuspended ? t.errors.TENANT_SUSPENDED : lost
  const failures = chat.drafts.unseenFailures.value
  const [isLossSeen, setLossSeen] = useState(false)
  const showsLoss = chat.connection.hasLostUnsent.value && !isLossSeen && !interruption
  return (
    <div
      class="banner"
      role="status"
      data-shown={!!interruption || showsLoss || failures.length > 0 || !!chat.lost.value}
    >
      {chat.lost.value && <RestoreNotice chat={chat} lost={chat.lost.value} />}
      {showsLoss && (
        <p>
          {t.causes.storeDamaged}
          <button type="button" class="text-button" onClick={() => setLossSeen(true)}>
            {t.common.close}
          </button>
        </p>
      )}
      {!interruption && !showsLoss && failures.length > 0 && (
        <p>
          {t.connection.notSent(failures.length)}
          <button
            type="button"
            class="text-button"
            onClick={() => goTo(placeOfSession(chat.uid, failures[0]!))}
          >
            {t.connection.showNotSent}
          </button>
        </p>
      )}
      {interruption && (
        <p>
          <Rings class={interruption} />
          {interruption === 'disconnected' ? cause : t.connection.sending(waiting)}
          {interruption === 'disconnected' && (
            <button type="button" class="text-button" onClick={() => chat.client.reconnect()}>
              {t.connection.tryNow}
            </button>
          )}
        </p>
      )}
    </div>
  )
}

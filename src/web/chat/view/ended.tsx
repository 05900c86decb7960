import type { ConnectionStatus } from '@ringset/sdk/client'
import { t } from '../language/language.ts'
import type { Account } from '../model/account.ts'
import { endOf } from '../model/explanation.ts'
import { labelOf, profileOf } from '../model/people/names.ts'
import { Rings } from './icons.tsx'

interface EndedProps {
  readonly account: Account
  readonly uid: string
  readonly status: ConnectionStatus
}

/** The only errors after which reconnecting displaces another device. */
const replacements = new Set(['KICKED', 'DEVICE_REPLACED'])

/** Shown when the connection has ended permanently, for example because of another device. */
export function Ended({ account, uid, status }: EndedProps) {
  return (
    <main class="sign-in">
      <div class="card">
        <Rings />
        <h1>{t.connection.ended(labelOf(uid))}</h1>
        <p role="alert">
          {status.error?.code === 'BANNED' && profileOf(uid)?.isGuest
            ? t.causes.guestExpired
            : endOf(status)}
        </p>
        <button type="button" class="primary" onClick={() => account.reconnect()}>
          {replacements.has(status.error?.code ?? '') ? t.connection.useHere : t.common.tryAgain}
        </button>
        <button type="button" class="text-button" onClick={() => account.requestSignOut()}>
          {t.signOut.action}
        </button>
      </div>
    </main>
  )
}

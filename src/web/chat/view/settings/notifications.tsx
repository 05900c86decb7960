import { Push } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import type { NotificationSettings } from '../../installed/notifications.ts'
import { notifications } from '../../installed/notifications.ts'
import { dialogTexts } from '../../language/dialog-texts.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { SwitchField } from '../overlays/fields.tsx'
import { AlertSettings } from '../personal/alert-settings.tsx'
import { UserLevel } from '../personal/levels.tsx'
import type { SectionProps } from './section-props.ts'

export function Notifications(props: SectionProps) {
  return (
    <div class="fields">
      <BrowserNotifications {...props} />
      <UserLevel chat={props.chat} />
      <AlertSettings chat={props.chat} />
    </div>
  )
}

/** The notification settings, which are stored per user and browser. */
function BrowserNotifications({ chat }: SectionProps) {
  const ofUser = notifications.value
  useEffect(() => void ofUser?.readSettings().catch(() => {}), [ofUser])
  const texts = dialogTexts().notifications
  if (!ofUser) return <p class="late">{isSecureContext ? texts.unavailable : texts.needsHttps}</p>
  if (ofUser.permission.value === 'denied') return <p>{texts.denied}</p>
  const change = (settings: Partial<NotificationSettings>) =>
    chat.notices.attempt(() => ofUser.change(settings))
  const isOn = ofUser.isOn.value
  const push = ofUser.push.value
  return (
    <div class="fields">
      <div class="field">
        <SwitchField label={texts.enable} isOn={isOn} onChange={isOn => change({ isOn })} />
        <p class="hint" role="status">
          {isOn ? texts.push[push] : texts.off}
        </p>
      </div>
      {isOn && (
        <SwitchField
          label={texts.showsText}
          isOn={ofUser.settings.value!.showsText}
          onChange={showsText => change({ showsText })}
        />
      )}
      {isOn && (push === 'subscribed' || push === 'taken' || push === 'failed') && (
        <div class="buttons">
          <button
            type="button"
            class="secondary"
            onClick={() =>
              push === 'subscribed'
                ? chat.notices.attempt(() => sendTest(chat), texts.testSent)
                : change({ isOn })
            }
          >
            {{ subscribed: texts.sendTest, taken: texts.takeOver, failed: t.common.tryAgain }[push]}
          </button>
        </div>
      )}
    </div>
  )
}

async function sendTest({ client }: Chat): Promise<void> {
  const own = (await new Push(client).test()).find(({ deviceId }) => deviceId === client.deviceId)
  if (own?.result !== 'sent') throw new PageError(dialogTexts().notifications.testFailed)
}

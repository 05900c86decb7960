import type { QuietHours } from '@ringset/sdk/client'
import { Personal, weekdays } from '@ringset/sdk/client'
import { useEffect, useState } from 'preact/hooks'
import { forgetQuietHours, playTone, silentKey } from '../../installed/alerts.ts'
import { language, t } from '../../language/language.ts'
import { personalTexts } from '../../language/personal-texts.ts'
import { localValues } from '../../model/browser-storage.ts'
import type { Chat } from '../../model/chat.ts'
import { SwitchField } from '../overlays/fields.tsx'
import './personal.css'

/** @param index the weekday, where 0 is Monday. 1 January 2024 was a Monday. */
const dayName = (index: number): string =>
  new Date(2024, 0, 1 + index).toLocaleDateString(language.value, { weekday: 'short' })

/** The settings for the sound, which is per browser, and for quiet hours, which are per user. */
export function AlertSettings({ chat }: { readonly chat: Chat }) {
  const texts = personalTexts()
  const [isSilent, setSilent] = useState(localValues.get(silentKey) === true)
  const [stored, setStored] = useState<{ hours: QuietHours | undefined }>()
  const personal = new Personal(chat.client)
  useEffect(
    () => void chat.notices.attempt(async () => setStored({ hours: await personal.quietHours() })),
    []
  )
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions()
  const change = (times: Omit<QuietHours, 'timeZone'> | undefined) =>
    chat.notices.attempt(async () => {
      const before = stored?.hours
      const zone = before?.keepsTimeZone
        ? { timeZone: before.timeZone, keepsTimeZone: true }
        : { timeZone }
      const hours = times && { ...times, ...zone }
      await personal.setQuietHours(hours)
      forgetQuietHours(chat)
      setStored({ hours })
    })
  const setSound = (isOn: boolean): void => {
    localValues.set(silentKey, isOn ? undefined : true)
    setSilent(!isOn)
    if (isOn) playTone()
  }
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    const days = weekdays.filter(day => form.has(day))
    void change({ from: `${form.get('from')}`, to: `${form.get('to')}`, days }).then(
      isDone => isDone && chat.notices.inform(texts.quietSaved)
    )
  }
  const hours = stored?.hours
  return (
    <>
      <SwitchField label={texts.sound} isOn={!isSilent} onChange={setSound} />
      {stored && (
        <SwitchField
          label={texts.quiet}
          isOn={!!hours}
          onChange={isOn => change(isOn ? { from: '22:00', to: '07:00' } : undefined)}
        />
      )}
      {hours && (
        <form class="quiet-hours" onSubmit={onSubmit}>
          {(['from', 'to'] as const).map(name => (
            <label key={name} class="field">
              {texts[name]}
              <input type="time" name={name} defaultValue={hours[name]} required />
            </label>
          ))}
          <fieldset class="options days">
            <legend>{texts.quietDays}</legend>
            {weekdays.map((day, index) => (
              <label key={day}>
                <input type="checkbox" name={day} defaultChecked={hours.days?.includes(day)} />
                {dayName(index)}
              </label>
            ))}
          </fieldset>
          <button type="submit" class="secondary">
            {t.common.save}
          </button>
          <p class="hint">
            {texts.quietHint(hours.timeZone)} {!hours.keepsTimeZone && texts.zoneFollows}
          </p>
        </form>
      )}
    </>
  )
}

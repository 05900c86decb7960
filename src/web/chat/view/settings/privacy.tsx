import { useSignal } from '@preact/signals'
import type { Patch, Privacy } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { dialogTexts } from '../../language/dialog-texts.ts'
import { t } from '../../language/language.ts'
import { labelOf } from '../../model/people/names.ts'
import { ChoiceField, SwitchField } from '../overlays/fields.tsx'
import { Person } from '../overlays/profile-button.tsx'
import { OwnData } from './own-data.tsx'
import type { SectionProps } from './section-props.ts'

/** Who may contact the user. Each change is stored at once. */
export function PrivacySettings({ chat }: SectionProps) {
  const { client, contacts, notices } = chat
  const privacy = useSignal<Privacy | undefined>(undefined)
  useEffect(() => {
    void contacts.loadBlocked()
    void notices.attempt(async () => {
      privacy.value = await client.privacy()
    })
  }, [])
  const update = async (change: Patch<Privacy>): Promise<void> => {
    const before = privacy.peek()!
    privacy.value = Object.assign({ ...before }, change)
    if (!(await notices.attempt(() => client.updatePrivacy(change), t.common.saved)))
      privacy.value = before
  }
  const blocked = [...contacts.blocked.value]
  const visible = contacts.visible.value
  return (
    <>
      {visible !== undefined && (
        <SwitchField
          label={dialogTexts().privacy.visible}
          isOn={visible}
          onChange={() => contacts.toggleVisible()}
        />
      )}
      {privacy.value && (
        <div class="fields">
          <ChoiceField
            label={dialogTexts().privacy.firstMessage}
            name="firstMessage"
            choices={dialogTexts().privacy.firstMessageChoices}
            value={privacy.value.firstMessage}
            onChange={firstMessage => update({ firstMessage })}
          />
          <ChoiceField
            label={dialogTexts().privacy.groupAdds}
            name="groupAdds"
            choices={dialogTexts().privacy.groupAddsChoices}
            value={privacy.value.groupAdds}
            onChange={groupAdds => update({ groupAdds })}
          />
        </div>
      )}
      <section>
        <h3>{dialogTexts().privacy.blocked}</h3>
        {blocked.length === 0 && <p class="hint">{dialogTexts().privacy.noneBlocked}</p>}
        <ul>
          {blocked.map(uid => (
            <Person key={uid} name={uid}>
              <button
                type="button"
                class="secondary"
                aria-label={dialogTexts().privacy.unblock(labelOf(uid))}
                onClick={() => notices.attempt(() => contacts.setBlocked(uid, false))}
              >
                {t.conversationMenu.unblock}
              </button>
            </Person>
          ))}
        </ul>
      </section>
      {chat.people.own.value?.mayExport && <OwnData chat={chat} />}
    </>
  )
}

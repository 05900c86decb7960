import { levelInForce, type NotifyLevel, notifyLevels } from '@ringset/sdk/client'
import { useEffect, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { personalTexts } from '../../language/personal-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { FormDialog } from '../overlays/overlay.tsx'
import './personal.css'

interface ChoicesProps<T extends string> {
  readonly legend: string
  readonly choices: readonly (readonly [value: T, label: string])[]
  readonly value: T
  readonly onChange: (value: T) => unknown
}

function Choices<T extends string>({ legend, choices, value, onChange }: ChoicesProps<T>) {
  return (
    <fieldset class="options">
      <legend>{legend}</legend>
      {choices.map(([choice, label]) => (
        <label key={choice}>
          <input
            type="radio"
            name="level"
            checked={choice === value}
            onChange={() => onChange(choice)}
          />
          {label}
        </label>
      ))}
    </fieldset>
  )
}

function useUserLevel({ client, notices }: Chat) {
  const [level, setLevel] = useState<NotifyLevel>()
  useEffect(() => void notices.attempt(async () => setLevel(await client.notifyLevel())), [])
  return [level, setLevel] as const
}

/** The notification level of one conversation. */
export function LevelDialog({ chat, session }: { readonly chat: Chat; readonly session: string }) {
  const texts = personalTexts()
  const { group, settings } = chat.conversations.of(session) ?? {}
  const [notify, setNotify] = useState(settings?.notify ?? 'default')
  const [ofUser] = useUserLevel(chat)
  const inherited = ofUser && levelInForce('default', ofUser, !!group, group?.memberCount)
  return (
    <FormDialog
      title={t.conversationMenu.notifications}
      action={t.common.save}
      onSubmit={async () => void (await chat.client.updateSettings(session, { notify }))}
    >
      <Choices
        legend={texts.notifyOf}
        choices={[
          ['default', texts.defaultLevel(inherited ? texts.levels[inherited] : '…')],
          ...notifyLevels.map(level => [level, texts.levels[level]] as const)
        ]}
        value={notify}
        onChange={setNotify}
      />
      {ofUser === 'all' && inherited === 'mentions' && <p class="hint">{texts.largeGroup}</p>}
      <p class="hint">{texts.levelHint}</p>
    </FormDialog>
  )
}

/** The default notification level for conversations. */
export function UserLevel({ chat }: { readonly chat: Chat }) {
  const texts = personalTexts()
  const [level, setLevel] = useUserLevel(chat)
  if (level === undefined) return null
  const change = async (chosen: NotifyLevel): Promise<void> => {
    setLevel(chosen)
    if (!(await chat.notices.attempt(() => chat.client.setNotifyLevel(chosen)))) setLevel(level)
  }
  return (
    <div class="field">
      <Choices
        legend={texts.notifyOf}
        choices={notifyLevels.map(choice => [choice, texts.userLevels[choice]])}
        value={level}
        onChange={change}
      />
      <p class="hint">{texts.userLevelHint}</p>
    </div>
  )
}

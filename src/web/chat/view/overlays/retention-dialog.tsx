import { useSignal } from '@preact/signals'
import type { Retention } from '@ringset/sdk/client'
import { useEffect } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { lifetimeText } from '../../text/event-text.ts'
import { ChoiceField } from './fields.tsx'
import { FormDialog } from './overlay.tsx'

const lifetimesMs = [0, 60_000, 3_600_000, 86_400_000, 604_800_000, 7_776_000_000]

/** Sets how long a conversation's new messages last before they disappear for all members. */
export function RetentionDialog({
  chat,
  session
}: {
  readonly chat: Chat
  readonly session: string
}) {
  const { client, notices } = chat
  const retention = useSignal<Retention | undefined>(undefined)
  useEffect(() => {
    void notices.attempt(async () => {
      retention.value = await client.retention(session)
    })
  }, [])
  const known = retention.value
  const choices = [...new Set([...lifetimesMs, known?.maxAgeMs ?? 0])]
    .sort((a, b) => a - b)
    .map(ms => [`${ms} ms`, ms === 0 ? t.retention.never : t.retention.after(lifetimeText(ms))])
  const save = async ({ lifetime }: Record<string, string>): Promise<void> => {
    if (known === undefined) return
    const maxAgeMs = Number.parseInt(lifetime!, 10)
    await client.setRetention(session, { maxAgeMs, maxCount: known.maxCount })
  }
  return (
    <FormDialog title={t.retention.title} action={t.common.save} onSubmit={save}>
      {known && (
        <ChoiceField
          label={t.retention.label}
          name="lifetime"
          choices={Object.fromEntries(choices)}
          value={`${known.maxAgeMs} ms`}
        />
      )}
      <p class="hint">{t.retention.hint}</p>
    </FormDialog>
  )
}

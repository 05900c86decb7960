import { Bots, type IncomingWebhook } from '@ringset/sdk/client'
import { useEffect, useState } from 'preact/hooks'
import { botTexts } from '../../language/bot-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { labelOf } from '../../model/people/names.ts'
import { Avatar } from '../avatar.tsx'
import { copyText } from '../clipboard.ts'
import { IconButton } from '../icon-button.tsx'
import { DeleteIcon } from '../icons.tsx'
import { TextField } from '../overlays/fields.tsx'
import { confirmAction, Dialog, useOverlay } from '../overlays/overlay.tsx'

/** The incoming webhooks of a group, for its admins. */
export function WebhooksDialog({ chat, group }: { readonly chat: Chat; readonly group: string }) {
  const { notices } = useOverlay()
  const texts = botTexts()
  const bots = new Bots(chat.client)
  const [webhooks, setWebhooks] = useState<IncomingWebhook[]>([])
  const [created, setCreated] = useState<{ id: string; url: string } | undefined>(undefined)
  const [isBusy, setBusy] = useState(false)
  const load = () => notices.attempt(async () => setWebhooks(await bots.webhooks(group)))
  useEffect(() => void load(), [])
  const create = async (event: Event): Promise<void> => {
    event.preventDefault()
    const form = event.currentTarget as HTMLFormElement
    setBusy(true)
    await notices.attempt(async () => {
      setCreated(await bots.createWebhook(group, `${new FormData(form).get('name')}`))
      form.reset()
      await load()
    })
    setBusy(false)
  }
  const remove = async (id: string): Promise<void> => {
    await bots.removeWebhook(group, id)
    if (id === created?.id) setCreated(undefined)
    await load()
  }
  return (
    <Dialog title={texts.webhooks}>
      <p class="hint">{texts.hint}</p>
      <ul hidden={webhooks.length === 0}>
        {webhooks.map(webhook => (
          <Webhook key={webhook.id} webhook={webhook} onRemove={() => remove(webhook.id)} />
        ))}
      </ul>
      {created ? (
        <section>
          <p class="hint" role="status">
            {texts.shownOnce}
          </p>
          <input
            aria-label={texts.address}
            readOnly
            value={created.url}
            ref={focus}
            onFocus={event => event.currentTarget.select()}
          />
          <div class="buttons">
            <button type="button" class="secondary" onClick={() => copyText(notices, created.url)}>
              {texts.copy}
            </button>
          </div>
        </section>
      ) : (
        <form onSubmit={create}>
          <TextField label={texts.name} name="name" maxLength={64} required />
          <div class="buttons">
            <button type="submit" class="secondary" disabled={isBusy}>
              {texts.create}
            </button>
          </div>
        </form>
      )}
    </Dialog>
  )
}

const focus = (input: HTMLElement | null): void => input?.focus()

function Webhook({
  webhook,
  onRemove
}: {
  readonly webhook: IncomingWebhook
  onRemove(): unknown
}) {
  const { name, isActive, createdBy, managedBy = createdBy } = webhook
  const texts = botTexts()
  const origin =
    managedBy === createdBy
      ? texts.createdBy(labelOf(createdBy))
      : texts.takenOver(labelOf(managedBy), labelOf(createdBy))
  return (
    <li class="person">
      <Avatar name={name} isPlain />
      <span class="person-text">
        <bdi>{name}</bdi> <span class="hint">{isActive ? origin : texts.suspended}</span>
      </span>
      <IconButton
        icon={DeleteIcon}
        label={texts.remove(name)}
        onClick={() => confirmAction(texts.removeQuestion(name), onRemove)}
      />
    </li>
  )
}

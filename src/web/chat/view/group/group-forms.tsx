import { useSignal } from '@preact/signals'
import type { Group, GroupSettings } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { type Destination, parsePath, sessionOf } from '../../model/destination.ts'
import { PageError } from '../../model/explanation.ts'
import { groupChoiceTexts } from '../../text/group-choices.ts'
import { ChoiceField, TextField } from '../overlays/fields.tsx'
import { FormDialog } from '../overlays/overlay.tsx'
import { goTo } from '../page-state.ts'
import { PeopleField, uidsIn } from './people-field.tsx'

/** Normalizes a group or room name. In an isolated tenant, it starts with the tenant prefix. */
function placeName({ people }: Chat, typed: string): string {
  const name = typed.trim().normalize()
  const prefix = people.own.peek()?.namePrefix ?? ''
  return name === '' || name.startsWith(prefix) ? name : prefix + name
}

export function NewGroupDialog({ chat }: { readonly chat: Chat }) {
  const joining = useSignal<GroupSettings['joining']>('closed')
  const history = useSignal<GroupSettings['history'] | undefined>(undefined)
  const choices = t.groupChoices
  const shownHistory = history.value ?? (joining.value === 'open' ? 'all' : 'joined')
  const create = async ({ name: typed = '', people, ...settings }: Record<string, string>) => {
    const name = placeName(chat, typed)
    await chat.client.group(name).create({ ...settings, members: await uidsIn(chat, people) })
    goTo({ kind: 'group', name })
  }
  return (
    <FormDialog title={t.groupForms.newGroup} action={t.groupForms.create} onSubmit={create}>
      <TextField
        label={t.common.name}
        name="name"
        hint={t.groupForms.nameHint}
        required
        autofocus
      />
      <PeopleField chat={chat} label={t.group.members} />
      <ChoiceField
        label={choices.joining.label}
        name="joining"
        choices={choices.joining.values}
        value={joining.value}
        onChange={value => {
          joining.value = value
        }}
      />
      <ChoiceField
        label={choices.history.label}
        name="history"
        choices={choices.history.values}
        value={shownHistory}
        onChange={value => {
          history.value = value
        }}
      />
      {joining.value === 'open' && shownHistory === 'all' && (
        <ChoiceField
          label={choices.reading.label}
          name="reading"
          choices={choices.reading.values}
          value="members"
        />
      )}
    </FormDialog>
  )
}

interface GroupSettingsProps {
  readonly group: Group
  readonly settings: GroupSettings
}

export function GroupSettingsDialog({ group, settings }: GroupSettingsProps) {
  // Save only what the user has changed: another admin may change the rest meanwhile.
  const save = (values: Record<string, string>) => {
    const changes = Object.entries(values).filter(
      ([name, value]) => value !== settings[name as keyof GroupSettings]
    )
    return changes.length > 0 && group.update(Object.fromEntries(changes))
  }
  return (
    <FormDialog title={t.groupForms.settings} action={t.common.save} onSubmit={save}>
      <TextField
        label={t.groupForms.title}
        name="title"
        hint={t.groupForms.titleHint(group.name)}
        defaultValue={settings.title}
        autofocus
      />
      <TextField
        label={t.groupForms.description}
        name="description"
        defaultValue={settings.description}
      />
      {groupChoiceTexts().map(([name, { label, values }]) => (
        <ChoiceField key={name} label={label} name={name} choices={values} value={settings[name]} />
      ))}
    </FormDialog>
  )
}

interface AddPeopleProps {
  readonly chat: Chat
  readonly group: Group
  readonly members: readonly string[]
}

export function AddPeopleDialog({ chat, group, members }: AddPeopleProps) {
  return (
    <FormDialog
      title={t.groupForms.addPeople}
      action={t.groupForms.add}
      onSubmit={async ({ people }) => group.add(await uidsIn(chat, people))}
    >
      <PeopleField chat={chat} label={t.groupForms.people} except={members} required />
    </FormDialog>
  )
}

/** Opens a group or a room by its name or its link. */
export function OpenPlaceDialog({
  chat,
  kind
}: {
  readonly chat: Chat
  readonly kind: 'group' | 'room'
}) {
  const { title, action, hint } = t.groupForms.open[kind]
  const open = ({ name = '' }: Record<string, string>): void => {
    const linked = parsePath(/^https?:.*#\/(.*)/.exec(name.trim())?.[1] ?? '')
    const place: Destination = linked ?? { kind, name: placeName(chat, name) }
    if (!sessionOf(chat.uid, place)) throw new PageError(t.groupForms.invalidName)
    goTo(place)
  }
  return (
    <FormDialog title={title} action={action} onSubmit={open}>
      <TextField label={t.common.name} name="name" hint={hint} required autofocus />
    </FormDialog>
  )
}

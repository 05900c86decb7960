import type { SettingsFacts } from '@ringset/operations/console/api/console-api.ts'
import { useState } from 'preact/hooks'
import { moment, withoutCommands } from '../model/format.ts'
import { ActionButton, ask } from './actions.tsx'
import { Field, FormButton, FormDialog } from './forms.tsx'
import { Badge, Card, Loaded, Prose, Table, useRead } from './parts.tsx'

const words: Record<string, string> = { true: 'On', false: 'Off', null: 'Not set', '[]': 'None' }

function Value({ name, value }: { readonly name: string; readonly value: string }) {
  if (Object.hasOwn(words, value)) return <>{words[value]}</>
  if (/^[[{]/.test(value)) return <code>{value}</code>
  return <bdi>{name.endsWith('Percent') ? `${value} %` : value.replace(/^"(.*)"$/, '$1')}</bdi>
}

function settingRow({ name, title, about, value, fileValue }: SettingsFacts['settings'][number]) {
  const form = (
    <FormDialog
      title={title}
      action="Continue"
      onSubmit={({ value }) => void ask({ do: 'setting', name, value })}
    >
      <p>
        <Prose text={withoutCommands(about)} />
      </p>
      <Field
        label="Value"
        name="value"
        defaultValue={value === 'null' ? '' : value}
        required
        hint="Such as true, 90d, 16KiB or [first, second]."
      />
    </FormDialog>
  )
  return [
    <div key="name" class="setting">
      {title}
      <p class="note">{name}</p>
    </div>,
    <div key="value" class="value">
      <Value name={name} value={value} />{' '}
      {fileValue !== null && (
        <p class="note">
          <Badge tone="gold">changed</Badge> from <Value name={name} value={fileValue} />
        </p>
      )}
    </div>,
    <div key="tools" class="tools">
      {fileValue !== null && (
        <ActionButton action={{ do: 'setting', name }} label={`Reset ${name}`}>
          Reset
        </ActionButton>
      )}
      <FormButton form={form} label={`Change ${name}`}>
        Change
      </FormButton>
    </div>
  ]
}

export function SettingsPage() {
  const answer = useRead('settings', 5_000)
  const [filter, setFilter] = useState('')
  return (
    <Loaded answer={answer}>
      {({ version, settings, history }) => (
        <div class="columns">
          <Card
            title="Settings"
            note={`Version ${version}. Changes need no restart.`}
            tools={
              <input
                type="search"
                aria-label="Search settings"
                placeholder="Filter"
                onInput={event => setFilter(event.currentTarget.value.trim().toLowerCase())}
              />
            }
          >
            <Table
              label="settings"
              columns={['Name', 'Value', '#']}
              empty="No settings found."
              rows={settings
                .filter(
                  ({ name, title }) =>
                    name !== 'events.webhooks' && `${title} ${name}`.toLowerCase().includes(filter)
                )
                .sort((a, b) => Number(a.fileValue === null) - Number(b.fileValue === null))
                .map(settingRow)}
            />
          </Card>
          <Card title="History">
            <Table
              label="versions"
              columns={['Version', 'Time', 'Change']}
              empty={
                history ? 'The settings have never been changed.' : 'The arbiters do not respond.'
              }
              rows={(history ?? []).map(({ version, atMs, changes, comment }) => [
                version,
                moment(atMs),
                <div key="changes" class="value">
                  {changes.map(text => (
                    <p key={text}>
                      <code>{text}</code>
                    </p>
                  ))}
                  <p class="note">{comment}</p>
                </div>
              ])}
            />
          </Card>
        </div>
      )}
    </Loaded>
  )
}

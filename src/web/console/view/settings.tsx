import { parseJson } from '@ringset/base/input'
import type { SettingsFacts } from '@ringset/operations/console-api'
import { useState } from 'preact/hooks'
import { moment } from '../model/format.ts'
import { ActionButton } from './actions.tsx'
import { Field, FormButton, FormDialog } from './forms.tsx'
import { Badge, Card, Loaded, Prose, Table, useRead } from './parts.tsx'

type Setting = SettingsFacts['settings'][number]

/** The headings in display order, each with the configuration sections that it covers. */
const sectionsByHeading: Readonly<Record<string, readonly string[]>> = {
  Team: ['directory'],
  'Sign-in and access': ['entry', 'console', 'cluster', 'devices'],
  Attachments: ['files'],
  'Retention and storage': ['retention', 'storage'],
  Integrations: ['api', 'hook', 'handlers', 'events'],
  Limits: ['limits', 'presence'],
  'Monitoring and scaling': ['watermarks', 'autoscale', 'log']
}
const coreHeadings = Object.keys(sectionsByHeading)
const headings = ['Changed', ...coreHeadings, 'Features']

function headingOf({ name, fileValue }: Setting): string {
  if (fileValue !== null) return 'Changed'
  const section = name.split('.')[0]!
  return coreHeadings.find(heading => sectionsByHeading[heading]!.includes(section)) ?? 'Features'
}

const words: Record<string, string> = { true: 'On', false: 'Off', null: 'Not set', '[]': 'None' }

/** The text in a JSON string. Other values stay as they are. */
function textOf(value: string): string {
  const parsed = parseJson(value)
  return typeof parsed === 'string' ? parsed : value
}

function Value({ name, value }: { readonly name: string; readonly value: string }) {
  if (Object.hasOwn(words, value)) return <>{words[value]}</>
  if (/^[[{]/.test(value)) return <code>{value}</code>
  return <bdi>{name.endsWith('Percent') ? `${value} %` : textOf(value)}</bdi>
}

const hints = {
  text: '',
  number: '',
  duration: 'Such as 500 ms, 10 min or 90 d.',
  size: 'Such as 16 KiB or 50 MB.'
}

function ValueField({ input, value }: Pick<Setting, 'input' | 'value'>) {
  if (input.kind !== 'choice') {
    return (
      <Field
        label="Value"
        name="value"
        {...(input.kind === 'number' && { type: 'number', step: 'any' })}
        defaultValue={value === 'null' ? '' : textOf(value)}
        required
        hint={input.kind === 'yaml' ? `In YAML, such as ${input.example}` : hints[input.kind]}
      />
    )
  }
  return (
    <fieldset>
      <legend>Value</legend>
      {input.choices.map(choice => (
        <label key={choice} class="choice">
          <input
            type="radio"
            name="value"
            value={choice}
            defaultChecked={choice === value}
            required
          />
          {words[choice] ?? textOf(choice)}
        </label>
      ))}
    </fieldset>
  )
}

function settingRow({ name, title, about, input, value, fileValue }: Setting) {
  const form = (
    <FormDialog
      title={title}
      action="Continue"
      onSubmit={({ value, force }) => ({
        do: 'setting',
        name,
        value: input.kind === 'text' ? JSON.stringify(value) : value,
        ...(force && { force: true })
      })}
    >
      <p>
        <Prose text={about} />
      </p>
      <ValueField input={input} value={value} />
      {['duration', 'size', 'yaml'].includes(input.kind) && (
        <label class="choice">
          <input type="checkbox" name="force" />
          Allow an unusual value
        </label>
      )}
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

function SettingGroups(props: { readonly settings: readonly Setting[]; readonly filter: string }) {
  const shown = props.settings.filter(
    setting =>
      setting.name !== 'events.webhooks' &&
      `${headingOf(setting)} ${setting.title} ${setting.name}`.toLowerCase().includes(props.filter)
  )
  if (shown.length === 0) return <p class="empty">No settings found.</p>
  return headings.map(heading => {
    const rows = shown.filter(setting => headingOf(setting) === heading).map(settingRow)
    if (rows.length === 0) return null
    return (
      <div key={heading} class="setting-group">
        <h3>{heading}</h3>
        <Table
          label={`settings: ${heading}`}
          columns={['Name', 'Value', '#']}
          empty=""
          rows={rows}
        />
      </div>
    )
  })
}

export function SettingsPage() {
  const answer = useRead('settings', 5_000)
  const [filter, setFilter] = useState('')
  return (
    <Loaded answer={answer}>
      {({ version, settings, ...versions }) => (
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
            <SettingGroups settings={settings} filter={filter} />
          </Card>
          <History {...versions} />
        </div>
      )}
    </Loaded>
  )
}

function History({ history, canRestoreFile }: Pick<SettingsFacts, 'history' | 'canRestoreFile'>) {
  const rollBack = (version: number) => (
    <ActionButton action={{ do: 'roll-back', version }} label={`Roll back to version ${version}`}>
      Roll back
    </ActionButton>
  )
  const rows = (history ?? []).map(({ version, atMs, changes, comment, canRestore }) => [
    version,
    moment(atMs),
    <div key="changes" class="value">
      {changes.map(text => (
        <p key={text}>
          <code>{text}</code>
        </p>
      ))}
      <p class="note">{comment}</p>
    </div>,
    canRestore && rollBack(version)
  ])
  return (
    <Card title="History">
      <Table
        label="versions"
        columns={['Version', 'Time', 'Change', '#']}
        empty={history ? 'The settings have never been changed.' : 'The arbiters do not respond.'}
        rows={
          rows.length === 0
            ? []
            : [...rows, [0, '', 'The configuration file', canRestoreFile && rollBack(0)]]
        }
      />
    </Card>
  )
}

import { useState } from 'preact/hooks'
import type { Overview } from '../../../console/api/console-api.ts'
import { duration, moment, number } from '../model/format.ts'
import { ActionButton } from './actions.tsx'
import { Badge, Card, Loaded, Prose, Table, type Tone, useRead } from './parts.tsx'

const sinkTones: Readonly<Record<string, Tone>> = { ok: 'good', failing: 'bad', behind: 'warn' }

export function IntegrationsPage({ now }: { readonly now: Overview }) {
  const keys = useRead('keys', 2_000)
  return (
    <div class="stack">
      <Card title="Sinks" note="The receivers of events.">
        <Table
          label="sinks"
          columns={[
            'Sink',
            'State',
            '#Waiting events',
            '#Lag',
            '#Missed',
            '#Set aside',
            'Exported by',
            'Last error'
          ]}
          empty={<Prose text="There is no sink. Add one to `events.sinks` in the configuration." />}
          rows={now.sinks.map(
            ({ id, state, waiting, lagMs, missed, setAside, exporters, error, warning }) => [
              <strong key="id">{id}</strong>,
              <Badge key="state" tone={sinkTones[state] ?? 'quiet'}>
                {state}
              </Badge>,
              number(waiting),
              duration(lagMs),
              number(missed),
              number(setAside),
              exporters.join(', '),
              error || warning
            ]
          )}
        />
      </Card>
      <Card title="API keys" note="The cluster does not know the keys themselves.">
        <Loaded answer={keys}>
          {all => (
            <Table
              label="API keys"
              columns={['Name', 'Scopes', 'Tenant', 'Created', 'Expires', '#']}
              empty={<Prose text="There is no key. `ringset key create` makes one." />}
              rows={all.map(({ name, scopes, tenant, createdAtMs, expiresAtMs }) => [
                <strong key="name">{name}</strong>,
                scopes.join(', '),
                tenant || 'all',
                moment(createdAtMs),
                expiresAtMs ? moment(expiresAtMs) : 'never',
                <ActionButton
                  key="revoke"
                  action={{ do: 'revoke-key', name }}
                  label={`Revoke ${name}`}
                >
                  Revoke
                </ActionButton>
              ])}
            />
          )}
        </Loaded>
      </Card>
    </div>
  )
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
            note={<Prose text={`Version ${version}. Change them with \`ringset config set\`.`} />}
            tools={
              <input
                type="search"
                aria-label="Filter the settings"
                placeholder="Filter"
                onInput={event => setFilter(event.currentTarget.value.trim().toLowerCase())}
              />
            }
          >
            <Table
              label="settings"
              columns={['Name', 'Value']}
              empty="No setting has this name."
              rows={settings
                .filter(({ name }) => name.toLowerCase().includes(filter))
                .sort((a, b) => Number(a.fileValue === null) - Number(b.fileValue === null))
                .map(({ name, value, fileValue }) => [
                  <span key="name" class="setting">
                    {name}
                  </span>,
                  <div key="value" class="value">
                    <code>{value}</code>{' '}
                    {fileValue !== null && (
                      <p class="note">
                        <Badge tone="gold">changed</Badge> from <code>{fileValue}</code>
                      </p>
                    )}
                  </div>
                ])}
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

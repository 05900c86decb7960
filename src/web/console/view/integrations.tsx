import type { ApiKeyFacts, Choices, Overview } from '@ringset/operations/console-api'
import { duration, moment, number } from '../model/format.ts'
import { ActionButton } from './actions.tsx'
import { Field, FormButton, FormDialog, issue, TenantField } from './forms.tsx'
import { Badge, Card, Loaded, Prose, Table, type Tone, useRead } from './parts.tsx'

const sinkTones: Readonly<Record<string, Tone>> = { ok: 'good', failing: 'bad', behind: 'warn' }

export function IntegrationsPage({ now }: { readonly now: Overview }) {
  return (
    <div class="stack">
      <Sinks now={now} />
      <Keys />
    </div>
  )
}

function Sinks({ now }: { readonly now: Overview }) {
  const { webhooks = [] } = useRead('choices', 5_000).value ?? {}
  return (
    <Card
      title="Sinks"
      note="Where events are delivered."
      tools={<FormButton form={<SinkForm />}>New webhook</FormButton>}
    >
      <Table
        label="sinks"
        columns={[
          'Sink',
          'State',
          '#Waiting events',
          '#Lag',
          '#Missed',
          '#Dead letters',
          'Exported by',
          'Last error',
          'Created by',
          '#'
        ]}
        empty="No sinks."
        rows={now.sinks.map(({ id: name, state, ...sink }) => {
          const webhook = webhooks.find(({ id }) => id === name)
          const verb = state === 'paused' ? 'Resume' : 'Pause'
          return [
            <span key="id">
              <strong>{name}</strong> <span class="note">{webhook?.host}</span>
            </span>,
            <Badge key="state" tone={sinkTones[state] ?? 'quiet'}>
              {state}
            </Badge>,
            number(sink.waiting),
            duration(sink.lagMs),
            number(sink.missed),
            number(sink.setAside),
            sink.exporters.join(', '),
            <Prose key="error" text={sink.error || sink.warning} />,
            <Creator key="creator" creation={webhook?.creation} />,
            <div key="tools" class="tools">
              <ActionButton
                action={{ do: 'pause-sink', name, on: state !== 'paused' }}
                label={`${verb} ${name}`}
              >
                {verb}
              </ActionButton>
              {webhook && (
                <FormButton form={<SinkForm webhook={webhook} />} label={`Change ${name}`}>
                  Change
                </FormButton>
              )}
              {webhook && (
                <ActionButton action={{ do: 'remove-sink', name }} label={`Remove ${name}`}>
                  Remove
                </ActionButton>
              )}
            </div>
          ]
        })}
      />
    </Card>
  )
}

/** Who created a key or a sink, and whether it is suspended because that person has left. */
function Creator({ creation }: Pick<ApiKeyFacts, 'creation'>) {
  if (creation === undefined) return null
  const { kind, id, name, creator, state, suspendsAtMs } = creation
  return (
    <div class="tools">
      {creator || 'An operator'}
      {state === 'ending' && <Badge tone="warn">{`stops ${moment(suspendsAtMs)}`}</Badge>}
      {(state === 'restricted' || state === 'suspended') && <Badge tone="bad">suspended</Badge>}
      <ActionButton
        action={{ do: 'call', method: 'takeOverCreation', request: { kind, id } }}
        label={`Take over ${name}`}
      >
        Take over
      </ActionButton>
    </div>
  )
}

const wordsOf = (text = ''): string[] => text.match(/[^\s,]+/g) ?? []

function SinkForm({ webhook }: { readonly webhook?: Choices['webhooks'][number] }) {
  const save = ({ name = webhook!.id, url = '', types, prefixes }: Record<string, string>) =>
    issue(url ? 'Secret' : name, {
      do: 'sink',
      name,
      url,
      isNew: !webhook,
      types: wordsOf(types),
      prefixes: wordsOf(prefixes)
    })
  return (
    <FormDialog
      title={webhook ? `Change ${webhook.id}` : 'New webhook'}
      action="Save"
      onSubmit={save}
    >
      {!webhook && <Field label="Name" name="name" hint="Letters, digits and hyphens." required />}
      <Field
        label="Address"
        name="url"
        type="url"
        required={!webhook}
        hint={
          webhook
            ? 'Leave it empty to keep the address and the secret.'
            : 'A public HTTPS address. It receives the content of messages.'
        }
      />
      <Field
        label="Event types"
        name="types"
        defaultValue={webhook?.types.join(', ')}
        hint="Such as message.*, group.changed. Empty for all."
      />
      <Field
        label="Prefixes"
        name="prefixes"
        defaultValue={webhook?.prefixes.join(', ')}
        hint="Of users and groups. Empty for all."
      />
    </FormDialog>
  )
}

function Keys() {
  return (
    <Card
      title="API keys"
      note="Keys are shown only once, when you create them."
      tools={<FormButton form={<NewKeyForm />}>New key</FormButton>}
    >
      <Loaded answer={useRead('keys', 2_000)}>
        {all => (
          <Table
            label="API keys"
            columns={['Name', 'Scopes', 'Tenant', 'Created', 'Created by', 'Expires', '#']}
            empty="No API keys."
            rows={all.map(({ name, scopes, tenant, createdAtMs, expiresAtMs, creation }) => [
              <strong key="name">{name}</strong>,
              scopes.join(', '),
              tenant || 'all',
              moment(createdAtMs),
              <Creator key="creator" creation={creation} />,
              expiresAtMs ? moment(expiresAtMs) : 'No expiry',
              <div key="tools" class="tools">
                <FormButton
                  form={<ScopesForm name={name} scopes={scopes} />}
                  label={`Change ${name}`}
                >
                  Change
                </FormButton>
                <ActionButton action={{ do: 'revoke-key', name }} label={`Revoke ${name}`}>
                  Revoke
                </ActionButton>
              </div>
            ])}
          />
        )}
      </Loaded>
    </Card>
  )
}

const scopesOf = (all: FormData) => all.getAll('scope') as string[]

function NewKeyForm() {
  return (
    <FormDialog
      title="New API key"
      action="Create"
      onSubmit={({ name = '', tenant = '', days }, all) =>
        issue('Key', { do: 'key', name, tenant, days: Number(days), scopes: scopesOf(all) })
      }
    >
      <Field label="Name" name="name" hint="Letters, digits and hyphens." required />
      <Scopes chosen={[]} />
      <TenantField by="id" none="All" />
      <Field
        label="Days until expiry"
        name="days"
        type="number"
        min={1}
        max={3_650}
        hint="Empty for no expiry."
      />
    </FormDialog>
  )
}

function ScopesForm({ name, scopes }: Pick<ApiKeyFacts, 'name' | 'scopes'>) {
  return (
    <FormDialog
      title={`Change ${name}`}
      action="Continue"
      onSubmit={(_, all) => ({ do: 'key-scopes', name, scopes: scopesOf(all) })}
    >
      <Scopes chosen={scopes} />
    </FormDialog>
  )
}

function Scopes({ chosen }: { readonly chosen: readonly string[] }) {
  return (
    <fieldset>
      <legend>Scopes</legend>
      <Loaded answer={useRead('choices', 60_000)}>
        {({ scopes }) =>
          Object.entries(scopes).map(([scope, about]) => (
            <label key={scope} class="choice">
              <input
                type="checkbox"
                name="scope"
                value={scope}
                defaultChecked={chosen.includes(scope)}
              />
              <span>
                {scope}{' '}
                <span class="note">
                  <Prose text={about.split(';')[0]!} />
                </span>
              </span>
            </label>
          ))
        }
      </Loaded>
    </fieldset>
  )
}

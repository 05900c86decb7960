import type { Overview } from '@ringset/operations/console-api'
import { failure, mayAct, ring } from '../../model/cluster.ts'
import { clock, duration, number, percent, sentence } from '../../model/format.ts'
import { ActionButton, ask } from '../actions.tsx'
import { closeForm, Field, FormButton, FormDialog } from '../forms.tsx'
import { Badge, Card, Facts, Icon, Prose, Table } from '../parts.tsx'
import { RaftGroupCard } from './groups.tsx'
import { Lab } from './lab.tsx'
import { RingView } from './ring.tsx'

export function OverviewPage({ now }: { readonly now: Overview }) {
  return (
    <div class={`overview ${failure.value ? 'outdated' : ''}`}>
      <Verdict now={now} />
      <div class="stack">
        <Card title="Ring" class="ring-card" tools={mayAct.value && <RingTools now={now} />}>
          {ring.value && <RingView ring={ring.value} now={now} />}
        </Card>
        {now.lab && now.nodes.length > 1 && <Lab lab={now.lab} now={now} />}
      </div>
      <div class="stack">
        {[...now.sets, now.arbiters].map(group => (
          <RaftGroupCard key={group.id} group={group} now={now} />
        ))}
        {now.relays.length > 0 && <Relays now={now} />}
        {now.handlers.length > 0 && <Handlers now={now} />}
        <Problems now={now} />
        {now.scaling && (
          <Card title="Recommendation">
            <ul class="effects">
              <li>
                <Prose text={now.scaling} />
              </li>
            </ul>
          </Card>
        )}
      </div>
    </div>
  )
}

export function Verdict({ now }: { readonly now: Overview }) {
  const unknown = failure.value && {
    level: 'unknown',
    title: 'The state of the cluster is unknown',
    detail: `${sentence(failure.value.message)} This is the state of ${clock(now.atMs)}.`
  }
  const { level, title, detail } = unknown ?? now.verdict
  const running = now.nodes.filter(({ state }) => state === 'running').length
  const rate = now.sets.reduce((sum, set) => sum + set.messagesPerSecond, 0)
  return (
    <div class={`verdict ${level}`}>
      <span class="sign">
        <Icon name={level === 'safe' ? 'check' : 'warning'} />
      </span>
      <div role="status">
        <h1>
          {!unknown && `${now.verdict.service}. `}
          <span>{title}</span>
        </h1>
        <p>
          <Prose text={sentence(detail)} />
        </p>
      </div>
      <Facts
        class="figures"
        facts={[
          now.nodes.length === 1
            ? ['Disk used', percent(now.nodes[0]!.usage.disk)]
            : ['Nodes up', `${running} of ${now.nodes.length}`],
          ['Users online', number(now.usersOnline)],
          ['Messages/s', number(rate)],
          [
            'Last backup',
            now.backupAtMs ? `${duration(Math.max(1_000, now.atMs - now.backupAtMs))} ago` : 'none'
          ]
        ]}
      />
    </div>
  )
}

function Relays({ now: { relays } }: { readonly now: Overview }) {
  return (
    <Card title="Relays">
      <Table
        label="relays"
        columns={['Relay', 'Gateways reached', 'Addresses', '#Connections']}
        empty=""
        rows={relays.map(({ id, linked, unlinked, addresses, connections }) => [
          <strong key="id">{id}</strong>,
          <Badge
            key="links"
            tone={unlinked.length === 0 ? 'good' : linked.length > 0 ? 'warn' : 'bad'}
          >
            {linked.length} of {linked.length + unlinked.length}
          </Badge>,
          addresses.join(' '),
          number(connections)
        ])}
      />
    </Card>
  )
}

function Handlers({ now: { handlers } }: { readonly now: Overview }) {
  return (
    <Card title="Handlers">
      <Table
        label="instances of handlers"
        columns={[
          'Instance',
          'Version',
          'Gateways reached',
          'Serves',
          '#Running',
          '#Requests',
          '#Failed'
        ]}
        empty=""
        rows={handlers.map(({ linked, unlinked, state, sets, tenant, ...one }) => [
          <strong key="id">{one.instance}</strong>,
          one.version,
          <Badge key="links" tone={state === 'up' && unlinked.length === 0 ? 'good' : 'warn'}>
            {state === 'up' ? `${linked.length} of ${linked.length + unlinked.length}` : state}
          </Badge>,
          `${one.names.join(', ')} in ${sets.join(', ')}${tenant && ` for ${tenant}`}`,
          number(one.pending),
          number(one.requests),
          number(one.failures)
        ])}
      />
    </Card>
  )
}

/** The problem list. It is shown below the sets, so that no button moves when a problem appears. */
export function Problems({ now: { verdict } }: { readonly now: Overview }) {
  const texts = [...verdict.problems, ...verdict.warnings]
  if (texts.length === 0) return null
  return (
    <Card title="Needs attention" tools={<a href="#alerts">Remedies</a>}>
      <ul class="effects">
        {texts.map(text => (
          <li key={text}>
            <Prose text={sentence(text)} />
          </li>
        ))}
      </ul>
    </Card>
  )
}

function RingTools({ now }: { readonly now: Overview }) {
  return (
    <>
      <ActionButton action={{ do: 'add-set' }}>Add a set</ActionButton>
      <FormButton form={<MoveForm now={now} />}>Move slots</FormButton>
      <ActionButton action={{ do: 'backup' }}>Back up</ActionButton>
    </>
  )
}

function MoveForm({ now }: { readonly now: Overview }) {
  const askInstead: typeof ask = action => {
    closeForm()
    ask(action)
  }
  return (
    <FormDialog
      title="Move slots"
      action="Preview"
      onSubmit={({ slots = '', set = '' }) => ({ do: 'move', slots, set })}
      tools={
        <ActionButton action={{ do: 'rebalance' }} class="button apart" onClick={askInstead}>
          Rebalance all
        </ActionButton>
      }
    >
      <Field
        label={`Slots, from 0 to ${(ring.value?.slotCount ?? 1) - 1}`}
        name="slots"
        placeholder="1,5,9..12"
        maxLength={200}
        required
      />
      <label>
        To set
        <select name="set">
          {now.sets.map(({ id }) => (
            <option key={id}>{id}</option>
          ))}
        </select>
      </label>
    </FormDialog>
  )
}

import type { Checked, Incident, LabState, Overview } from '@ringset/operations/console-api'
import { clock, counted, duration, moment, number, sentence } from '../../model/format.ts'
import { ActionButton, act } from '../actions.tsx'
import { Chart } from '../chart.tsx'
import { Card, Facts, Icon, Table } from '../parts.tsx'

const chartMs = 30_000
const verbs = { kill: 'killed', pause: 'paused', cut: 'cut off', restore: 'restored' }
const phases = { off: '', starting: 'connecting…', on: '', checking: 'checking the last messages…' }

export function Lab({ lab, now }: { readonly lab: LabState; readonly now: Overview }) {
  const { traffic, waits, incidents, checked, failed, findings } = lab
  const isOn = traffic === 'on' || traffic === 'starting'
  const toMs = traffic === 'off' ? (waits.at(-1)?.[0] ?? now.atMs) : now.atMs
  const newest = incidents.find(({ fault }) => fault !== 'restore')
  const tools = (
    <ActionButton
      action={{ do: 'traffic', on: !isOn }}
      class={`button ${isOn ? '' : 'primary'}`}
      onClick={act}
    >
      {isOn ? 'Stop traffic' : 'Start traffic'}
    </ActionButton>
  )
  const note = phases[traffic] || (lab.acked > 0 && `${number(lab.acked)} acknowledged`)
  return (
    <Card title="Failover test" note={note} tools={tools} class="lab">
      {waits.length === 0 ? (
        <p class="empty">
          Start traffic. Then <Icon name="kill" /> kill, <Icon name="pause" /> pause or{' '}
          <Icon name="cut" /> cut off a node, and see how long the messages wait.
        </p>
      ) : (
        <Chart
          label="the longest wait for an acknowledgement"
          atMs={waits.map(([atMs]) => atMs)}
          series={[
            { label: 'longest wait', colour: 'var(--gold-line)', values: waits.map(([, ms]) => ms) }
          ]}
          marks={incidents.map(({ atMs, node, fault }) => ({
            atMs,
            text: `${node} ${verbs[fault]}`,
            colour: fault === 'restore' ? 'var(--soft)' : 'var(--danger)'
          }))}
          {...{
            fromMs: toMs - chartMs,
            toMs,
            format: duration,
            leastMax: 100,
            heightPx: 128,
            bars: true
          }}
        />
      )}
      <Facts
        class="figures"
        facts={[
          ['New leader after', newest ? electionText(newest) : '–'],
          ['Longest wait', waitText(newest)],
          ['Lost', checked.messages + checked.unknown > 0 ? <Lost key="lost" lab={lab} /> : '–']
        ]}
      />
      {lab.expiredAtMs !== null && (
        <p role="status">
          The traffic stopped at {moment(lab.expiredAtMs)}, because the test ends ten minutes after
          your last action in it.
        </p>
      )}
      {newest && stallsGateway(newest, now) && (
        <p class="note">
          {newest.node} also has a gateway, whose connections have stayed open. Its users wait until
          their clients give up these connections, after about 15 seconds.
        </p>
      )}
      {failed > 0 && (
        <p class="note">
          {counted(failed, 'request')} of the test users failed. That is expected while a set is
          down, and only acknowledged messages can be lost. The reasons are in lab/lab.log in the
          cluster's data directory.
        </p>
      )}
      {[incidents[0]?.error ?? '', ...findings].filter(Boolean).map(text => (
        <p key={text} class="failure">
          {sentence(text)}
        </p>
      ))}
      {incidents.length > 0 && (
        <details>
          <summary>{counted(incidents.length, 'event')}</summary>
          <Table
            label="faults"
            columns={['Time', 'Event', '#Leader', '#Wait', '#Lost']}
            empty=""
            rows={incidents.map(incidentRow)}
          />
        </details>
      )}
    </Card>
  )
}

function stallsGateway({ fault, node, longestWaitMs }: Incident, { sets }: Overview): boolean {
  const members = sets.flatMap(set => set.members).filter(member => member.node === node)
  const isLong = (longestWaitMs ?? 0) > 2_000
  return fault !== 'kill' && isLong && members.some(({ gateways }) => gateways.length > 0)
}

function Lost({ lab: { checked } }: { readonly lab: LabState }) {
  const { lost, duplicated, messages, unknown } = checked
  return (
    <span class={lost + duplicated > 0 ? 'behind' : undefined}>
      {lostText(checked)}{' '}
      <span class="note">
        {unknown > 0 && lost === 0 && `for ${number(unknown)}; 0 `}
        of {number(messages)} checked{duplicated > 0 && `, ${duplicated} twice`}
        {unknown > 0 && lost > 0 && `, unknown for ${number(unknown)}`}
      </span>
    </span>
  )
}

function lostText({ lost, unknown }: Checked): string {
  return lost === 0 && unknown > 0 ? 'unknown' : number(lost)
}

function electionText({ elections }: Incident): string {
  if (elections.length === 0) return '–'
  const times = elections.flatMap(({ afterMs }) => afterMs ?? [])
  return times.length < elections.length ? '…' : duration(Math.max(...times))
}

function waitText(incident: Incident | undefined): string {
  const ms = incident?.longestWaitMs ?? null
  if (ms === null) return '–'
  // Whole minutes are too coarse for comparing outages.
  return ms < 60_000 ? duration(ms) : `${number(ms / 1_000)}\u00a0s`
}

function incidentRow(incident: Incident) {
  const { atMs, node, fault, error, checked, longestWaitMs } = incident
  const lost = checked ? lostText(checked) : longestWaitMs === null ? '–' : '…'
  return [
    clock(atMs),
    error || `${node} ${verbs[fault]}`,
    electionText(incident),
    waitText(incident),
    lost
  ]
}

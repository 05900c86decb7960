import type { DiskOutlook, Overview, Statistics } from '@ringset/operations/console-api'
import { useState } from 'preact/hooks'
import { colourOf } from '../model/cluster.ts'
import { bytes, compact, counted, number } from '../model/format.ts'
import { type Metric, metricOf, weeksOf } from '../model/periods.ts'
import { type Failure, read } from '../model/server.ts'
import { Chart, type ChartProps } from './chart.tsx'
import { Badge, Card, FailureNote, Loaded, Table, useRead } from './parts.tsx'

const dayMs = 86_400_000
const refreshMs = 60_000
const periods = { 30: '30 days', 90: '90 days', 365: '1 year', 731: '2 years' }
/** Above this many days, charts show weeks, because weekend dips would hide the trend. */
const dailyPointsMax = 90

interface Panel extends Pick<ChartProps, 'format' | 'leastMax' | 'formatExactly' | 'isSize'> {
  readonly title: string
  readonly note: string
  /** The label of each plotted metric. */
  readonly lines: Partial<Record<Metric, string>>
}

function panelsOf({ activeUsersError }: Statistics, unit: 'day' | 'week'): Panel[] {
  const count = { format: compact, formatExactly: number, leastMax: 4 }
  const size = { format: bytes, leastMax: 4_096, isSize: true }
  const error = `${(100 * activeUsersError).toFixed(1)}\u00a0%`
  return [
    {
      title: 'Active users',
      note: `Connected in the last 1, 7 and 30 days. Estimates with a standard error of ${error}.`,
      lines: {
        dailyActiveUsers: unit === 'day' ? 'daily' : 'daily mean',
        weeklyActiveUsers: 'weekly',
        monthlyActiveUsers: 'monthly'
      },
      ...count
    },
    {
      title: `New users per ${unit}`,
      note: 'Connected with a conversation for the first time.',
      lines: { newUsers: 'users' },
      ...count
    },
    {
      title: `Messages per ${unit}`,
      note: 'Without edits, reactions, rooms and imports.',
      lines: { messages: 'messages' },
      ...count
    },
    {
      title: 'Peak connections',
      note: 'The most at one time.',
      lines: { peakConnections: 'connections' },
      ...count
    },
    {
      title: 'Databases',
      note: 'One replica of each set, without up to 16\u00a0MiB of recent writes.',
      lines: { databaseBytes: 'size' },
      ...size
    },
    {
      title: 'Files',
      note: 'As they count for the quotas of users.',
      lines: { fileBytes: 'size' },
      ...size
    }
  ]
}

export function StatisticsPage({ now }: { readonly now: Overview }) {
  const [choice, choose] = useState({ days: '30', set: '', tenant: '' })
  const [failure, setFailure] = useState<Failure | undefined>(undefined)
  const query = `${new URLSearchParams(choice)}`
  const answer = useRead('statistics', refreshMs, query)
  const choices = useRead('choices', refreshMs).value
  const tenants = choices?.tenants.map(({ id }) => id) ?? []
  const sets = [...now.sets.map(({ id }) => id), ...(answer.value?.sets ?? []), choice.set]
  const filter = (name: 'set' | 'tenant', label: string, ids: readonly string[]) => (
    <label>
      {label}
      <select
        value={choice[name]}
        onChange={({ currentTarget }) => choose({ ...choice, [name]: currentTarget.value })}
      >
        {[...new Set(['', ...ids])].map(id => (
          <option key={id} value={id}>
            {id || 'all'}
          </option>
        ))}
      </select>
    </label>
  )
  return (
    <div class="stack">
      <div class="filters">
        <fieldset class="periods">
          <legend class="for-screen-readers">Period</legend>
          {Object.entries(periods).map(([days, label]) => (
            <button
              key={days}
              type="button"
              class="button"
              aria-pressed={days === choice.days}
              onClick={() => choose({ ...choice, days })}
            >
              {label}
            </button>
          ))}
        </fieldset>
        {filter('set', 'Set', sets)}
        {choices?.tenantSeparator === undefined ? (
          tenants.length > 0 && filter('tenant', 'Tenant', tenants)
        ) : (
          <label>
            Tenant
            <input
              placeholder="all"
              autocapitalize="none"
              spellcheck={false}
              onChange={({ currentTarget }) =>
                choose({ ...choice, tenant: currentTarget.value.trim() })
              }
            />
          </label>
        )}
        <button
          type="button"
          class="button"
          onClick={() => download(query).then(() => setFailure(undefined), setFailure)}
        >
          Download CSV
        </button>
      </div>
      <FailureNote failure={failure} />
      <Loaded answer={answer}>{statistics => <Charts statistics={statistics} />}</Loaded>
      <Disks disks={now.disks} />
    </div>
  )
}

async function download(query: string): Promise<void> {
  const { csv = '' } = await read('statistics', { name: `${query}&format=csv` })
  const href = URL.createObjectURL(new Blob([csv], { type: 'text/csv' }))
  Object.assign(document.createElement('a'), { href, download: 'statistics.csv' }).click()
  setTimeout(() => URL.revokeObjectURL(href), refreshMs)
}

function Charts({ statistics }: { readonly statistics: Statistics }) {
  const { days, isPartial } = statistics
  const missing = isPartial && (
    <p class="failure" role="alert">
      A set is not responding, so some statistics are missing.
    </p>
  )
  if (days.length === 0) {
    return missing || <p class="empty">No data yet. Statistics are saved once a minute.</p>
  }
  const unit = days.length > dailyPointsMax ? 'week' : 'day'
  const points = unit === 'week' ? weeksOf(days) : days.map(day => [day])
  const atMs = points.map(([first]) => Date.parse(first!.date))
  const toMs = atMs.at(-1)!
  const incomplete = days.slice(0, -1).filter(day => day.isPartial)
  const dates = incomplete.slice(-5).map(({ date }) => date)
  return (
    <>
      {missing}
      <p class="note">
        Each point is a {unit} in UTC. The dotted end is the {unit} that has not ended, and a gap is
        a {unit} without figures.
        {incomplete.length > 0 &&
          ` Some statistics may be missing on ${counted(incomplete.length, 'day')}` +
            `${incomplete.length > dates.length ? ', most recently' : ''}: ${dates.join(', ')}.`}
      </p>
      <div class="charts">
        {panelsOf(statistics, unit).map(({ title, note, lines, ...axis }) => (
          <Card key={title} title={title} note={note}>
            <Chart
              {...axis}
              unit={unit}
              label={title}
              atMs={atMs}
              fromMs={Math.min(atMs[0]!, toMs - 7 * dayMs)}
              toMs={toMs}
              heightPx={170}
              series={Object.entries(lines).map(([name, label], i) => ({
                label,
                colour: colourOf(`${i + 1}`),
                values: points.map(point => metricOf(point, name as Metric))
              }))}
            />
          </Card>
        ))}
      </div>
    </>
  )
}

function Disks({ disks }: { readonly disks: readonly DiskOutlook[] }) {
  const urgent = disks.find(({ isUrgent }) => isUrgent)
  return (
    <Card title="Disks" note="A disk is full when only its reserve is free.">
      <Table
        label="disks"
        columns={['Nodes', 'Forecast', '#Free', '#Daily growth']}
        empty="No node reports its disk."
        rows={disks.map(({ nodes, freeBytes, growthBytesPerDay: growth, forecast, isUrgent }) => [
          <strong key="nodes">{nodes}</strong>,
          isUrgent ? <Badge tone="warn">{forecast}</Badge> : forecast,
          bytes(freeBytes),
          growth === undefined ? '–' : bytes(Math.max(growth, 0))
        ])}
      />
      {urgent && (
        <p class="note">
          Set or shorten the retention in <a href="#settings">Settings</a>, enlarge the disk, or add
          a set on other machines.
        </p>
      )}
    </Card>
  )
}

import type { History, Overview, Resource } from '@ringset/operations/console-api'
import { useEffect, useState } from 'preact/hooks'
import { colourOf } from '../model/cluster.ts'
import { bytes, compact, duration, percent } from '../model/format.ts'
import { read } from '../model/server.ts'
import { Chart, type ChartProps } from './chart.tsx'
import { type Answer, Card, Loaded, Table } from './parts.tsx'

const refreshMs = 5_000
const periods = [5, 15, 60]

interface Panel extends Pick<ChartProps, 'format' | 'leastMax'> {
  readonly title: string
  /** The label for each plotted column. */
  readonly lines: Readonly<Record<string, string>>
}

function panelsOf({ columns }: History, { sets }: Overview): Panel[] {
  const ids = [
    ...Object.keys(columns).flatMap(name => name.split('messages/')[1] ?? []),
    ...sets.map(({ id }) => id)
  ]
  const messages = Object.fromEntries(ids.sort().map(id => [`messages/${id}`, id]))
  const rate = { format: compact, leastMax: 4 }
  return [
    { title: 'Throughput: messages per second', lines: messages, ...rate },
    {
      title: 'Acknowledgement latency',
      lines: {
        p50: 'clients, median',
        p99: 'clients, 99th percentile',
        apiP50: 'server API, median',
        apiP99: 'server API, 99th percentile'
      },
      format: duration,
      leastMax: 4
    },
    { title: 'Users online', lines: { users: 'users', connections: 'connections' }, ...rate },
    {
      title: 'Other requests per second',
      lines: {
        pushes: 'deliveries',
        signIns: 'sign-ins',
        apiCalls: 'API calls',
        shed: 'shed messages'
      },
      ...rate
    },
    {
      title: 'CPU cores of all nodes',
      lines: { cores: 'in use' },
      format: compact,
      leastMax: 0.2
    },
    {
      title: 'Memory of all nodes',
      lines: { rssBytes: 'resident' },
      format: value => `${compact(value / 1e9)} GB`,
      leastMax: 1e8
    }
  ]
}

/** Fetches the last hour once, and then only new points. */
function useHistory(): Answer<History> {
  const [answer, setAnswer] = useState<Answer<History>>({})
  useEffect(() => {
    let history: History = { atMs: [], columns: {} }
    const poll = async (): Promise<void> => {
      try {
        history = joined(history, await read('history', { known: history.atMs.at(-3) ?? 0 }))
        setAnswer({ value: history })
      } catch (failure) {
        setAnswer(before => ({ ...before, failure: failure as never }))
      }
    }
    void poll()
    const timer = setInterval(() => document.hidden || poll(), refreshMs)
    return () => clearInterval(timer)
  }, [])
  return answer
}

/** Merges histories. Newer points replace overlapping ones, which a slow node may have updated. */
function joined(older: History, newer: History): History {
  const [firstMs = Number.POSITIVE_INFINITY] = newer.atMs
  const sinceMs = (newer.atMs.at(-1) ?? 0) - 3_600_000
  const kept = [...older.atMs.keys()].filter(
    i => older.atMs[i]! < firstMs && older.atMs[i]! > sinceMs
  )
  const columns = Object.keys({ ...older.columns, ...newer.columns }).map(name => [
    name,
    [
      ...kept.map(i => older.columns[name]?.[i] ?? null),
      ...(newer.columns[name] ?? newer.atMs.map(() => 0))
    ]
  ])
  return {
    atMs: [...kept.map(i => older.atMs[i]!), ...newer.atMs],
    columns: Object.fromEntries(columns)
  }
}

export function MetricsPage({ now }: { readonly now: Overview }) {
  const answer = useHistory()
  const [chosen, choose] = useState<number | undefined>(undefined)
  const ageMs = now.atMs - (answer.value?.atMs[0] ?? 0)
  const minutes = chosen ?? periods.find(period => period * 60_000 >= ageMs) ?? 60
  return (
    <div class="stack">
      <fieldset class="periods">
        <legend class="for-screen-readers">Period</legend>
        {periods.map(period => (
          <button
            key={period}
            type="button"
            class="button"
            aria-pressed={period === minutes}
            onClick={() => choose(period)}
          >
            {period} minutes
          </button>
        ))}
      </fieldset>
      <Loaded answer={answer}>
        {history => (
          <div class="charts">
            {panelsOf(history, now).map(({ title, lines, ...axis }) => (
              <Card key={title} title={title}>
                <Chart
                  {...axis}
                  label={title}
                  atMs={history.atMs}
                  fromMs={now.atMs - minutes * 60_000}
                  toMs={now.atMs}
                  heightPx={170}
                  series={Object.entries(lines).map(([name, label], i) => ({
                    label,
                    colour: colourOf(name.startsWith('messages/') ? label : `${i + 1}`),
                    values: history.columns[name] ?? history.atMs.map(() => 0)
                  }))}
                />
              </Card>
            ))}
          </div>
        )}
      </Loaded>
      <Capacity now={now} />
    </div>
  )
}

const resources: readonly Resource[] = ['cpu', 'memory', 'disk', 'connections']

function Capacity({ now: { nodes, watermarks } }: { readonly now: Overview }) {
  return (
    <Card
      title="Capacity"
      note="CPUs, memory and disk of each node's machine. The mark is the watermark."
    >
      <Table
        label="capacity"
        columns={[
          'Node',
          'CPUs',
          'Memory',
          'Disk',
          'Connections',
          '#Process cores',
          '#Process memory'
        ]}
        empty="No node responds."
        rows={nodes
          .filter(({ state }) => state !== 'unreachable')
          .map(({ id, usage, cores, rssBytes }) => [
            <strong key="id">{id}</strong>,
            ...resources.map(name => (
              <Usage key={name} share={usage[name]} watermark={watermarks[name]} />
            )),
            cores.toFixed(2),
            bytes(rssBytes)
          ])}
      />
    </Card>
  )
}

function Usage({ share, watermark }: { readonly share: number; readonly watermark: number }) {
  const isAbove = share > watermark
  return (
    <span
      class={`usage ${isAbove ? 'above' : ''}`}
      style={{ '--share': share, '--watermark': watermark }}
    >
      <span class="bar" />
      {percent(share)}
      {isAbove && <span class="for-screen-readers">, above the watermark</span>}
    </span>
  )
}

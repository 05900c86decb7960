import type { Comparison, Overview } from '@ringset/operations/console-api'
import { moment, sentence } from '../model/format.ts'
import { ActionButton } from './actions.tsx'
import { Badge, Card, Table, type Tone } from './parts.tsx'

const results: Readonly<Record<Comparison['result'], readonly [Tone, string]>> = {
  equal: ['good', 'equal'],
  partial: ['warn', 'incomplete'],
  different: ['bad', 'different'],
  never: ['quiet', 'not compared']
}

/** The last comparison of each group's replicas. A cluster without replication has none. */
export function Comparisons({ now }: { readonly now: Overview }) {
  const rows = [...now.sets, now.arbiters].flatMap(({ id, comparison }) =>
    comparison ? [[id ? `Set ${id}` : 'Arbiters', ...cellsOf(comparison)]] : []
  )
  if (rows.length === 0) return null
  return (
    <Card
      title="Comparison of replicas"
      note="Whether the replicas of each group have the same rows."
      tools={<ActionButton action={{ do: 'compare' }}>Compare now</ActionButton>}
    >
      <Table
        label="comparisons"
        columns={['Group', 'Result', 'Last compared', 'Replicas']}
        empty=""
        rows={rows}
      />
    </Card>
  )
}

function cellsOf({ result, last, replicas, isRunning }: Comparison) {
  const [tone, label] = results[result]
  return [
    <Badge key="result" tone={tone}>
      {label}
    </Badge>,
    <span key="time">
      {last ? moment(last.atMs) : 'Never'} {isRunning && <Badge tone="gold">running</Badge>}
    </span>,
    <div key="replicas" class="wide">
      {sentence(replicas)}
      {last && <p class="note">{sentence(last.text)}</p>}
    </div>
  ]
}

import type { CurrentAlert as Alert, Overview, Remedy } from '@ringset/operations/console-api'
import { mayAct, overview } from '../model/cluster.ts'
import { duration, moment } from '../model/format.ts'
import { remedyParts } from '../model/remedy.ts'
import { ActionButton } from './actions.tsx'
import { Comparisons } from './comparison.tsx'
import { Badge, Card, Loaded, Prose, Table, useRead } from './parts.tsx'

const levels = { fail: 'bad', warn: 'warn', ok: 'good' } as const

export function AlertsPage({ now }: { readonly now: Overview }) {
  const past = useRead('past-alerts', 10_000)
  const doctor = useRead('doctor', 30_000)
  const order = Object.keys(levels)
  return (
    <div class="stack">
      <Card
        title="Current alerts"
        note="A pending alert fires when its cause has lasted long enough."
      >
        <Table
          label="current alerts"
          columns={['State', 'Alert', 'Since']}
          empty="No alerts."
          rows={joined(now.alerts.toSorted((a, b) => a.beganAtMs - b.beganAtMs))
            .sort((a, b) => Number(b.firing) - Number(a.firing))
            .map(alert => [
              <Severity key="state" alert={alert} />,
              <Advice key="text" {...alert} />,
              moment(alert.beganAtMs)
            ])}
        />
      </Card>
      <Card title="Past alerts">
        <Loaded answer={past}>
          {alerts => (
            <Table
              label="past alerts"
              columns={['Severity', 'Alert', 'Began', '#Lasted']}
              empty="No alert has fired in the last 90 days."
              rows={joined(alerts.map(alert => ({ ...alert, remedy: '' }))).map(alert => [
                <Severity key="state" alert={alert} />,
                <Advice key="text" {...alert} />,
                moment(alert.beganAtMs),
                duration(alert.endedAtMs! - alert.beganAtMs)
              ])}
            />
          )}
        </Loaded>
      </Card>
      <Comparisons now={now} />
      <Card title="Doctor" note="Checks of the whole cluster.">
        <Loaded answer={doctor}>
          {findings => (
            <Table
              label="findings"
              columns={['Result', 'Check', 'Finding']}
              empty="No findings."
              rows={findings
                .toSorted((a, b) => order.indexOf(a.level) - order.indexOf(b.level))
                .map(({ level, check, text, remedy, steps = remedy }) => [
                  <Badge key="level" tone={levels[level]}>
                    {level}
                  </Badge>,
                  <span key="check" class="unbroken">
                    {check}
                  </span>,
                  <Advice key="text" text={text} remedy={steps} />
                ])}
            />
          )}
        </Loaded>
      </Card>
    </div>
  )
}

/**
 * Merges alerts with the same remedy into one row, since one cause often affects all nodes on a
 * machine.
 */
function joined(alerts: readonly Alert[]): Alert[] {
  const rows = new Map<string, Alert[]>()
  for (const alert of alerts) {
    const key = JSON.stringify([alert.name, alert.firing, alert.endedAtMs, alert.remedy])
    rows.set(key, [...(rows.get(key) ?? []), alert])
  }
  return [...rows.values()].map(([first, ...others]) => {
    const also = others.length > 0 ? ` Also: ${others.map(other => other.subject).join(', ')}.` : ''
    return { ...first!, text: first!.text + also }
  })
}

function Severity({ alert: { firing, severity } }: { readonly alert: Alert }) {
  if (!firing) return <Badge tone="quiet">pending</Badge>
  return <Badge tone={severity === 'critical' ? 'bad' : 'warn'}>{severity}</Badge>
}

function Advice({ text, remedy }: { readonly text: string; readonly remedy: Remedy }) {
  const reader = { mayAct: mayAct.value, hasLab: Boolean(overview.value?.lab) }
  return (
    <div class="wide">
      <Prose text={text} />
      <p class="note">
        {remedyParts(remedy, reader).map(part =>
          typeof part === 'string' ? (
            <Prose key={part} text={part} />
          ) : (
            <ActionButton key={part.label} action={part.action}>
              {part.label}
            </ActionButton>
          )
        )}
      </p>
    </div>
  )
}
